package observe

import (
	"context"
	"errors"
	"net"
	"sync/atomic"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/schema"
)

// queryEngine asks an engine in one round trip for its account of itself, its running containers, and a manager's
// account of the swarm. It returns the error of the first.
func (l *look) queryEngine(ctx context.Context, m machine, r *row, dial keepalive.DialFunc) (err error) {
	heard := new(lastByte)
	transport := keepalive.Transport{Pool: m.EngineConnections(), Dial: dial, OnRead: func() { heard.got(1) }}
	if r.engine, err = l.ports.engine(r.host.Name, transport); err != nil {
		return err
	}
	r.heard = heard
	var infoErr error
	_ = keepalive.Pipeline(ctx, func(ctx context.Context) error {
		ctx, cancel := bounded(ctx, l.o.SilentTimeout)
		defer cancel()
		infoErr = l.o.WorkerEngines.readInfo(ctx, r)
		return infoErr
	}, func(ctx context.Context) error {
		if r.role == schema.RoleManager {
			l.account(ctx, m, r)
		}
		return r.err
	}, func(ctx context.Context) error {
		running, looked := listed(ctx, l, r.engine.Running)
		r.running, r.isRunningKnown = running, looked == state.Present
		return nil
	})
	return infoErr
}

// errNoIdleConnection is the reason why an engine is not asked before its host's probe has ended.
var errNoIdleConnection = errors.New("a new connection could start the engine")

// earlyAnswer is an engine's answer to queryEngine during its host's probe. A nil pointer has no answer.
type earlyAnswer struct {
	row    row
	err    error
	done   chan struct{}
	cancel context.CancelFunc
	// socket is set once the probe has shown that the engine may be dialled.
	socket atomic.Pointer[string]
}

// askOverIdleConnection begins queryEngine if an earlier call has left a connection. It returns nil otherwise.
func (l *look) askOverIdleConnection(ctx context.Context, m machine, r row) *earlyAnswer {
	if !m.EngineConnections().HasIdle() || l.o.WorkerEngines.mayReuse(ctx, r.host.Name) {
		return nil
	}
	a := &earlyAnswer{row: r, done: make(chan struct{})}
	ctx, a.cancel = context.WithCancel(ctx)
	go func() {
		defer close(a.done)
		a.err = l.queryEngine(ctx, m, &a.row, func(ctx context.Context) (net.Conn, error) {
			if socket := a.socket.Load(); socket != nil {
				return m.DialSocket(ctx, *socket)
			}
			return nil, errNoIdleConnection
		})
	}()
	return a
}

// moveInto puts the answer into the row of a host whose engine may be dialled, and returns the error of queryEngine. It
// reports false if the connection has failed.
func (a *earlyAnswer) moveInto(r *row) (isAnswered bool, err error) {
	if a == nil {
		return false, nil
	}
	<-a.done
	if errors.Is(a.err, engine.ErrUnreachable) || errors.Is(a.row.err, engine.ErrUnreachable) {
		return false, nil
	}
	socket := r.socket
	a.socket.Store(&socket)
	r.engine, r.heard, r.host.Engine = a.row.engine, a.row.heard, a.row.host.Engine
	r.asked, r.account, r.err = a.row.asked, a.row.account, a.row.err
	r.running, r.isRunningKnown = a.row.running, a.row.isRunningKnown
	a.row.engine = nil
	return true, a.err
}

// discard ends the queries, and closes their client unless a row has taken it.
func (a *earlyAnswer) discard() {
	if a == nil {
		return
	}
	a.cancel()
	if <-a.done; a.row.engine != nil {
		_ = a.row.engine.Close()
	}
}
