package applytest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
)

// onHost runs an effect on a host, which must be there and has to admit the run.
func (p *Process) onHost(port string, op ports.Operation, f func(*host) error) error {
	return p.w.callOnce(holds(op.Confirm), port, op.Node, func() error {
		h := p.w.host(op.Node)
		if h.off {
			return fmt.Errorf("%s: connection timed out", op.Node)
		}
		if h.machine != op.Host.MachineID {
			return fmt.Errorf("%s: it is another machine", op.Node)
		}
		if err := h.admit(op.Token); err != nil {
			return err
		}
		return f(h)
	})
}

func (h *host) recovery(id string) *state.HostRecovery {
	for i := range h.recoveries {
		if h.recoveries[i].ID == id {
			return &h.recoveries[i]
		}
	}
	return nil
}

func (h *host) open(op ports.Operation) (*state.HostRecovery, error) {
	if h.held != "" && h.held != op.ID {
		return nil, fmt.Errorf("%s: recovery %s holds the engine", h.name, h.held)
	}
	if h.recovery(op.ID) == nil {
		h.recoveries = slices.DeleteFunc(h.recoveries, state.HostRecovery.Idle)
		h.recoveries = append(h.recoveries, state.HostRecovery{ID: op.ID, Cluster: op.Cluster, Phase: state.RecoveryBegun})
	}
	r := h.recovery(op.ID)
	if r.Phase == state.RecoveryLifted {
		return nil, fmt.Errorf("%s: recovery %s is over on this host", h.name, op.ID)
	}
	return r, nil
}

// hold stops an engine. One that has nothing of a swarm runs on.
func (h *host) hold(op ports.Operation) (*state.HostRecovery, error) {
	if err := h.guardCertificate(op); err != nil {
		return nil, err
	}
	r, err := h.open(op)
	if err != nil {
		return nil, err
	}
	h.up = h.up && !h.raft && !h.stateFile && !h.certificates
	h.held, h.locked, r.Held = op.ID, false, true
	if r.Phase == state.RecoveryBegun {
		r.Phase = state.RecoveryHeld
	}
	return r, nil
}

// ReadyRecovery finds what is needed.
func (p *Process) ReadyRecovery(_ context.Context, op ports.Operation) error {
	node := ""
	if op.ReplacesLocked {
		node = op.Node // which is asked for the key
	}
	return p.w.call("ReadyRecovery", node, func() error { return nil })
}

// Retain notes which volumes are held.
func (p *Process) Retain(_ context.Context, op ports.Operation, container string, volumes []string) (held string, err error) {
	err = p.onHost("Retain", op, func(h *host) error {
		if !h.up {
			return fmt.Errorf("%s: the engine does not run", op.Node)
		}
		held = "requeen-" + op.ID + "-" + container
		return nil
	})
	return held, err
}

// Hold holds an engine.
func (p *Process) Hold(_ context.Context, op ports.Operation) error {
	return p.onHost("Hold", op, func(h *host) error {
		_, err := h.hold(op)
		return err
	})
}

// Fence holds an engine and sets its raft state aside. A run fences side by side, and hooks are called one
// after the other.
func (p *Process) Fence(_ context.Context, op ports.Operation) (aside string, err error) {
	p.fencing.Lock()
	defer p.fencing.Unlock()
	err = p.onHost("Fence", op, func(h *host) error {
		r, err := h.hold(op)
		if err != nil {
			return err
		}
		h.keep(op)
		h.raft, h.stateFile = false, false
		r.Phase, r.Aside = state.RecoveryFenced, "/var/lib/docker/swarm.requeen-"+op.ID
		aside = r.Aside
		return nil
	})
	return aside, err
}

