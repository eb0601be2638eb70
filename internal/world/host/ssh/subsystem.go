package ssh

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/base/words"
)

// SubsystemProcess is an ssh process with its own connection to a subsystem of a server, such as sftp. In and Out are the
// subsystem's input and output. The server does not need to provide a shell.
type SubsystemProcess struct {
	In  io.WriteCloser
	Out io.Reader

	host         *Host
	cmd          *exec.Cmd
	stderrLog    *readyLog
	stdoutCloser io.Closer
	exited       chan struct{}
	controlPath  string // the socket through which Output shares the connection, or "none"
}

// StartSubsystem starts ssh for the named subsystem, with the same options as all other connections. It does not wait
// for the login.
func StartSubsystem(t Target, o Options, name string) (*SubsystemProcess, error) {
	if err := t.validate(); err != nil {
		return nil, err
	}
	o.Program = cmp.Or(o.Program, "ssh")
	pool := &Pool{o: o}
	pool.defaultCiphers = pool.readDefaultCiphers
	s := &SubsystemProcess{host: newHost(pool, t, 0), stderrLog: newReadyLog(new(atomic.Bool)), exited: make(chan struct{})}
	out, outW, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer outW.Close()
	args := s.host.connectionArgs(o.ConnectTimeout, append(s.prepareControlSocket(), "LogLevel=DEBUG1")...)
	args = slices.Concat([]string{"-s"}, s.host.argsToPreferAESCipher(context.Background()), args, []string{name})
	s.cmd = exec.Command(o.Program, args...)
	detach(s.cmd)
	s.cmd.WaitDelay = time.Second // A ProxyCommand may outlive ssh and keep stderr open.
	s.Out, s.stdoutCloser = out, out
	s.cmd.Stdout, s.cmd.Stderr = outW, s.stderrLog
	if s.In, err = s.cmd.StdinPipe(); err == nil {
		EnlargePipeBuffer(out)
		if in, isFile := s.In.(syscall.Conn); isFile {
			EnlargePipeBuffer(in)
		}
		err = s.cmd.Start()
	}
	if err != nil {
		_ = out.Close()
		s.removeControlSocket()
		return nil, fmt.Errorf("ssh can't be started: %w", err)
	}
	go func() {
		_ = s.cmd.Wait()
		s.removeControlSocket()
		close(s.exited)
	}()
	return s, nil
}

// Close closes the subsystem's input, and kills ssh if it does not exit within a second. It may be called more than
// once.
func (s *SubsystemProcess) Close() {
	_ = s.In.Close()
	select {
	case <-s.exited:
	case <-time.After(time.Second):
		_ = s.cmd.Process.Kill()
		<-s.exited
	}
	_ = s.stdoutCloser.Close()
}

// Failure returns the classified error that ssh's log shows, and ssh's last message. Call it after Close.
func (s *SubsystemProcess) Failure() (failure *Error, message string) {
	log := s.stderrLog.String()
	return s.host.classify(context.Background(), log), words.LastLine(sshMessages(log))
}
