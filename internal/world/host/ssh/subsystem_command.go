package ssh

import (
	"context"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"sync"
)

// noControlPath is the ControlPath with which ssh does not share its connection.
const noControlPath = "none"

// subsystemsWithSockets has a key for each *SubsystemProcess whose control socket has not been removed.
var subsystemsWithSockets sync.Map

// prepareControlSocket creates the directory of the control socket, and returns the ssh options for sharing the
// connection. If the directory can't be created, the subsystem still works, and only Output fails.
func (s *SubsystemProcess) prepareControlSocket() (options []string) {
	if s.host.pool.privateDir() != nil {
		s.controlPath = noControlPath
		return []string{"ControlMaster=no", "ControlPath=" + noControlPath}
	}
	s.controlPath = filepath.Join(s.host.pool.dir, "subsystem")
	subsystemsWithSockets.Store(s, nil)
	return []string{"ControlMaster=yes", "ControlPath=" + s.controlPath, "ControlPersist=no"}
}

func (s *SubsystemProcess) removeControlSocket() {
	_ = s.host.pool.Close() // The next run removes a directory that is left.
	subsystemsWithSockets.Delete(s)
}

// RemoveSubsystemSockets removes the control sockets of the subsystems that are still connected. Call it before the
// process exits.
func RemoveSubsystemSockets() {
	for s := range subsystemsWithSockets.Range {
		s.(*SubsystemProcess).removeControlSocket()
	}
}

// maxSubsystemCommandOutputBytes limits the output of a command, which the server may have replaced by another.
const maxSubsystemCommandOutputBytes = 64 << 10

// Output runs a command line in a further session of the subsystem's connection, and returns its standard output. It
// never logs in again. The command has no input, and its error output is discarded. Output waits until ctx is done,
// and a server that forces a command may run that one instead, and succeed.
func (s *SubsystemProcess) Output(ctx context.Context, commandLine string) (string, error) {
	if s.controlPath == noControlPath {
		return "", errors.New("the connection has no control socket")
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.host.pool.o.Program, append(s.host.sessionArgs(s.controlPath), commandLine)...)
	detach(cmd)
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", err
	}
	// ssh passes the pipe to the process that holds the connection, so killing it does not end the read.
	context.AfterFunc(ctx, func() { _ = out.Close() })
	text, err := io.ReadAll(io.LimitReader(out, maxSubsystemCommandOutputBytes))
	if len(text) == maxSubsystemCommandOutputBytes {
		err = errors.New("the command's output is too long")
		cancel()
	}
	return string(text), errors.Join(err, cmd.Wait())
}