// Save stores a safety copy.
func (p *Process) Save(_ context.Context, op ports.Operation, progress func(ports.StoreProgress)) (b state.Backup, err error) {
	progress(ports.StoreProgress{Stage: ports.StageStore})
	err = p.onHost("Save", op, func(h *host) error {
		if h.held != op.ID {
			p.w.violate("%s is copied while it is not held", h.name)
		}
		if err := p.w.repos[op.Repository].there(op.Repository); err != nil {
			return err
		}
		now := p.w.Clock.Now()
		b = state.Backup{ID: now.Format("20060102T150405Z") + "-5afe00", FormatVersion: 1, Kind: state.KindSafety, Cluster: op.Cluster, SwarmID: SwarmID, Epoch: h.epoch,
			Node: h.name, NodeID: h.nodeID, Address: h.address, TakenAt: now, UploadedAt: now, Verified: "raft", VerifiedAt: now, Raft: *p.w.log(h)}
		p.w.repos[op.Repository].backups[b.ID] = b
		return nil
	})
	return b, err
}

// Prepare lays a prepared directory beside.
func (p *Process) Prepare(_ context.Context, op ports.Operation, progress func(ports.StoreProgress)) (seen string, err error) {
	progress(ports.StoreProgress{Stage: "prove"})
	err = p.onHost("Prepare", op, func(h *host) error {
		if op.Backup == "" && h.held != op.ID {
			p.w.violate("%s is read while it is not held", h.name)
		}
		id := ""
		if op.Backup != "" {
			b, ok := p.w.repos[op.Repository].held(op.Backup)
			if !ok {
				return fmt.Errorf("backup %s is not there any more", op.Backup)
			}
			id = b.NodeID
		}
		progress(ports.StoreProgress{Stage: ports.StageStore})
		r, err := h.open(op)
		if err != nil {
			return err
		}
		if r.Phase != state.RecoverySwapped {
			h.stagedID, h.prepared = id, restoredServices(p.w.repos[op.Repository], op)
			if h.prepared == nil {
				h.prepared = p.w.survivingServices(op)
			}
			h.staged, r.Staged, r.Phase = op.ID, "/var/lib/docker/swarm.requeen-"+op.ID+".new", state.RecoveryStaged
		}
		if p.prepared == nil {
			p.prepared = map[string]bool{}
		}
		p.prepared[op.ID] = true
		return nil
	})
	return op.Routine.Mark(op.Node + " is the sole member"), err
}

