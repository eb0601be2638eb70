package process

import (
	"fmt"
	"os"
	"strconv"
)

// When memory runs out, Linux kills the process with the highest score first. Children inherit the score.
const (
	OOMNormal = 0
	OOMRun    = 900 // a scheduled run, which should live to report a killed worker
	OOMWorker = 1000
)

// SetOOMScore sets the score of a process, where the system has one and allows it. It returns the function that undoes that.
func SetOOMScore(pid, score int) (undo func()) {
	file := fmt.Sprintf("/proc/%d/oom_score_adj", pid)
	before, _ := os.ReadFile(file)
	_ = os.WriteFile(file, []byte(strconv.Itoa(score)), 0)
	return func() { _ = os.WriteFile(file, before, 0) }
}
