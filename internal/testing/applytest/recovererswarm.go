package applytest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// named says on which of several hosts something failed.
func named(op ports.Operation, err error) error {
	if err == nil || strings.HasPrefix(err.Error(), op.Node+": ") {
		return err
	}
	return fmt.Errorf("%s: %w", op.Node, err)
}

// newest is the epoch that was opened last.
func (w *World) newest() string {
	last := ""
	for e := range w.epochs {
		last = max(last, e)
	}
	return last
}

// StartEngines starts engines.
func (p *Process) StartEngines(_ context.Context, ops []ports.Operation) error {
	var errs []error
	for _, op := range ops {
		errs = append(errs, named(op, p.onHost("StartEngines", op, func(h *host) error {
			if h.held != "" {
				return h.lift(p.w, op)
			}
			if err := p.w.starts(h); err != nil {
				return err
			}
			p.w.startHost(h, p.w.Clock.Now())
			return nil
		})))
	}
	return errors.Join(errs...)
}

// UnlockEngines unlocks managers that are a quorum together.
func (p *Process) UnlockEngines(_ context.Context, ops []ports.Operation) error {
	var errs []error
	for _, op := range ops {
		errs = append(errs, named(op, p.onHost("UnlockEngines", op, func(h *host) error {
			p.w.unlockHost(h, p.w.Clock.Now())
			return nil
		})))
	}
	return errors.Join(errs...)
}

// Answering probes from one host after the other.
func (p *Process) Answering(_ context.Context, ops []ports.Operation) []ports.Hearing {
	var list []ports.Hearing
	for _, op := range ops {
		heard := ports.Hearing{Node: op.Node}
		heard.Err = p.w.call("Answering", op.Node, func() error {
			for _, a := range op.Unfenced {
				if p.w.listens(a) || slices.Contains(p.w.Faults.Answers, a) || slices.Contains(p.w.Faults.AnswersTo[op.Node], a) {
					heard.Answers = append(heard.Answers, a)
				}
			}
			return nil
		})
		list = append(list, heard)
	}
	return list
}

// listens tells whether a manager's engine runs at an address, whatever it thinks of the swarm.
func (w *World) listens(address string) bool {
	return slices.ContainsFunc(w.hosts, func(h *host) bool {
		return h.address+":2377" == address && h.up && !h.off && !h.worker && h.raft && h.stateFile
	})
}

// Force makes the new cluster. Whoever else runs in an old one is evicted by it.
func (p *Process) Force(_ context.Context, op ports.Operation) error {
	w := p.w
	return w.call("Force", op.Node, func() error {
		h := w.host(op.Node)
		switch {
		case !h.up || h.epoch != op.ID:
			return fmt.Errorf("%s: the engine does not answer", h.name)
		case h.stateFile:
			return nil
		}
		for _, o := range w.hosts {
			if o != h && o.epoch != op.ID && o.reachable(w.Clock.Now()) {
				w.violate("%s is forced while %s runs", h.name, o.name)
			}
		}
		if w.Autolock != op.Autolock {
			w.violate("the swarm of %s is forced with another auto-lock than it has", h.name)
		}
		w.epochs[op.ID] = []string{h.nodeID}
		if h.apps != nil {
			w.Apps, h.apps = h.apps, nil
			w.records = w.restoredRecord(op.Withheld)
		}
		p.reserve(op.ID, op.Token)
		h.stateFile, h.seenAt = true, w.Clock.Now().Add(seenTakes)
		if w.Autolock { // the prepared directory has the node key in clear
			w.sealedAt = w.Clock.Now().Add(resealTakes)
		}
		return nil
	})
}

// Leads tells who leads.
func (p *Process) Leads(_ context.Context, op ports.Operation) (leads bool, seen string, err error) {
	err = p.w.call("Leads", op.Node, func() error {
		h := p.w.host(op.Node)
		if !h.up || h.off {
			return fmt.Errorf("%s: the engine does not answer", h.name)
		}
		for _, n := range p.w.nodes() {
			if n.Leader && h.reachable(p.w.Clock.Now()) {
				leads, seen = n.ID == h.nodeID, op.Node+" says that "+n.Hostname+" leads"
			}
		}
		return nil
	})
	return leads, seen, err
}

func (w *World) nodes() []state.SwarmNode {
	if sw := w.swarm(); sw != nil {
		return sw.Nodes
	}
	return nil
}

