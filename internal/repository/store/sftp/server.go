package sftp

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// address identifies an SFTP server and the ssh configuration with which it is reached.
type address struct {
	target        ssh.Target
	sshConfigFile string // the path of the ssh configuration file for ssh -F, or ""
}

// sharedConnection holds the single connection that all stores with the same address share. Servers allow few connections, and a
// run opens a repository many times.
type sharedConnection struct {
	address
	timeouts timeouts
	window   *transferWindow
	// hashersByRoot maps the directory of each repository to its *hasher. It outlasts a lost connection, so that a
	// server that disconnects at a command is asked only once.
	hashersByRoot sync.Map

	mu               sync.Mutex
	latestAttempt    *connectAttempt
	hasEverConnected bool
	downSince        time.Time // when the current series of failed attempts to connect began; zero if there is none
}

// connectAttempt is one attempt to connect to a server. Its other fields are valid once done is closed.
type connectAttempt struct {
	done    chan struct{}
	conn    *connection
	err     error
	endedAt time.Time
}

var sharedConnectionsByAddress sync.Map // maps each address to its *server

func sharedConnectionFor(a address) *sharedConnection {
	s, _ := sharedConnectionsByAddress.LoadOrStore(a, &sharedConnection{
		address: a, timeouts: defaultTimeouts, window: newTransferWindow(),
	})
	return s.(*sharedConnection)
}

// reuseOrStartAttempt returns the latest attempt to connect, and starts a new one if that attempt is outdated. A failed
// attempt stays current for a short time, because servers ban clients that fail to log in repeatedly.
func (s *sharedConnection) reuseOrStartAttempt() *connectAttempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.latestAttempt; a != nil && !a.isOutdated(s.timeouts.retryDelay) {
		return a
	}
	a := &connectAttempt{done: make(chan struct{})}
	s.latestAttempt = a
	go func() {
		defer close(a.done)
		conn, err := connect(s.address, s.timeouts.idleTimeout)
		s.mu.Lock()
		defer s.mu.Unlock()
		a.conn, a.err, a.endedAt = conn, err, time.Now()
		if err == nil {
			s.hasEverConnected, s.downSince = true, time.Time{}
		} else if s.downSince.IsZero() {
			s.downSince = a.endedAt
		}
	}()
	return a
}

func (a *connectAttempt) isOutdated(pause time.Duration) bool {
	if a.err != nil {
		return time.Since(a.endedAt) >= pause
	}
	return a.conn != nil && a.conn.isLost.Load()
}

// shouldKeepReconnecting reports whether to try again after an attempt to connect has failed with err. That requires a
// temporary failure of a server that was reachable before, and an outage that has not reached its time limit.
func (s *sharedConnection) shouldKeepReconnecting(err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !errors.Is(err, errUnreachable) || !s.hasEverConnected {
		return false
	}
	return s.downSince.IsZero() || time.Since(s.downSince) < s.timeouts.maxOutage
}

// connection returns the shared connection, and connects first if there is none. It keeps retrying during an outage.
func (s *sharedConnection) connection(ctx context.Context) (*connection, error) {
	for ctx.Err() == nil {
		a := s.reuseOrStartAttempt()
		select {
		case <-a.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if a.err == nil || !s.shouldKeepReconnecting(a.err) {
			return a.conn, a.err
		}
		_ = wait.Sleep(ctx, s.timeouts.retryDelay)
	}
	return nil, ctx.Err()
}

// callWithReconnect calls f with the server's connection and returns the result. If the connection is lost, f is called
// again with a new one, so f must be safe to repeat. If ctx is cancelled, the function returns at once, while f keeps
// running until the server responds or the connection is closed.
func callWithReconnect[T any](ctx context.Context, s *sharedConnection, f func(*connection) (T, error)) (T, error) {
	var none T
	var firstLoss time.Time
	for {
		c, err := s.connection(ctx)
		if err != nil {
			return none, err
		}
		value, err := wait.UntilDone(ctx, func() (T, error) { return f(c) })
		if !isConnectionLost(err) {
			return value, err
		}
		c.close()
		switch {
		case firstLoss.IsZero():
			firstLoss = time.Now()
		case time.Since(firstLoss) >= s.timeouts.maxOutage:
			return none, s.explainLostConnection(c)
		default:
			_ = wait.Sleep(ctx, s.timeouts.retryDelay)
		}
	}
}

// runWithReconnect calls f with the server's connection, and calls f again with a new connection if that one is lost.
func (s *sharedConnection) runWithReconnect(ctx context.Context, f func(*connection) error) error {
	_, err := callWithReconnect(ctx, s, func(c *connection) (struct{}, error) { return struct{}{}, f(c) })
	return err
}
