package observe

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/schema"
)

// info asks the engine for its account of itself, unless asking could start it. It prefers the early answer.
func (l *look) info(parent context.Context, m machine, r *row, early *earlyAnswer) {
	down, may := notDialled(r.host.Name, r.host.Service)
	if r.noSocket != nil && (may || down.Answered == state.Unknown) {
		down, may = state.Engine{Problem: r.noSocket}, false
	}
	if !may {
		r.host.Engine = down
		return
	}
	isAnswered, err := early.moveInto(r)
	if !isAnswered {
		if !l.ready(parent, m, r) {
			return
		}
		err = l.queryEngine(parent, m, r, func(ctx context.Context) (net.Conn, error) { return m.DialSocket(ctx, r.socket) })
	}
	if err == nil {
		l.o.WorkerEngines.remember(r)
	}
	r.silent = err != nil && errors.Is(err, context.DeadlineExceeded)
	if err != nil && parent.Err() == nil {
		r.host.Engine = unanswered(r.host.Name, r.socket, err)
	}
}

// ready makes the way to the engine's socket ready, which is no fault of the engine's and has
// the host's time. While the host takes what it is sent, no time is up.
func (l *look) ready(parent context.Context, m machine, r *row) bool {
	ctx, cancel := moving(parent, max(l.o.HostTimeout, m.Patience()), m.Took)
	defer cancel()
	defer time.AfterFunc(l.o.HostTimeout, func() { l.slow(r.host.Name, m) }).Stop()
	_, err := within(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, m.PrepareSocketRelay(ctx) })
	if err != nil && parent.Err() == nil {
		r.host.Engine = unready(r.host.Name, r.socket, err)
	}
	return err == nil
}

// unready is an engine that could not be asked, since the helper that asks it is not on its host.
func unready(node, socket string, err error) state.Engine {
	e := unanswered(node, socket, err)
	if e.Answered == state.Absent {
		e = state.Engine{Problem: problem(codeUnreachable, node,
			"the helper that reaches "+socket+" could not be copied to the host: "+plain(err),
			"Check the connection to that host and its free space in /var/lib/requeen. "+
				"connection { timeout } sets how long requeen waits.")}
	}
	return e
}

// asks takes the engine's account of itself.
func (r *row) asks(ctx context.Context) error {
	got, err := within(ctx, r.engine.Info)
	if err == nil {
		got.Answered = state.Present
		r.host.Engine = got
	}
	return err
}

// patiently asks the engines again that were silent, where no manager is out of
// the swarm, or where they could be its quorum: then they are slow, and have the
// host's time-out.
func (l *look) patiently(ctx context.Context, rows []row) {
	managers, silent, out := 0, 0, false
	for i := range rows {
		r := &rows[i]
		if r.silent && ctx.Err() != nil {
			r.host.Engine = state.Engine{} // it was not asked to the end
		}
		if r.role != schema.RoleManager {
			continue
		}
		if managers++; r.silent {
			silent++
		}
		out = out || !r.silent && !r.good()
	}
	if ctx.Err() != nil || out && silent < state.Majority(managers) {
		return
	}
	told, tell := context.WithCancel(ctx) // ends once a manager has told the swarm
	defer tell()
	if slices.ContainsFunc(rows, func(r row) bool { return r.good() }) {
		tell()
	}
	var wg sync.WaitGroup
	for i := range rows {
		r := &rows[i]
		if !r.silent {
			continue
		}
		r.host.Engine = state.Engine{} // unknown, until it was asked to the end
		wg.Go(func() {
			if l.again(ctx, told, r); r.good() {
				tell()
			}
		})
	}
	wg.Wait()
}

// again asks a silent engine, and looks at its disk where the engine says that its data is.
func (l *look) again(ctx, told context.Context, r *row) {
	n := l.cfg.Node(r.host.Name)
	m, ok := l.ports.machine(r.host.Name)
	if n == nil || !ok || !l.ready(ctx, m, r) {
		return
	}
	waits, cancel := l.slowly(ctx, told, m, r)
	defer cancel()
	if err := r.asks(waits); err != nil {
		if ctx.Err() == nil {
			r.host.Engine = unanswered(r.host.Name, r.socket, err)
		}
		return
	}
	l.elsewhere(ctx, *n, m, r, facts{host: r.host, dataRoot: r.root})
	if r.host.Engine.ControlAvailable {
		l.account(ctx, m, r)
	}
}

