// Package shape does the steps that change nodes and the swarm's settings, and those of a cut-over.
package shape

import (
	"context"
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/locks"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/recovery"
	"github.com/requeen/requeen/internal/world/effects/scaling"
	"github.com/requeen/requeen/internal/world/engine"
)

// Effects does the steps of the cluster's shape.
type Effects struct {
	Reach      *reach.Reach
	Keys       *keyring.Ring
	Locks      *locks.Locker
	Scaling    *scaling.Scaler
	Recoveries *recovery.Effects
}

// account is what the engine of the change's own host says of itself.
func (room *Effects) account(ctx context.Context, s ports.Shape) (info state.Engine, err error) {
	return reach.QueryEngine(ctx, room.Reach, s.Node, reach.EngineCallTimeout, (*engine.Client).Info)
}

// entry finds a node in the swarm's list, nil where it has none of this ID.
func (room *Effects) entry(ctx context.Context, s ports.Shape, id string) (found *state.SwarmNode, err error) {
	err = room.Reach.Ask(ctx, s, func(ctx context.Context, c *engine.Client) error {
		nodes, err := c.Nodes(ctx)
		for i := range nodes {
			if nodes[i].ID == id {
				found = &nodes[i]
			}
		}
		return err
	})
	return found, err
}

// called is the node for people.
func called(s ports.Shape) string {
	if s.Node != "" {
		return s.Node
	}
	return "node " + s.Entry
}

// ReadyShape tries whether the unlock key can be delivered.
func (room *Effects) ReadyShape(_ context.Context, s ports.Shape) error {
	return room.Recoveries.ReadyForKey(s.KeyTo)
}

// delivers tells whether the change makes an unlock key that has a place to go to.
func delivers(s ports.Shape) bool {
	return s.Settings.Autolock != nil && *s.Settings.Autolock && s.KeyTo != ports.KeyTo{}
}

// keyLabel tells how far the unlock key has come that the change makes, nil where it makes none.
func keyLabel(s ports.Shape, how string) map[string]string {
	if !delivers(s) {
		return nil
	}
	return map[string]string{state.UnlockKeyLabel: s.ID + how}
}

// ChangeSwarm updates the swarm's spec. What was remembered of its unlock key is
// forgotten.
func (room *Effects) ChangeSwarm(ctx context.Context, s ports.Shape) error {
	defer room.Keys.ForgetKeys()
	return room.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error {
		if has, err := c.SwarmHas(ctx, s.Settings, keyLabel(s, state.KeyDelivered)); has || err != nil {
			return err
		}
		return c.UpdateSwarm(ctx, s.Settings, keyLabel(s, state.KeyRotated))
	})
}

// SwarmHas tells whether nothing is left to change, and to deliver.
func (room *Effects) SwarmHas(ctx context.Context, s ports.Shape) (has bool, err error) {
	err = room.Reach.Ask(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		has, err = c.SwarmHas(ctx, s.Settings, keyLabel(s, state.KeyDelivered))
		return err
	})
	return has, err
}

// DeliverKey brings the key to its place as a recovery does.
func (room *Effects) DeliverKey(ctx context.Context, s ports.Shape) (seen string, err error) {
	err = reach.EachManager(ctx, s, func(m ports.Manager) (err error) {
		seen, err = room.Recoveries.DeliverUnlockKey(ctx, ports.Operation{ID: s.ID, Cluster: s.Cluster, Token: s.Token, Node: m.Name, Source: m.Name, SourceMachineID: m.MachineID, KeyTo: s.KeyTo})
		return err
	})
	return seen, err
}

// Sealed reads the node keys of the hosts that are managers by their own account.
func (room *Effects) Sealed(ctx context.Context, s ports.Shape, hosts []state.Host) (all bool, seen string, err error) {
	var key []byte
	err = reach.EachManager(ctx, s, func(m ports.Manager) (err error) {
		key, err = room.Recoveries.LiveKey(ctx, m.Name)
		return err
	})
	if err != nil {
		return false, "", err
	}
	managers := lists.Filter(hosts, func(h state.Host) bool { return h.Engine.ControlAvailable })
	unsealed, sealed, err := room.Recoveries.CountSealed(ctx, lists.Map(managers, func(h state.Host) ports.Operation { return ports.Operation{Node: h.Name, Host: h} }), key)
	switch {
	case err != nil:
		return false, "", err
	case unsealed != "":
		return false, unsealed + "'s node key is not encrypted with the unlock key yet", nil
	}
	return true, s.Routine.Mark("the swarm is as declared") + fmt.Sprintf("; node keys encrypted with its unlock key: "+
		"%d", sealed), nil
}

// ForceService updates a service with force, once for a mark.
func (room *Effects) ForceService(ctx context.Context, s ports.Shape) error {
	return reach.NoService(s, room.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error { return c.ForceService(ctx, s.Service, s.Mark) }))
}

// Converged goes by the swarm's own word for the update; where it has none, nothing
// had to be updated, or it has not begun: then the tasks of the newest spec count.
func (room *Effects) Converged(ctx context.Context, s ports.Shape) (bool, string, error) {
	var service engine.Service
	err := room.Reach.Ask(ctx, s, func(ctx context.Context, c *engine.Client) (err error) {
		service, err = c.Service(ctx, s.Service)
		return err
	})
	if err != nil {
		return false, "", reach.NoService(s, err)
	}
	return converged(service, s.Mark)
}

func converged(service engine.Service, mark string) (bool, string, error) {
	running := fmt.Sprintf("%s runs %d of %d tasks, %d of them restarted", service.Name, service.Running,
		service.Replicas, service.Current)
	if service.Mark != mark {
		return false, service.Name + " has not been force-updated yet", nil
	}
	switch service.Update {
	case "completed":
		return true, running, nil
	case "":
		return service.Current >= service.Replicas, running, nil
	case "updating", "rollback_started":
		return false, running, nil
	}
	return false, "", &ports.UpdateStoppedError{Service: service.Name, State: service.Update, Text: service.Message}
}
