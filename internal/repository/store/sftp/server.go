package sftp

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// address is how a server is reached.
type address struct {
	target ssh.Target
	config string // for ssh -F
}

// server holds the one connection that all stores at an address share: servers allow few, and a run
// opens a repository many times.
type server struct {
	address
	limits limits
	window *window

	mu        sync.Mutex
	latest    *attempt
	wasUp     bool
	downSince time.Time // zero while the latest attempt has not failed
}

// attempt is one try to connect. Its fields are set when done is closed.
type attempt struct {
	done  chan struct{}
	conn  *connection
	err   error
	ended time.Time
}

var servers sync.Map // of address to *server

func serverAt(a address) *server {
	s, _ := servers.LoadOrStore(a, &server{address: a, limits: defaultLimits, window: newWindow()})
	return s.(*server)
}

// attempt returns the attempt whose result holds, and begins one where none does. A failure holds
// for a moment, because servers ban a client that fails to log in many times.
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

// mayReturn reports whether a server that can't be connected to is still waited for.
func (s *server) mayReturn(err error) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return errors.Is(err, errUnreachable) && s.wasUp && (s.downSince.IsZero() || time.Since(s.downSince) < s.limits.outage)
}

// connection returns the shared connection, or a new one.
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

// ask returns what f does, and calls it again on a new connection when one is lost: f has to be repeatable.
// It returns as soon as ctx ends. f runs on then, until the server answers or the connection is given up.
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

// do is ask without a result.
func (s *server) do(ctx context.Context, f func(*connection) error) error {
	_, err := ask(ctx, s, func(c *connection) (struct{}, error) { return struct{}{}, f(c) })
	return err
}