// Swap puts a prepared directory in place, in two moves between which it can be cut.
func (p *Process) Swap(_ context.Context, op ports.Operation) (aside string, err error) {
	aside = "/var/lib/docker/swarm.requeen-" + op.ID
	err = p.onHost("Swap", op, func(h *host) error {
		if err := h.guardCertificate(op); err != nil {
			return err
		}
		r := h.recovery(op.ID)
		if r == nil || h.held != op.ID || h.staged != op.ID && r.Phase != state.RecoverySwapped {
			return fmt.Errorf("%s: nothing is staged, or it is not held", h.name)
		}
		if r.Phase != state.RecoverySwapped {
			h.keep(op)
			h.kept.replaced = true
			h.certificates, h.raft, h.stateFile = false, false, false
			r.Phase, r.Aside = state.RecoverySwapping, aside
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	err = p.onHost("Swap", op, func(h *host) error {
		r := h.recovery(op.ID)
		if r.Phase == state.RecoverySwapped {
			return nil
		}
		if h.stagedID != "" {
			h.nodeID = h.stagedID
		}
		h.apps, h.prepared = h.prepared, nil
		h.staged, h.epoch, h.certificates, h.raft, h.stateFile = "", op.ID, true, true, false
		r.Staged, r.Phase = "", state.RecoverySwapped
		return nil
	})
	return aside, err
}

func (h *host) lift(w *World, op ports.Operation) error {
	r := h.recovery(op.ID)
	switch {
	case h.held == "" && h.up && (r == nil || r.Phase == state.RecoveryLifted):
		return nil
	case r == nil:
		return fmt.Errorf("%s: recovery %s has not begun on this host", h.name, op.ID)
	case h.held != "" && h.held != op.ID:
		return fmt.Errorf("%s: recovery %s holds the engine", h.name, h.held)
	}
	if !h.up { // one that ran on may have been joined by hand since
		if err := h.guardCertificate(op); err != nil {
			return err
		}
	}
	h.held, r.Held = "", false
	if !h.up {
		if err := w.starts(h); err != nil {
			return err
		}
	}
	h.up, r.Phase = true, state.RecoveryLifted
	h.locked = w.Autolock && h.raft && h.stateFile
	return nil
}

// starts tells why an engine does not start.
func (w *World) starts(h *host) error {
	if w.Faults.Broken[h.name] {
		return fmt.Errorf("%s: docker.service does not start", h.name)
	}
	return nil
}

// Lift lets an engine start.
func (p *Process) Lift(_ context.Context, op ports.Operation) error {
	return p.onHost("Lift", op, func(h *host) error { return h.lift(p.w, op) })
}

// GiveUp undoes a recovery that has replaced nothing.
func (p *Process) GiveUp(_ context.Context, op ports.Operation) error {
	return p.onHost("GiveUp", op, func(h *host) error {
		r := h.recovery(op.ID)
		switch {
		case r == nil || r.Phase == state.RecoveryLifted:
			return nil
		case !r.Untouched():
			return fmt.Errorf("%s: recovery %s has set state aside", h.name, op.ID)
		case h.held != "" && h.held != op.ID:
			return fmt.Errorf("%s: recovery %s holds the engine", h.name, h.held)
		}
		if h.held != "" {
			if err := h.guardCertificate(op); err != nil {
				return err
			}
			h.held = ""
			p.w.startHost(h, p.w.Clock.Now())
		}
		if h.staged == op.ID {
			h.staged = ""
		}
		h.recoveries = slices.DeleteFunc(h.recoveries, func(r state.HostRecovery) bool { return r.ID == op.ID })
		return nil
	})
}

// finish is what the end of a recovery does to the world.
type finish struct {
	key, delivered int    // how often the unlock key was made anew, and which reached its place
	keyFor         string // the recovery that made it anew
	sealedAt       time.Time
	checks         []string
}

// resealTakes is how long managers take to seal their keys anew.
const resealTakes = 2 * time.Second

// RotateKey has somebody type docker swarm unlock-key --rotate.
func (w *World) RotateKey() { w.key, w.sealedAt = w.key+1, w.Clock.Now().Add(resealTakes) }

// RotateUnlockKey makes the key anew, once for a recovery.
func (p *Process) RotateUnlockKey(_ context.Context, op ports.Operation) error {
	w := p.w
	return w.call("RotateUnlockKey", op.Node, func() error {
		if w.keyFor != op.ID {
			w.key, w.keyFor, w.sealedAt = w.key+1, op.ID, w.Clock.Now().Add(resealTakes)
		}
		return nil
	})
}

// DeliverUnlockKey keeps which key was delivered.
func (p *Process) DeliverUnlockKey(_ context.Context, op ports.Operation) (string, error) {
	err := p.w.call("DeliverUnlockKey", op.Node, func() error {
		if op.KeyTo == (ports.KeyTo{}) {
			p.w.violate("a key is delivered nowhere")
		}
		if p.w.Faults.Undelivered {
			return errors.New("the key's place can't be written")
		}
		p.w.delivered = p.w.key
		return nil
	})
	return "the new key is in its place", err
}

// Resealed tells whether the managers had time to seal their keys anew.
func (p *Process) Resealed(_ context.Context, ops []ports.Operation) (all bool, seen string, err error) {
	err = p.w.call("Resealed", ops[0].Node, func() error {
		all, seen = !p.w.Clock.Now().Before(p.w.sealedAt), "every key is sealed anew"
		return nil
	})
	return all, seen, err
}

// RunCheck runs a command.
func (p *Process) RunCheck(_ context.Context, op ports.Operation, line func(string)) error {
	failing := false
	err := p.w.call("RunCheck", op.Node, func() error {
		if failing = op.Command == p.w.Faults.FailingCheck; failing {
			return errors.New("it ended with status 1: not yet")
		}
		p.w.checks = append(p.w.checks, op.Command)
		return nil
	})
	if failing {
		line("not yet")
	}
	return err
}

// Checks are the commands that succeeded, in order.
func (w *World) Checks() []string { return w.checks }

// undelivered is the recovery whose key is not in its place.
func (w *World) undelivered() string {
	if w.key == w.delivered {
		return ""
	}
	return w.keyFor
}

// Keys is how often the unlock key was made anew, and which was delivered last.
func (w *World) Keys() (made, delivered int) { return w.key, w.delivered }
