package ssh

import (
	"os/exec"
	"strconv"

	"github.com/requeen/requeen/internal/runlog"
	"github.com/requeen/requeen/internal/words"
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
		how = exitText(s.cmd)
	}
	if said := words.LastLine(s.Stderr()); s.err != nil && said != "" { // which the errors tell, too
		how += ": " + said
	}
	call.Ended(how)
}

func exitText(cmd *exec.Cmd) string {
	if status := cmd.ProcessState.ExitCode(); status >= 0 {
		return "exit status " + strconv.Itoa(status)
	}
	return cmd.ProcessState.String() // "signal: killed"
}
