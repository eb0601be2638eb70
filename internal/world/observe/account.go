package observe

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/keepalive"
	"github.com/requeen/requeen/schema"
)

// account asks a manager for the swarm, as soon as its engine has answered, so
// that a dead host elsewhere delays nothing. A manager without a quorum says nothing; a large
// swarm's account may take its time.
func (l *look) account(parent context.Context, m machine, r *row) {
	ctx, cancel := moving(parent, l.o.SwarmTimeout, r.heard.time)
	defer cancel()
	defer time.AfterFunc(l.o.HostTimeout, func() { l.slow(r.host.Name, m) }).Stop()
	account, err := within(ctx, r.engine.Swarm)
	keepalive.AwaitTurn(ctx)
	if !r.host.Engine.ControlAvailable { // It was asked in advance.
		return
	}
	r.asked, r.account, r.err = true, account, err
	if r.err != nil && ctx.Err() != nil {
		r.err = context.Cause(ctx)
	}
	if r.err == nil && r.host.Engine.ClusterID == "" {
		r.host.Engine.ClusterID = r.account.ID
	}
}

func (r *row) good() bool { return r.asked && r.err == nil }

// leads tells whether this manager says that it leads.
func (r *row) leads() bool {
	n := state.Leader(r.account.Nodes)
	return n != nil && n.ID == r.host.Engine.NodeID
}

// swarm takes one of the managers' accounts. rows are sorted by name.
func (l *look) swarm(ctx context.Context, rows []row) (*state.Swarm, *state.Problem) {
	best := l.best(rows)
	if best == nil {
		if ctx.Err() != nil {
			return nil, cutShort()
		}
		return nil, noAccount(rows)
	}
	if id := l.cfg.Cluster.ID; id != "" && best.account.ID != id && heldBeside(rows, best, id) {
		return nil, begunBeside(best, id)
	}
	s := best.account
	if up, managers := state.CountManagers(s.Nodes); managers > 0 && up < state.Majority(managers) {
		return nil, deposed(best.host.Name, up, managers)
	}
	s.SeenFrom = best.host.Name
	s.Lock = lockOf(rows, best)
	s.Nodes = withRivals(rows, best)
	keepSides(rows, best, s.Nodes)
	if s.Autolock {
		s.UnlockKeyKnown = l.tellsKey(ctx, rows, best)
	}
	return &s, nil
}

// heldBeside tells whether another manager than one that answers holds a swarm's state.
func heldBeside(rows []row, best *row, id string) bool {
	return lists.FindPointer(rows, func(r *row) bool {
		return r != best && r.role == schema.RoleManager && (r.host.Engine.ClusterID == id || r.host.SwarmDir.ClusterID == id)
	}) != nil
}

// begunBeside is for a swarm that somebody began on one manager, most often since the declared one was
// down. It answers, and tells nothing of that one, whose logs are to be read.
func begunBeside(best *row, id string) *state.Problem {
	return &state.Problem{Code: codeSwarm,
		Text: fmt.Sprintf("%s is a manager of swarm %s, but other managers hold the state of swarm %s, "+
			"which cluster.id names", best.host.Name, best.account.ID, id),
		Remedy: "Bring the managers of the declared swarm back, then try again."}
}

// lockOf is the cluster's lock with its time by the operator's clock: it was written by
// the leader's.
func lockOf(rows []row, best *row) *state.Lock {
	if best.account.Lock == nil {
		return nil
	}
	lock, skew := *best.account.Lock, best.host.ClockSkew
	for i := range rows {
		if r := &rows[i]; r.good() && r.leads() {
			skew = r.host.ClockSkew
		}
	}
	lock.AliveAt = lock.AliveAt.Add(-skew)
	return &lock
}

// deposed is for a leader that lost its quorum and goes on telling what it knew,
// for up to 20 s: what it tells is no account of the swarm.
func deposed(name string, up, managers int) *state.Problem {
	return &state.Problem{Code: codeSwarm,
		Text: fmt.Sprintf("%s still reports itself as the leader, but sees %d of %d managers, "+
			"which is not a quorum: it can no longer change anything", name, up, managers),
		Remedy: "Bring the missing managers back, then try again. An election can take two minutes."}
}

