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
	target ssh.Target
	config string // the path of the ssh configuration file for ssh -F, or ""
}

// server holds the single connection that all stores with the same address share. Servers allow few connections, and a
// run opens a repository many times.
type server struct {
	address
	limits limits
	window *window

	mu        sync.Mutex
	latest    *attempt
	wasUp     bool
	downSince time.Time // when the current series of failed attempts to connect began; zero if there is none
}

// attempt is one attempt to connect to a server. Its other fields are valid once done is closed.
type attempt struct {
	done  chan struct{}
	conn  *connection
	err   error
	ended time.Time
}

var servers sync.Map // maps each address to its *server

func serverAt(a address) *server {
	s, _ := servers.LoadOrStore(a, &server{address: a, limits: defaultLimits, window: newWindow()})
	return s.(*server)
}

// attempt returns the latest attempt to connect, and starts a new one if that attempt is outdated. A failed attempt
// stays current for a short time, because servers ban clients that fail to log in repeatedly.
func (s *server) attempt() *attempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.latest; a != nil && !a.isOutdated(s.limits.pause) {
		return a
	}
	a := &attempt{done: make(chan struct{})}
	s.latest = a
	go func() {
		defer close(a.done)
		conn, err := connect(s.address, s.limits.silence)
		s.mu.Lock()
		defer s.mu.Unlock()
		a.conn, a.err, a.ended = conn, err, time.Now()
		if err == nil {
			s.wasUp, s.downSince = true, time.Time{}
		} else if s.downSince.IsZero() {
			s.downSince = a.ended
		}
	}()
	return a
}

func (a *attempt) isOutdated(pause time.Duration) bool {
	if a.err != nil {
		return time.Since(a.ended) >= pause
	}
	return a.conn != nil && a.conn.isLost.Load()
}

// mayReturn reports whether to try again after an attempt to connect has failed with err. That requires a temporary
// failure of a server that was reachable before, and an outage that has not reached its time limit.
func (s *server) mayReturn(err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !errors.Is(err, errUnreachable) || !s.wasUp {
		return false
	}
	return s.downSince.IsZero() || time.Since(s.downSince) < s.limits.outage
}

// connection returns the shared connection, and connects first if there is none. It keeps retrying during an outage.
func (s *server) connection(ctx context.Context) (*connection, error) {
	for ctx.Err() == nil {
		a := s.attempt()
		select {
		case <-a.done:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		if a.err == nil || !s.mayReturn(a.err) {
			return a.conn, a.err
		}
		_ = wait.Sleep(ctx, s.limits.pause)
	}
	return nil, ctx.Err()
}

// ask calls f with the server's connection and returns the result. If the connection is lost, f is called again with a
// new one, so f must be safe to repeat. If ctx is cancelled, the function returns at once, while f keeps running until
// the server responds or the connection is closed.
func ask[T any](ctx context.Context, s *server, f func(*connection) (T, error)) (T, error) {
	var none T
	var firstLoss time.Time
	for {
		c, err := s.connection(ctx)
		if err != nil {
			return none, err
		}
		value, err := wait.UntilDone(ctx, func() (T, error) { return f(c) })
		if !isLoss(err) {
			return value, err
		}
		c.close()
		switch {
		case firstLoss.IsZero():
			firstLoss = time.Now()
		case time.Since(firstLoss) >= s.limits.outage:
			return none, s.lost(c)
		default:
			_ = wait.Sleep(ctx, s.limits.pause)
		}
	}
}

// do calls f with the server's connection, and calls f again with a new connection if that one is lost.
func (s *server) do(ctx context.Context, f func(*connection) error) error {
	_, err := ask(ctx, s, func(c *connection) (struct{}, error) { return struct{}{}, f(c) })
	return err
}