// Missing compares with what this process has prepared.
func (p *Process) Missing(_ context.Context, op ports.Operation) (missing string, compared bool, err error) {
	err = p.w.call("Missing", op.Node, func() error { return nil })
	return p.w.Faults.Lacks, p.prepared[op.ID], err
}

// JoinSwarm joins a host.
func (p *Process) JoinSwarm(_ context.Context, op ports.Operation) error {
	w := p.w
	return p.onHost("JoinSwarm", op, func(h *host) error {
		epoch, _, live := w.live()
		switch {
		case h.worker && op.Role == state.RoleWorker:
			return w.joinWorker(h, op)
		case h.up && h.raft && h.stateFile && slices.Contains(w.epochs[h.epoch], h.nodeID) && h.epoch == w.newest():
			return h.lift(w, op) // it goes on in the background, or was asked for by hand
		case !live:
			return errors.New("no manager gives its tokens")
		case h.raft || h.stateFile:
			w.violate("%s joins with old raft state in place", h.name)
		}
		if err := h.lift(w, op); err != nil {
			return err
		}
		if h.gaveUp = w.Faults.JoinsGivenUp > 0; h.gaveUp {
			w.Faults.JoinsGivenUp--
			return nil // the engine says later that it got no certificate
		}
		if !op.Keep {
			h.nodeID = fmt.Sprintf("anew%s", h.name[1:])
		}
		h.certificates, h.raft, h.stateFile, h.locked, h.epoch, h.seenAt = true, true, true, false, epoch, w.Clock.Now().Add(2*time.Second)
		if !slices.Contains(w.epochs[epoch], h.nodeID) {
			w.epochs[epoch] = append(w.epochs[epoch], h.nodeID)
		}
		return nil
	})
}

// Joined tells whether a node is a reachable manager.
func (p *Process) Joined(_ context.Context, op ports.Operation) (joined bool, seen string, err error) {
	err = p.w.call("Joined", op.Node, func() error {
		epoch, _, live := p.w.live()
		h := p.w.host(op.Node)
		if h.gaveUp {
			return &ports.NotJoinedError{Node: op.Node, Text: "The swarm does not have a leader"}
		}
		joined = live && h.epoch == epoch && h.ready(p.w.Clock.Now())
		seen = op.Source + " sees " + op.Node
		return nil
	})
	return joined, seen, err
}

// NotReady names the hosts that are not in the swarm that answers.
func (p *Process) NotReady(_ context.Context, ops []ports.Operation) (names []string, err error) {
	err = p.w.call("NotReady", ops[0].Source, func() error {
		epoch, _, live := p.w.live()
		for _, op := range ops {
			if h := p.w.host(op.Node); !live || h.epoch != epoch || !h.reachable(p.w.Clock.Now()) {
				names = append(names, op.Node)
			}
		}
		return nil
	})
	return names, err
}

// GuardSource only calls changes: each change is a call of its own.
func (p *Process) GuardSource(ctx context.Context, _ ports.Operation, changes func(context.Context)) error {
	changes(ctx)
	return nil
}

// TakeOver puts labels back.
func (p *Process) TakeOver(_ context.Context, op ports.Operation) error {
	return p.w.call("TakeOver", op.Node, p.w.asksLeader)
}

// RotateJoinTokens makes the tokens anew.
func (p *Process) RotateJoinTokens(_ context.Context, op ports.Operation) error {
	return p.w.call("RotateJoinTokens", op.Node, p.w.asksLeader)
}

// RemoveEntry removes an old entry.
func (p *Process) RemoveEntry(_ context.Context, op ports.Operation) error {
	return p.w.call("RemoveEntry", op.Node, func() error {
		if err := p.w.asksLeader(); err != nil {
			return err
		}
		for _, h := range p.w.hosts {
			if h.nodeID == op.Entry && h.reachable(p.w.Clock.Now()) {
				p.w.violate("the entry of %s, which is in the swarm, is removed", h.name)
			}
		}
		p.w.left = slices.DeleteFunc(p.w.left, func(n state.SwarmNode) bool { return n.ID == op.Entry })
		return nil
	})
}

// asksLeader is what a call finds that only a leader carries out.
func (w *World) asksLeader() error {
	if w.Faults.NoLeader > 0 {
		w.Faults.NoLeader--
		return fmt.Errorf("%w: the swarm has no leader", ports.ErrNoManager)
	}
	return nil
}
