// Package recovery does the steps that bring a swarm back: it holds, fences, prepares, forces and joins.
package recovery

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/backup"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/locks"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// Effects does the steps of recoveries.
type Effects struct {
	Reach    *reach.Reach
	Keys     *keyring.Ring
	Contents *contents.Reader
	Locks    *locks.Locker
	Backups  *backup.Effects

	// prepared is the inventory of each prepared directory, by the recovery's ID.
	prepared parallel.SyncMap[string, state.Inventory]
	// survivors are the copies of held hosts, by the recovery's ID and the node.
	survivors parallel.SyncMap[string, survivor]
}

// ReadyRecovery finds the unlock key where one will be needed, and tries the place
// of a new one. A swarm that answers is asked for its own key: that of the backup
// which replaces it may be another.
func (room *Effects) ReadyRecovery(ctx context.Context, op ports.Operation) error {
	if err := room.ReadyForKey(op.KeyTo); err != nil {
		return err
	}
	if op.Saves {
		if err := repository.CanSign(room.Reach.Repositories[op.Repository]); err != nil {
			return err
		}
	}
	if op.ReplacesLocked {
		return room.Keys.RememberReplaced(ctx, op)
	}
	if !op.Autolock || op.Backup != "" {
		return nil // a backup is opened before any host is touched
	}
	if _, ok := room.Reach.ConfiguredUnlockKey(); !ok {
		return keyring.NoUnlockKey(op.Node, nil)
	}
	return nil
}

// Hold stops the engine and keeps it from starting. What it holds is read afterwards,
// so that a key which opens it has to be at hand before.
func (room *Effects) Hold(ctx context.Context, op ports.Operation) error {
	return room.Reach.OnHost(op.Node, func(h host.Machine) error {
		if err := room.Keys.KeyBeforeStop(ctx, h, op); err != nil && (op.Backup == "" || op.ReplacesLocked) {
			return err
		}
		return h.Hold(ctx, reach.Surgery(op))
	})
}

// Fence holds the host and sets its raft state aside.
func (room *Effects) Fence(ctx context.Context, op ports.Operation) (aside string, err error) {
	err = room.Reach.OnHost(op.Node, func(h host.Machine) (err error) {
		// Without a key it is fenced all the same: it must not run beside the new cluster.
		_ = room.Keys.KeyBeforeStop(ctx, h, op)
		aside, err = h.Fence(ctx, reach.Surgery(op))
		return err
	})
	return aside, err
}

// Swap puts the prepared directory in place.
func (room *Effects) Swap(ctx context.Context, op ports.Operation) (aside string, err error) {
	err = room.Reach.OnHost(op.Node, func(h host.Machine) (err error) {
		aside, err = h.Swap(ctx, reach.Surgery(op))
		return err
	})
	return aside, err
}

// Lift lets the engine start, and starts it.
func (room *Effects) Lift(ctx context.Context, op ports.Operation) error {
	return room.Reach.OnHost(op.Node, func(h host.Machine) error { return h.Lift(ctx, reach.Surgery(op)) })
}

// sideBySide runs f for every operation at once.
func sideBySide(ops []ports.Operation, f func(ports.Operation) error) error {
	return errors.Join(parallel.Map(ops, parallel.Unlimited, func(op ports.Operation) error {
		if err := f(op); err != nil {
			return reach.PrefixErrorWithNode(op.Node, err)
		}
		return nil
	})...)
}

// held tells whether the operation's own recovery holds the host's engine.
func held(op ports.Operation) bool {
	return slices.ContainsFunc(op.Host.Recoveries, func(r state.HostRecovery) bool { return r.ID == op.ID && r.Held })
}

// StartEngines starts stopped engines, and restarts those that run and forgot
// their swarm or gave it up: docker-state.json tells them of it when they start.
func (room *Effects) StartEngines(ctx context.Context, ops []ports.Operation) error {
	return sideBySide(ops, func(op ports.Operation) error {
		return room.Reach.OnHost(op.Node, func(h host.Machine) error {
			if held(op) {
				return h.Lift(ctx, reach.Surgery(op)) // a restart that was cut
			}
			if e := op.Host.Engine; op.SetAside == "" && (e.Swarmless() || e.Failed()) {
				if err := h.Hold(ctx, reach.Surgery(op)); err != nil {
					return err
				}
				return h.Lift(ctx, reach.Surgery(op))
			}
			return h.StartEngine(ctx, host.EngineStart{MachineID: op.Host.MachineID, Service: op.Host.Service.Unit, Socket: op.Host.Service.Socket,
				Cluster: op.Cluster, Token: op.Token, CertificateSHA256: op.Host.SwarmDir.CertificateSHA256, SwarmDir: op.Host.SwarmDir.Path, SetAside: op.SetAside})
		})
	})
}

