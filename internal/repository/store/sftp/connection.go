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

// limits are the time limits for waiting for a server. Tests shorten them.
type limits struct {
	// outage is how long to keep reconnecting to a server that was reachable before.
	outage time.Duration
	// silence is how long to wait for a login or for any response. A connection that is idle for as long is closed.
	silence time.Duration
	// pause is the delay between two attempts to connect.
	pause time.Duration
}

var defaultLimits = limits{outage: store.MaxOutage, silence: 2 * time.Minute, pause: 3 * time.Second}

const connectTimeout = 15 * time.Second

// connection is one ssh process and the SFTP session that runs over it.
type connection struct {
	*sftp.Client
	process *ssh.Subsystem
	silence time.Duration
	quiet   *time.Timer // closes the connection when it fires; each response resets it
	isLost  atomic.Bool
	isMute  atomic.Bool // whether the connection was closed because the server was silent
}

// connect logs in to a server with ssh and starts an SFTP session. The connection is closed once the server has sent
// nothing for idleTimeout.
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

// offers reports whether the server supports the OpenSSH extension with the given name.
func (c *connection) offers(name string) bool {
	_, ok := c.HasExtension(name + "@openssh.com")
	return ok
}

// isLoss reports whether err means that the connection was lost, as opposed to an error that the server sent.
func isLoss(err error) bool { return errors.Is(err, sftp.ErrSSHFxConnectionLost) }

// pipes reads from and writes to the ssh process of a connection. Each read resets the connection's idle timer.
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
