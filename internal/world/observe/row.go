package observe

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/schema"
)

// row is one declared node: its host, and where its engine runs a manager, that
// manager's account of the swarm.
type row struct {
	host state.Host
	role string // declared
	root string // under which the swarm directory was looked for, "" where that is not known
	// rootTold: the engine's unit and configuration name it.
	rootTold   bool
	otherRoots []string       // in which a swarm's state is
	socket     string         // where the engine's API listens
	noSocket   *state.Problem // why it can't be asked there
	engine     engineAPI      // nil when it was not asked
	heard      *lastByte      // of engine
	silent     bool           // it gave no answer in time
	asked      bool           // for an account of the swarm
	account    state.Swarm
	err        error // of the account
	probedAt   time.Time
	// running holds the containers that ran when the engine gave its account, if isRunningKnown.
	running        []state.Container
	isRunningKnown bool
}

func byName(a, b row) int { return cmp.Compare(a.host.Name, b.host.Name) }

// row looks at one host. It ends with the host's time-out and, where there is a
// manager to ask, that of the swarm's account; or with ctx.
func (l *look) row(ctx context.Context, n schema.Node) row {
	r := row{role: n.Role, host: state.Host{Name: n.Name, Address: n.Address, Target: shownTarget(n)}}
	if n.Connection.None {
		return r
	}
	m, ok := l.ports.machine(n.Name)
	if !ok {
		r.host.Problem = problem(codeUnreachable, n.Name, "it is not among the hosts that this run can reach", "")
		return r
	}
	if n.Role != schema.RoleManager {
		select {
		case l.slots <- struct{}{}:
			defer func() { <-l.slots }()
		case <-ctx.Done():
			return r
		}
	}
	l.reach(ctx, n, m, &r)
	if r.engine != nil && r.host.Engine.ControlAvailable && !r.asked {
		l.account(ctx, m, &r)
	}
	return r
}

// reach asks the host and its engine, each question within the host's time-out:
// a host that is dead costs one of them, one that is slow is given its time.
func (l *look) reach(ctx context.Context, n schema.Node, m machine, r *row) {
	err := l.connect(ctx, n.Name, m)
	if err != nil {
		r.host.HostKey = shownKey(err)
	}
	if l.failed(ctx, &r.host, err) {
		return
	}
	r.host.HostKey = m.HostKey()
	early := l.askOverIdleConnection(ctx, m, *r)
	defer early.discard()
	f, err := l.probe(ctx, n, m, "")
	if l.failed(ctx, &r.host, unfinished(err)) && !errors.Is(err, host.ErrIncomplete) {
		return
	}
	r.host.Looked = state.Present
	l.take(&r.host, f)
	r.root, r.rootTold, r.otherRoots, r.socket, r.noSocket = f.dataRoot, f.rootTold, f.otherRoots, f.socket, f.noSocket
	r.probedAt = f.probedAt
	l.info(ctx, m, r, early)
	l.elsewhere(ctx, n, m, r, f)
}

// connect gives a host up that says nothing; one that has answered is alive, and is waited
// for until its own patience ends the login. Behind a jump host, Connect finds out which of the two is silent.
func (l *look) connect(parent context.Context, node string, m machine) error {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	defer time.AfterFunc(l.o.HostTimeout, func() {
		if m.Answers() {
			l.slow(node, m)
		} else if !m.IsBehindJump(ctx) {
			cancel(tooLate(l.o.HostTimeout))
		}
	}).Stop()
	_, err := within(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, m.Connect(ctx) })
	return err
}

func (l *look) slow(node string, m machine) {
	if l.o.Slow != nil {
		l.o.Slow(node, m.Patience())
	}
}

func (l *look) probe(parent context.Context, n schema.Node, m machine, engineRoot string) (facts, error) {
	patience := max(l.o.HostTimeout, m.Patience())
	ctx, cancel := bounded(parent, patience)
	defer cancel()
	defer time.AfterFunc(l.o.HostTimeout, func() { l.slow(n.Name, m) }).Stop()
	return within(ctx, func(ctx context.Context) (facts, error) {
		return m.Probe(ctx, probe{service: n.Engine.Service, dataRoot: n.Engine.DataRoot, engineRoot: engineRoot, cluster: l.cfg.Cluster.Name, zones: zonesOn(l.cfg, n.Name)})
	})
}

// zonesOn are the time zones of the schedules on a node.
func zonesOn(cfg *schema.Config, node string) (zones []string) {
	for _, b := range cfg.Backups {
		if s := b.Schedule; s != nil && s.On == node && s.TimeZone != "" && !slices.Contains(zones, s.TimeZone) {
			zones = append(zones, s.TimeZone)
		}
	}
	return zones
}

// failed notes a host that could not be reached or looked at. One that was not
// asked to the end, since the whole look ended, is unknown.
func (l *look) failed(parent context.Context, h *state.Host, err error) bool {
	if err == nil {
		return false
	}
	if parent.Err() != nil {
		return true
	}
	h.Looked, h.Problem = state.Absent, hostProblem(h, err)
	h.Answers = alive(err)
	if answered(err) {
		h.Looked = state.Present
	}
	return true
}

// take puts a host's answers into its row.
func (l *look) take(h *state.Host, f facts) {
	known := *h
	*h = f.host
	h.Name, h.Address, h.Target = known.Name, known.Address, known.Target
	h.Looked, h.Problem, h.HostKey, h.Engine = known.Looked, known.Problem, known.HostKey, known.Engine
	l.certificate(h, f.certificate)
	addresses(h, f.stateFile)
	if h.SwarmDir.Presence == state.Unknown && h.SwarmDir.Problem == nil {
		h.SwarmDir.Problem = problem(codeDisk, h.Name, "it is unknown whether the host has a swarm directory", "")
	}
}

// shownTarget is how the host is reached, in words.
func shownTarget(n schema.Node) string {
	switch c := n.Connection; {
	case c.None:
		return "none"
	case c.Local:
		return "local"
	default:
		return c.SSH.String()
	}
}

// shownKey is the host key in an error, where the host showed one.
func shownKey(err error) string {
	var e *ssh.Error
	if errors.As(err, &e) {
		return e.HostKey
	}
	return ""
}