// UnlockEngines gives every manager the key at once.
func (room *Effects) UnlockEngines(ctx context.Context, ops []ports.Operation) error {
	keys, asked := room.Keys.KeyCandidates(ctx, ops[0].Node, ops[0].SwarmID)
	if len(keys) == 0 {
		return keyring.NoUnlockKey(ops[0].Node, asked)
	}
	return sideBySide(ops, func(op ports.Operation) error {
		var last error
		for _, key := range keys {
			last = room.Reach.ChangeOnNode(ctx, op, func(ctx context.Context, c *engine.Client) error { return c.Unlock(ctx, key) })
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
func (room *Effects) Force(ctx context.Context, op ports.Operation) error {
	room.Keys.ForgetKey(op.SwarmID)
	return room.Reach.ChangeOnNode(ctx, op, func(ctx context.Context, c *engine.Client) error {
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
func (room *Effects) Leads(ctx context.Context, op ports.Operation) (leads bool, seen string, err error) {
	err = room.Reach.OnEngine(ctx, op.Node, func(ctx context.Context, c *engine.Client) error {
		info, nodes, err := room.infoAndNodes(ctx, op.Node, c)
		if err != nil {
			return err
		}
		if n := state.Leader(nodes); n != nil {
			leads = n.ID == info.NodeID
			seen = op.Routine.Mark(fmt.Sprintf("%s reports %s as the leader, at %s", op.Node, n.Hostname, n.ManagerAddr))
		}
		return nil
	})
	return leads, seen, err
}

// infoAndNodes asks a node's engine about itself, and a manager for the swarm's nodes, in one round trip.
func (room *Effects) infoAndNodes(
	ctx context.Context, node string, manager *engine.Client,
) (info state.Engine, nodes []state.SwarmNode, _ error) {
	err := keepalive.Pipeline(ctx, func(ctx context.Context) (err error) {
		if node == manager.Node {
			info, err = manager.Info(ctx)
		} else {
			info, err = reach.QueryEngine(ctx, room.Reach, node, reach.EngineCallTimeout, (*engine.Client).Info)
		}
		return err
	}, func(ctx context.Context) (err error) {
		nodes, err = manager.Nodes(ctx)
		return err
	})
	return info, nodes, err
}

// Missing compares the swarm with what was prepared, where that is still known. One that
// is to be auto-locked and was made without it gets it now.
func (room *Effects) Missing(ctx context.Context, op ports.Operation) (missing string, compared bool, err error) {
	want, known := room.prepared.Load(op.ID)
	if !known && !op.Autolock {
		return "", false, nil
	}
	unlocked := false
	err = room.Reach.OnEngineFor(ctx, op.Node, reach.SlowEngineCallTimeout, func(ctx context.Context, c *engine.Client) error {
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
		missing = contents.DescribeMissingObjects(have, want)
		if swarm.Epoch != op.ID && missing == "" {
			missing = fmt.Sprintf("the swarm is in epoch %q, not in %q", swarm.Epoch, op.ID)
		}
		if at := reach.LeaderAddress(swarm.Nodes); missing == "" && !sameEndpoint(at, op.Address) {
			missing = fmt.Sprintf("the manager's address is %s, not %s", at, op.Address)
		}
		return nil
	})
	if err == nil && unlocked && missing == "" {
		on := true
		err = room.Reach.ChangeOnNode(ctx, op, func(ctx context.Context, c *engine.Client) error {
			return c.UpdateSwarm(ctx, state.SwarmChange{Autolock: &on}, nil)
		})
	}
	return missing, known, err
}

func sameEndpoint(a, b string) bool {
	aHost, aPort, errA := net.SplitHostPort(a)
	bHost, bPort, errB := net.SplitHostPort(b)
	ip := net.ParseIP(aHost)
	return errA == nil && errB == nil && aPort == bPort && ip != nil && ip.Equal(net.ParseIP(bHost))
}

// hearTimeout is how long a node may take to tell whom it hears: a connection that
// nobody answers takes five seconds. A swarm is down meanwhile, so that one slow worker
// of hundreds must not hold its recovery up.
const hearTimeout = 8 * time.Second

// Answering connects from every node's host to the managers' port of every manager that
// is only said to be dead.
func (room *Effects) Answering(ctx context.Context, ops []ports.Operation) []ports.Hearing {
	return hear(ctx, ops, hearTimeout, func(ctx context.Context, op ports.Operation) ([]string, error) {
		h, err := room.Reach.Host(op.Node)
		if err != nil {
			return nil, err
		}
		answers, err := h.DialTCPAll(ctx, op.Unfenced)
		open := lists.Filter(op.Unfenced, func(addr string) bool { return answers[addr] == ssh.TCPOpen })
		return open, err
	})
}

// hear asks all at once. It waits for the first whatever that takes, and for the others
// until limit has passed.
func hear(ctx context.Context, ops []ports.Operation, limit time.Duration, ask func(context.Context, ports.Operation) ([]string, error)) []ports.Hearing {
	others, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it did not answer within %s", limit))
	defer cancel()
	told := make([]chan ports.Hearing, len(ops))
	for i, op := range ops {
		own := others
		if i == 0 {
			own = ctx
		}
		told[i] = make(chan ports.Hearing, 1)
		go func() {
			answers, err := ask(own, op)
			told[i] <- ports.Hearing{Node: op.Node, Answers: answers, Err: err}
		}()
	}
	list := make([]ports.Hearing, len(ops))
	for i, op := range ops {
		own := others
		if i == 0 {
			own = ctx
		}
		select {
		case list[i] = <-told[i]:
		case <-own.Done():
			select {
			case list[i] = <-told[i]: // it told in time, while another was waited for
			default:
				list[i] = ports.Hearing{Node: op.Node, Err: context.Cause(own)}
			}
		}
	}
	return list
}

// Retain creates a container that mounts another's volumes, named after the
// recovery and that container, so that it is created once.
func (room *Effects) Retain(ctx context.Context, op ports.Operation, container string, volumes []string) (held string, err error) {
	name := fmt.Sprintf("requeen-%s-%.12s", op.ID, container)
	s := reach.Surgery(op)
	guard := host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.MachineID, CertificateSHA256: s.CertificateSHA256, SwarmDir: s.SwarmDir}
	err = room.Reach.GuardedEngine(ctx, op.Node, guard, func(ctx context.Context, c *engine.Client) error {
		done, err := c.Retain(ctx, name, op.ID, container, volumes)
		if done {
			held = name
		}
		return err
	})
	return held, err
}

// GiveUp undoes on the host what a recovery that has replaced nothing has done there.
func (room *Effects) GiveUp(ctx context.Context, op ports.Operation) error {
	s := reach.Surgery(op)
	if err := room.Reach.OnHost(op.Node, func(h host.Machine) error { return h.GiveUp(ctx, s) }); err != nil {
		return err
	}
	// An engine that does not tell its containers keeps them, and their volumes with
	// them: status lists them, and host cleanup removes them.
	_ = room.Reach.GuardedEngine(ctx, op.Node, host.Guard{Cluster: s.Cluster, Token: s.Token, MachineID: s.MachineID},
		func(ctx context.Context, c *engine.Client) error { return c.RemoveHolders(ctx, op.ID) })
	return nil
}

// Holder is a container that a recovery left on a host to hold volumes.
type Holder struct {
	Cluster string // the cluster block's label
	Token   uint64 // the number of the lock that is held
	Node    string // the node's name in the configuration
	// Host is the node's host as it was last seen; its machine is checked again
	// before the engine is told.
	Host state.Host
	state.VolumeHolder
}

// ReleaseVolumes removes the container and leaves its volumes. Where another
// container mounts one of them, with which the volume could go, or somebody started
// the holder, nothing is removed and kept says why; one that is gone is no error.
func (room *Effects) ReleaseVolumes(ctx context.Context, l Holder) (kept string, err error) {
	guard := host.Guard{Cluster: l.Cluster, Token: l.Token, MachineID: l.Host.MachineID, Recovery: l.Recovery}
	err = room.Reach.GuardedEngine(ctx, l.Node, guard, func(ctx context.Context, c *engine.Client) (err error) {
		kept, err = c.ReleaseVolumes(ctx, l.ID)
		return err
	})
	return kept, err
}
