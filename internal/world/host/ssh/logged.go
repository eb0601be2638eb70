package ssh

import (
	"github.com/requeen/requeen/internal/base/runlog"
	"github.com/requeen/requeen/internal/base/words"
)

// logs starts the run log's entry for a command. It returns nil if the run log is off.
func (h *Host) logs(c Command) *runlog.Call {
	if !runlog.On() {
		return nil
	}
	return runlog.Begin("host", h.target.Name, h.pool.o.Describe(c.Script, c.Args))
}

// logged completes a command's entry in the run log with its exit status. It does nothing if call is nil.
func (s *Session) logged(call *runlog.Call) {
	if call == nil {
		return
	}
	how := "not started"
	if s.cmd.ProcessState != nil {
		how = s.cmd.ProcessState.String() // "exit status 7", "signal: killed"
	}
	if said := words.LastLine(s.Stderr()); s.err != nil && said != "" { // The command's error shows this line too.
		how += ": " + said
	}
	call.Ended(how)
}
