package ssh

import (
	"cmp"

	"github.com/requeen/requeen/internal/base/runlog"
	"github.com/requeen/requeen/internal/base/words"
)

// beginRunLogEntry starts the run log's entry for a command. It returns nil if the run log is off.
func (h *Host) beginRunLogEntry(c Command) *runlog.Call {
	if !runlog.On() || c.shellStderr != nil {
		return nil
	}
	return runlog.Begin("host", h.target.Name, h.pool.o.Describe(c.Script, c.Args))
}

// endRunLogEntry completes a command's entry in the run log with its exit status. It does nothing if call is nil.
func (s *Session) endRunLogEntry(call *runlog.Call) {
	if call == nil {
		return
	}
	outcome := "not started"
	switch {
	case s.isInShell:
		outcome = cmp.Or[error](s.err, exitStatus(0)).Error()
	case s.cmd.ProcessState != nil:
		outcome = s.cmd.ProcessState.String() // "exit status 7", "signal: killed"
	}
	if lastLine := words.LastLine(s.Stderr()); s.err != nil && lastLine != "" { // The command's error shows this line too.
		outcome += ": " + lastLine
	}
	call.Ended(outcome)
}
