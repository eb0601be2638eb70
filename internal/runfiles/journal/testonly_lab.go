//go:build lab

package journal

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// The end-to-end tests build the program with the build tag lab; a release has
// none of this. There
//
//   - RQ_TESTONLY_KILL_AFTER_JOURNAL_WRITE=N makes the process kill itself with
//     SIGKILL right after its Nth journal write is on the disk. With "N,step=S" it counts from the first write of that step;
//   - RQ_TESTONLY_PAUSE_AFTER_JOURNAL_WRITE=N:FILE makes it write FILE there, and
//     go on once somebody has removed it. With "step=N" for N it does so after the first write of that step, its intent.
func init() {
	count, killStep, _ := strings.Cut(os.Getenv("RQ_TESTONLY_KILL_AFTER_JOURNAL_WRITE"), ",step=")
	killAt, _ := strconv.Atoi(count)
	at, file, _ := strings.Cut(os.Getenv("RQ_TESTONLY_PAUSE_AFTER_JOURNAL_WRITE"), ":")
	pauseAt, _ := strconv.Atoi(at)
	if killAt == 0 && at == "" {
		return
	}
	sync, writes := Sync, 0
	Sync = func(f *os.File) error {
		if err := sync(f); err != nil || filepath.Base(f.Name()) != "journal" {
			return err
		}
		writes++
		if step, isStep := strings.CutPrefix(at, "step="); isStep && pauseAt == 0 && hasStep(f, step) {
			pauseAt = writes
		}
		if killStep != "" && !hasStep(f, killStep) {
			killAt++
		}
		switch writes {
		case killAt:
			fmt.Fprintf(os.Stderr, "testonly: killed after journal write %d\n", writes)
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		case pauseAt:
			fmt.Fprintf(os.Stderr, "testonly: paused after journal write %d\n", writes)
			pause(file)
		}
		return nil
	}
}

func hasStep(journal *os.File, step string) bool {
	text, _ := os.ReadFile(journal.Name())
	return strings.Contains(string(text), `"step":`+step+",")
}

func pause(file string) {
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		panic(err)
	}
	for {
		if _, err := os.Stat(file); err != nil {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}