// best is the account that is taken: of the declared cluster before another, of a declared
// manager before a worker that may have a swarm of its own, of the leader before a follower,
// then the furthest, then the first by name. It never depends on who answered first.
func (l *look) best(rows []row) *row {
	var best *row
	for i := range rows {
		if r := &rows[i]; r.good() && (best == nil || l.better(r, best)) {
			best = r
		}
	}
	return best
}

func (l *look) better(a, b *row) bool {
	if id := l.cfg.Cluster.ID; id != "" && (a.account.ID == id) != (b.account.ID == id) {
		return a.account.ID == id
	}
	if a.account.ID != b.account.ID && a.role != b.role {
		return a.role == schema.RoleManager
	}
	if a.leads() != b.leads() {
		return a.leads()
	}
	return a.account.VersionIndex > b.account.VersionIndex
}

// withRivals are the nodes of the account that is taken, with every node shown as
// a leader that any manager of that swarm calls one. A deposed leader calls
// itself so for up to 20 s, and for good where the swarm is split: which of them
// is right can't be said from here, so all of it is told.
func withRivals(rows []row, best *row) []state.SwarmNode {
	nodes := slices.Clone(best.account.Nodes)
	for i := range rows {
		r := &rows[i]
		if r == best || !r.good() || r.account.ID != best.account.ID {
			continue
		}
		if n := state.Leader(r.account.Nodes); n != nil {
			nodes = withLeader(nodes, *n)
		}
	}
	return nodes
}

// keepSides keeps whom each manager follows where that is not one and the same.
func keepSides(rows []row, best *row, nodes []state.SwarmNode) {
	leaders := lists.Count(nodes, func(n state.SwarmNode) bool { return n.Leader })
	if leaders < 2 {
		return
	}
	for i := range rows {
		r := &rows[i]
		if !r.good() || r.account.ID != best.account.ID {
			continue
		}
		if n := state.Leader(r.account.Nodes); n != nil {
			r.host.Account = &state.Account{Leader: n.ID, Epoch: r.account.Epoch, ParentEpoch: r.account.ParentEpoch,
				ReplacedEpochs: r.account.ReplacedEpochs}
		}
	}
}

func withLeader(nodes []state.SwarmNode, leader state.SwarmNode) []state.SwarmNode {
	at := slices.IndexFunc(nodes, func(n state.SwarmNode) bool { return n.ID == leader.ID })
	if at < 0 {
		return append(nodes, leader)
	}
	nodes[at].Leader = true
	return nodes
}

// tellsKey asks for the unlock key, of the chosen manager first, and drops it at
// once: only that it can be had is kept.
func (l *look) tellsKey(ctx context.Context, rows []row, best *row) bool {
	if l.told(ctx, best) {
		return true
	}
	for i := range rows {
		r := &rows[i]
		if r != best && r.good() && r.account.ID == best.account.ID && l.told(ctx, r) {
			return true
		}
	}
	return false
}

func (l *look) told(parent context.Context, r *row) bool {
	ctx, cancel := bounded(parent, l.o.SwarmTimeout)
	defer cancel()
	known, err := within(ctx, func(ctx context.Context) (bool, error) {
		key, err := r.engine.UnlockKey(ctx)
		defer clear(key)
		return len(key) > 0, err
	})
	return known && err == nil
}

func cutShort() *state.Problem {
	return &state.Problem{Code: codeSwarm, Text: "the observation was interrupted before a manager reported the " +
		"swarm's state", Remedy: "Try again."}
}

// noAccount is why there is no account. Of a manager it names only what its engine said when it was
// asked for one: what else is wrong with a host stands with that host.
func noAccount(rows []row) *state.Problem {
	p := &state.Problem{Code: codeSwarm, Text: "no manager reports the swarm's state",
		Remedy: "Declare the swarm's managers as nodes with role = \"manager\"."}
	var parts []string
	leaderless := false
	for _, r := range rows {
		worker := r.host.Engine.Active() && !r.host.Engine.ControlAvailable
		if r.role == state.RoleManager && !worker || r.asked {
			p.Remedy = "Bring one of the managers back, then try again."
		}
		switch {
		case isLeaderless(r.err):
			leaderless = true
		case r.asked && r.err != nil:
			parts = append(parts, r.host.Name+": "+plain(r.err))
		}
	}
	if len(parts) > 0 {
		p.Text += " (" + strings.Join(parts, "; ") + ")"
	}
	if leaderless {
		p.Remedy = "More than half of the managers must be up for the swarm to have a leader: bring the missing ones back. An election can take two minutes."
	}
	return p
}
