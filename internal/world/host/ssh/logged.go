package ssh

import (
	"github.com/requeen/requeen/internal/base/runlog"
	"github.com/requeen/requeen/internal/base/words"
)

// logs begins the line of a command.
func (h *Host) logs(c Command) *runlog.Call {
	if !runlog.On() {
		return nil
	}
	return runlog.Begin("host", h.target.Name, h.pool.o.Describe(c.Script, c.Args))
}

// logged writes how the command ended.
func (s *Session) logged(call *runlog.Call) {
	if call == nil {
		return
	}
	how := "not started"
	if s.cmd.ProcessState != nil {
		how = s.cmd.ProcessState.String() // "exit status 7", "signal: killed"
	}
	if said := words.LastLine(s.Stderr()); s.err != nil && said != "" { // which the errors tell, too
		how += ": " + said
	}
	call.Ended(how)
}
