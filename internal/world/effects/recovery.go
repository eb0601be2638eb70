package effects

import (
	"context"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

var _ ports.Recoverer = (*World)(nil)

// forceTimeout bounds one init or join: an engine takes up to 20 s to say that it
// goes on in the background.
const forceTimeout = 60 * time.Second

// surgery is what a host is told of an operation.
func surgery(op ports.Operation) host.Surgery {
	return host.Surgery{ID: op.ID, Cluster: op.Cluster, Token: op.Token, MachineID: op.Host.MachineID,
		CertificateSHA256: op.Host.SwarmDir.CertificateSHA256, Service: op.Host.Service.Unit, Socket: op.Host.Service.Socket, SwarmDir: swarmDir(op.Host), Confirm: op.Confirm}
}

// swarmDir is where a host's swarm directory is, or would be; "" where that is not known,
// which every operation refuses.
func swarmDir(h state.Host) string {
	if h.SwarmDir.Path != "" {
		return h.SwarmDir.Path
	}
	if h.Engine.DataRoot == "" {
		return ""
	}
	return path.Join(h.Engine.DataRoot, "swarm")
}

// onHost calls f with the node's host.
func (w *World) onHost(node string, f func(*host.Host) error) error {
	h, err := w.host(node)
	if err != nil {
		return err
	}
	return f(h)
}

// ReadyRecovery finds the unlock key where one will be needed, and tries the place
// of a new one. A swarm that answers is asked for its own key: that of the backup
// which replaces it may be another.
func (w *World) ReadyRecovery(ctx context.Context, op ports.Operation) error {
	if err := w.readyForKey(op.KeyTo); err != nil {
		return err
	}
	if op.Saves {
		if err := repository.CanSign(w.o.Repositories[op.Repository]); err != nil {
			return err
		}
	}
	if op.ReplacesLocked {
		keys, asked := w.keyCandidates(ctx, op.Node, op.SwarmID)
		if len(keys) == 0 {
			return noUnlockKey(op.Node, asked)
		}
		w.mu.Lock()
		w.replaced[op.SwarmID] = keys
		w.mu.Unlock()
		return nil
	}
	if !op.Autolock || op.Backup != "" {
		return nil // a backup is opened before any host is touched
	}
	if _, ok := w.o.ConfiguredKey(); !ok {
		return noUnlockKey(op.Node, nil)
	}
	return nil
}

// Hold stops the engine and keeps it from starting. What it holds is read afterwards,
// so that a key which opens it has to be at hand before.
func (w *World) Hold(ctx context.Context, op ports.Operation) error {
	return w.onHost(op.Node, func(h *host.Host) error {
		if err := w.keyBeforeStop(ctx, h, op); err != nil && (op.Backup == "" || op.ReplacesLocked) {
			return err
		}
		return h.Hold(ctx, surgery(op))
	})
}

// Fence holds the host and sets its raft state aside.
func (w *World) Fence(ctx context.Context, op ports.Operation) (aside string, err error) {
	err = w.onHost(op.Node, func(h *host.Host) (err error) {
		// Without a key it is fenced all the same: it must not run beside the new cluster.
		_ = w.keyBeforeStop(ctx, h, op)
		aside, err = h.Fence(ctx, surgery(op))
		return err
	})
	return aside, err
}

// Swap puts the prepared directory in place.
func (w *World) Swap(ctx context.Context, op ports.Operation) (aside string, err error) {
	err = w.onHost(op.Node, func(h *host.Host) (err error) {
		aside, err = h.Swap(ctx, surgery(op))
		return err
	})
	return aside, err
}

// Lift lets the engine start, and starts it.
func (w *World) Lift(ctx context.Context, op ports.Operation) error {
	return w.onHost(op.Node, func(h *host.Host) error { return h.Lift(ctx, surgery(op)) })
}

// sideBySide runs f for every operation at once.
func sideBySide(ops []ports.Operation, f func(ports.Operation) error) error {
	return errors.Join(parallel.Map(ops, parallel.All, func(op ports.Operation) error {
		if err := f(op); err != nil {
			return onNode(op.Node, err)
		}
		return nil
	})...)
}

// onNode puts a node's name before an error that does not begin with it.
func onNode(node string, err error) error {
	if strings.HasPrefix(err.Error(), node+": ") {
		return err
	}
	return fmt.Errorf("%s: %w", node, err)
}

// held tells whether the operation's own recovery holds the host's engine.
func held(op ports.Operation) bool {
	return slices.ContainsFunc(op.Host.Recoveries, func(r state.HostRecovery) bool { return r.ID == op.ID && r.Held })
}

// StartEngines starts stopped engines, and restarts those that run and forgot
// their swarm or gave it up: docker-state.json tells them of it when they start.
func (w *World) StartEngines(ctx context.Context, ops []ports.Operation) error {
	return sideBySide(ops, func(op ports.Operation) error {
		return w.onHost(op.Node, func(h *host.Host) error {
			if held(op) {
				return h.Lift(ctx, surgery(op)) // a restart that was cut
			}
			if e := op.Host.Engine; op.SetAside == "" && (e.Swarmless() || e.Failed()) {
				if err := h.Hold(ctx, surgery(op)); err != nil {
					return err
				}
				return h.Lift(ctx, surgery(op))
			}
			return h.StartEngine(ctx, host.EngineStart{MachineID: op.Host.MachineID, Service: op.Host.Service.Unit, Socket: op.Host.Service.Socket,
				Cluster: op.Cluster, Token: op.Token, CertificateSHA256: op.Host.SwarmDir.CertificateSHA256, SwarmDir: op.Host.SwarmDir.Path, SetAside: op.SetAside})
		})
	})
}

// UnlockEngines gives every manager the key at once.
func (w *World) UnlockEngines(ctx context.Context, ops []ports.Operation) error {
	keys, asked := w.keyCandidates(ctx, ops[0].Node, ops[0].SwarmID)
	if len(keys) == 0 {
		return noUnlockKey(ops[0].Node, asked)
	}
	return sideBySide(ops, func(op ports.Operation) error {
		var last error
		for _, key := range keys {
			last = w.tellsNode(ctx, op, func(ctx context.Context, c *engine.Client) error { return c.Unlock(ctx, key) })
			switch {
			case last == nil, errors.Is(last, engine.ErrNotLocked), errors.Is(last, engine.ErrUndecided):
				return nil // whether a leader answers is waited for
			case !errors.Is(last, engine.ErrWrongKey):
				return last
			}
		}
		return last
	})
}

// Force makes the new cluster, unless it is made already. An engine that says
// that it goes on in the background has forced it; whether it leads is waited for.
// The unlock key that was remembered may be another than the new cluster's.
func (w *World) Force(ctx context.Context, op ports.Operation) error {
	w.mu.Lock()
	delete(w.keys, op.SwarmID)
	w.mu.Unlock()
	return w.tellsNode(ctx, op, func(ctx context.Context, c *engine.Client) error {
		info, err := c.Info(ctx)
		if err != nil {
			return err
		}
		if info.Active() {
			return nil
		}
		_, err = c.Init(ctx, engine.InitRequest{ForceNewCluster: true, ListenAddr: op.ListenAddr, AdvertiseAddr: op.Address,
			DataPathAddr: op.DataPathAddr, AutoLock: op.Autolock})
		if errors.Is(err, engine.ErrUndecided) {
			return nil
		}
		return err
	})
}

// Leads asks the node's own engine who leads. seen is empty while nobody does.
func (w *World) Leads(ctx context.Context, op ports.Operation) (leads bool, seen string, err error) {
	err = w.onEngine(ctx, op.Node, func(ctx context.Context, c *engine.Client) error {
		info, err := c.Info(ctx)
		if err != nil {
			return err
		}
		nodes, err := c.Nodes(ctx)
		if err != nil {
			return err
		}
		if n := state.Leader(nodes); n != nil {
			leads = n.ID == info.NodeID
			seen = op.Routine.Mark(fmt.Sprintf("%s says that %s leads at %s", op.Node, n.Hostname, n.ManagerAddr))
		}
		return nil
	})
	return leads, seen, err
}

// Missing compares the swarm with what was prepared, where that is still known. One that
// is to be auto-locked and was made without it gets it now.
func (w *World) Missing(ctx context.Context, op ports.Operation) (missing string, compared bool, err error) {
	w.mu.Lock()
	want, known := w.prepared[op.ID]
	w.mu.Unlock()
	if !known && !op.Autolock {
		return "", false, nil
	}
	unlocked := false
	err = w.onEngineFor(ctx, op.Node, forceTimeout, func(ctx context.Context, c *engine.Client) error {
		swarm, err := c.Swarm(ctx)
		if err != nil {
			return err
		}
		unlocked = op.Autolock && !swarm.Autolock
		if !known {
			return nil
		}
		have, err := c.Inventory(ctx)
		if err != nil {
			return err
		}
		missing = lacks(have, want)
		if swarm.Epoch != op.ID && missing == "" {
			missing = fmt.Sprintf("the swarm is in epoch %q, not in %q", swarm.Epoch, op.ID)
		}
		if at := leaderAddress(swarm.Nodes); missing == "" && !sameEndpoint(at, op.Address) {
			missing = fmt.Sprintf("the manager is known at %s, not at %s", at, op.Address)
		}
		return nil
	})
	if err == nil && unlocked && missing == "" {
		on := true
		err = w.tellsNode(ctx, op, func(ctx context.Context, c *engine.Client) error {
			return c.UpdateSwarm(ctx, state.SwarmChange{Autolock: &on}, nil)
		})
	}
	return missing, known, err
}

func leaderAddress(nodes []state.SwarmNode) string {
	if n := state.Leader(nodes); n != nil {
		return n.ManagerAddr
	}
	return ""
}

func sameEndpoint(a, b string) bool {
	aHost, aPort, errA := net.SplitHostPort(a)
	bHost, bPort, errB := net.SplitHostPort(b)
	ip := net.ParseIP(aHost)
	return errA == nil && errB == nil && aPort == bPort && ip != nil && ip.Equal(net.ParseIP(bHost))
}
