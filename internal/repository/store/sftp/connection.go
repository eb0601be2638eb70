package sftp

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/pkg/sftp"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// timeouts are the time limits for waiting for a server. Tests shorten them.
type timeouts struct {
	// maxOutage is how long to keep reconnecting to a server that was reachable before.
	maxOutage time.Duration
	// idleTimeout is how long to wait for a login or for any response. A connection that is idle for as long is closed.
	idleTimeout time.Duration
	// retryDelay is the delay between two attempts to connect.
	retryDelay time.Duration
	// hashProbe and hash are how long the server may take to compute the SHA-256 of a few bytes, and of an object.
	hashProbe, hash time.Duration
}

var defaultTimeouts = timeouts{
	maxOutage: store.MaxOutageWait, idleTimeout: 2 * time.Minute, retryDelay: 3 * time.Second,
	hashProbe: 5 * time.Second, hash: 30 * time.Second,
}

const connectTimeout = 15 * time.Second

// connection is one ssh process and the SFTP session that runs over it.
type connection struct {
	*sftp.Client
	process     *ssh.SubsystemProcess
	idleTimeout time.Duration
	idleTimer   *time.Timer // closes the connection when it fires; each response resets it
	isLost      atomic.Bool
	hasTimedOut atomic.Bool // whether the connection was closed because the server was silent
}

// connect logs in to a server with ssh and starts an SFTP session. The connection is closed once the server has sent
// nothing for idleTimeout.
func connect(a address, idleTimeout time.Duration) (*connection, error) {
	process, err := ssh.StartSubsystem(a.target, ssh.Options{SSHConfig: a.sshConfigFile, ConnectTimeout: connectTimeout}, "sftp")
	if err != nil {
		return nil, sshNotStartedError(err)
	}
	c := &connection{process: process, idleTimeout: idleTimeout}
	c.idleTimer = time.AfterFunc(idleTimeout, func() {
		c.hasTimedOut.Store(true)
		c.close()
	})
	responses, requests := bufio.NewReader(processPipes{c}), &packetWriter{WriteCloser: processPipes{c}}
	if c.Client, err = sftp.NewClientPipe(responses, requests); err != nil {
		c.idleTimer.Stop()
		c.close()
		return nil, a.explainConnectFailure(c, err)
	}
	go func() {
		_ = c.Wait()
		c.idleTimer.Stop()
		c.close()
	}()
	return c, nil
}

func (c *connection) close() {
	c.isLost.Store(true)
	c.process.Close()
}

// hasOpenSSHExtension reports whether the server supports the OpenSSH extension with the given name.
func (c *connection) hasOpenSSHExtension(name string) bool {
	_, ok := c.HasExtension(name + "@openssh.com")
	return ok
}

// isConnectionLost reports whether err means that the connection was lost, as opposed to an error that the server sent.
func isConnectionLost(err error) bool { return errors.Is(err, sftp.ErrSSHFxConnectionLost) }

// processPipes reads from and writes to the ssh process of a connection. Each read resets the connection's idle timer.
type processPipes struct{ c *connection }

var _ io.ReadWriteCloser = processPipes{}

func (p processPipes) Read(b []byte) (int, error) {
	n, err := p.c.process.Out.Read(b)
	if n > 0 {
		p.c.idleTimer.Reset(p.c.idleTimeout)
	}
	return n, err
}

func (p processPipes) Write(b []byte) (int, error) {
	n, err := p.c.process.In.Write(b)
	if err != nil {
		err = fmt.Errorf("%w: %w", sftp.ErrSSHFxConnectionLost, err)
	}
	return n, err
}

func (p processPipes) Close() error { return p.c.process.In.Close() }
