package sftp

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/pkg/sftp"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// limits are how long a server is waited for. Tests shorten them.
type limits struct {
	outage  time.Duration // for a server that was connected to before
	silence time.Duration // for a login, or for any answer; a connection that is idle for as long is closed
	pause   time.Duration // between two attempts to connect
}

var defaultLimits = limits{outage: store.MaxOutage, silence: 2 * time.Minute, pause: 3 * time.Second}

const connectTimeout = 15 * time.Second

// connection is one ssh process with its SFTP session.
type connection struct {
	*sftp.Client
	process *ssh.Subsystem
	silence time.Duration
	quiet   *time.Timer // ends the connection; each answer puts it off
	isLost  atomic.Bool
	isMute  atomic.Bool // quiet has ended it
}

// connect logs in and begins a session.
func connect(a address, silence time.Duration) (*connection, error) {
	process, err := ssh.StartSubsystem(a.target, ssh.Options{SSHConfig: a.config, ConnectTimeout: connectTimeout}, "sftp")
	if err != nil {
		return nil, notStarted(err)
	}
	c := &connection{process: process, silence: silence}
	c.quiet = time.AfterFunc(silence, func() {
		c.isMute.Store(true)
		c.close()
	})
	if c.Client, err = sftp.NewClientPipe(pipes{c}, pipes{c}); err != nil {
		c.quiet.Stop()
		c.close()
		return nil, a.notConnected(c, err)
	}
	go func() {
		_ = c.Wait()
		c.quiet.Stop()
		c.close()
	}()
	return c, nil
}

func (c *connection) close() {
	c.isLost.Store(true)
	c.process.Close()
}

// offers reports whether the server has one of OpenSSH's extensions.
func (c *connection) offers(name string) bool {
	_, ok := c.HasExtension(name + "@openssh.com")
	return ok
}

// isLoss reports whether err is the end of a connection, and no answer of the server's.
func isLoss(err error) bool { return errors.Is(err, sftp.ErrSSHFxConnectionLost) }

// pipes are those of a connection's process.
type pipes struct{ c *connection }

var _ io.ReadWriteCloser = pipes{}

func (p pipes) Read(b []byte) (int, error) {
	n, err := p.c.process.Out.Read(b)
	if n > 0 {
		p.c.quiet.Reset(p.c.silence)
	}
	return n, err
}

func (p pipes) Write(b []byte) (int, error) {
	n, err := p.c.process.In.Write(b)
	if err != nil {
		err = fmt.Errorf("%w: %w", sftp.ErrSSHFxConnectionLost, err)
	}
	return n, err
}

func (p pipes) Close() error { return p.c.process.In.Close() }
