package process

import (
	"fmt"
	"os"
	"strconv"
)

// These constants are values for SetOOMScore. When memory runs out, Linux kills the process with the highest score
// first. Child processes inherit the score.
const (
	OOMScoreNormal       = 0    // the default, for hooks, which may send an alarm or start an application
	OOMScoreScheduledRun = 900  // a scheduled run, which should survive to report that its worker was killed
	OOMScoreWorker       = 1000 // a worker such as restic, which is killed first
)

// SetOOMScore sets a process's oom_score_adj, and returns a function that restores the previous value. It does nothing
// if the system has no such score, or forbids the change.
func SetOOMScore(pid, score int) (undo func()) {
	file := fmt.Sprintf("/proc/%d/oom_score_adj", pid)
	before, _ := os.ReadFile(file)
	_ = os.WriteFile(file, []byte(strconv.Itoa(score)), 0)
	return func() { _ = os.WriteFile(file, before, 0) }
}