// slowly gives an engine its host's time-out, and a manager's all the patience that its host
// has, until soon after another has told the swarm. One that is deaf has that once in a run.
func (l *look) slowly(parent, told context.Context, m machine, r *row) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(parent)
	name, patience := r.host.Name, max(l.o.HostTimeout, m.Patience())
	_, deaf := l.o.Deaf.Load(name)
	giveUp := func() { cancel(tooLate(l.o.HostTimeout)) }
	first := time.AfterFunc(l.o.HostTimeout-l.o.SilentTimeout, func() {
		if deaf || r.role != schema.RoleManager || patience == l.o.HostTimeout || told.Err() != nil {
			giveUp()
			return
		}
		l.slow(name, m)
		context.AfterFunc(told, func() { time.AfterFunc(l.o.HostTimeout, giveUp) })
	})
	last := time.AfterFunc(patience, func() {
		l.o.Deaf.Store(name, true)
		cancel(tooLate(patience))
	})
	return ctx, func() {
		first.Stop()
		last.Stop()
		cancel(nil)
	}
}

// notDialled tells whether the engine's socket may be dialled, which it may only
// where the engine's unit runs: systemd would start it otherwise. If it may not,
// it gives what is known of the engine without.
func notDialled(node string, s state.Service) (e state.Engine, may bool) {
	switch s.ActiveState {
	case "active", "activating", "reloading", "refreshing":
		return e, true
	case "":
		text, remedy := "it is unknown whether "+s.Unit+" is running, and connecting to its socket could start it", ""
		if s.Unit == "" {
			text = "no systemd unit for Docker was found, and connecting to the socket could start an engine"
			remedy = "Set engine { service } of this node to the systemd unit that runs its engine."
		}
		if s.Unit == "" && s.NoClient {
			text, remedy = "Docker is not installed", "Install Docker on that host, and don't run docker swarm init. Then plan again."
		}
		if s.FileState == "masked" {
			text = "the unit of its engine is masked, so requeen neither connects to the engine nor starts it"
			remedy = "Run systemctl unmask on that host, unless it is masked on purpose."
		}
		return state.Engine{Problem: problem(codeEngine, node, text, remedy)}, false
	}
	text := fmt.Sprintf("%s is %s", s.Unit, s.ActiveState)
	if !s.ExitedAt.IsZero() {
		text += " since " + s.ExitedAt.UTC().Format(time.RFC3339)
	}
	return state.Engine{Answered: state.Absent, Problem: problem(codeEngine, node, text, "")}, false
}

// unanswered is an engine that was asked and gave no answer. Only a socket that
// refuses or hangs says something about the engine; a connection to the host
// that broke, or a socket that may not be opened, does not.
func unanswered(node, socket string, err error) state.Engine {
	text := socket + " does not answer: " + plain(err)
	var helper *host.HelperError
	switch {
	case errors.As(err, &helper):
		_, remedy := words(err)
		return state.Engine{Answered: state.Unknown, Problem: problem(codeHelper, node, text, remedy)}
	case errors.Is(err, ssh.ErrSudo), errors.Is(err, ssh.ErrAuth), errors.Is(err, fs.ErrPermission):
		return state.Engine{Answered: state.Unknown, Problem: problem(codeRoot, node, text, "")}
	case errors.Is(err, ssh.ErrNothingRan):
		return state.Engine{Answered: state.Unknown, Problem: problem(codeIncomplete, node, text, "")}
	case errors.Is(err, ssh.ErrUnreachable), errors.Is(err, ssh.ErrHostKeyChanged), errors.Is(err, ssh.ErrHostKeyUnknown):
		return state.Engine{Answered: state.Unknown, Problem: problem(codeUnreachable, node, text, "")}
	}
	return state.Engine{Answered: state.Absent, Problem: problem(codeEngine, node, text, "")}
}
