package observation

import (
	"cmp"
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
)

// Knowledge holds the newest observations of a command. A stage takes it from the stage before, and returns an updated
// copy, so that nothing is observed twice without need. The zero value means that nothing was observed yet.
type Knowledge struct {
	// Latest is the newest observation, or nil.
	Latest *state.State

	inventory     *state.State
	inventoryView *workspace.DecryptedBackupCache // the view in which inventory was observed
}

// WithInventory returns Knowledge whose newest observation includes the hosts' volumes and directories.
func WithInventory(ws *workspace.Workspace, st *state.State) Knowledge {
	return Knowledge{Latest: st, inventory: st, inventoryView: ws.DecryptedBackupCache()}
}

// ObservationWithHostData returns the newest observation that includes the hosts' volumes and directories. It returns
// nil if there is none, or if it is out of date: after WithoutInventory, or a change of -as-of.
func (k Knowledge) ObservationWithHostData() *state.State {
	if k.inventory == nil || k.inventoryView.HasAsOfChanged() {
		return nil
	}
	return k.inventory
}

// WithoutInventory returns a copy without the inventory, for a caller that has changed what the inventory shows.
func (k Knowledge) WithoutInventory() Knowledge { return Knowledge{Latest: k.Latest} }

// InventoryOrLatestObservation returns the inventory if there is one, and otherwise the newest observation or nil.
func (k Knowledge) InventoryOrLatestObservation() *state.State {
	return cmp.Or(k.ObservationWithHostData(), k.Latest)
}

// Swarm returns the swarm in the newest observation. It returns nil if no manager answered, or nothing was observed.
func (k Knowledge) Swarm() *state.Swarm {
	if k.Latest == nil {
		return nil
	}
	return k.Latest.Swarm
}

// MoveRecord returns the record of a move in the newest observation, or nil.
func (k Knowledge) MoveRecord() *state.Move {
	if k.Swarm() == nil {
		return nil
	}
	return k.Swarm().Move
}

// Tracker collects the Knowledge of one stage that observes repeatedly. It is also the observer of package apply.
type Tracker struct {
	Knowledge
	observer *Observer
}

var _ ports.Observer = (*Tracker)(nil)

// Track returns a Tracker that starts with what is already known.
func (o *Observer) Track(known Knowledge) *Tracker { return &Tracker{Knowledge: known, observer: o} }

// ObserveWith calls Observer.Observe, and adds the result to the tracker's Knowledge.
func (t *Tracker) ObserveWith(ctx context.Context, options observe.Options) (*state.State, error) {
	st, err := t.observer.Observe(ctx, options)
	switch {
	case st == nil:
	case options.Storage:
		t.Knowledge = WithInventory(t.observer.ws, st)
	default:
		t.Latest = st
	}
	return st, err
}

// Observe reads the hosts, the swarm and the repositories.
func (t *Tracker) Observe(ctx context.Context) (*state.State, error) {
	return t.ObserveWith(ctx, observe.Options{})
}

// ObserveEngines is like Observe, but reuses the hosts' recent probes.
func (t *Tracker) ObserveEngines(ctx context.Context) (*state.State, error) {
	return t.Observe(host.WithCachedProbes(ctx))
}

// ObserveStorage is like Observe, but also reads the hosts' volumes, images and directories.
func (t *Tracker) ObserveStorage(ctx context.Context) (*state.State, error) {
	return t.ObserveWith(ctx, observe.Options{Storage: true})
}

// DiscardInventory marks the tracker's inventory as out of date.
func (t *Tracker) DiscardInventory() { t.Knowledge = t.WithoutInventory() }

// PendingChecks returns the checks that a swarm's state record lists as pending. Without a record there are none.
func PendingChecks(swarm *state.Swarm) state.Owed {
	if swarm.Owed == nil {
		return state.Owed{}
	}
	return *swarm.Owed
}

// WithPendingChecks returns a copy of an observation whose swarm lists other pending checks.
func WithPendingChecks(st *state.State, pending state.Owed) *state.State {
	if st.Swarm == nil {
		return st
	}
	next, swarm := *st, *st.Swarm
	swarm.Owed = &pending
	next.Swarm = &swarm
	return &next
}

// WithFormerCopiesAbandoned returns a copy of an observation in which the former copies of some data are given up. st may be nil.
func WithFormerCopiesAbandoned(st *state.State, dataIDs []string) *state.State {
	if len(dataIDs) == 0 || st == nil || st.Swarm == nil {
		return st
	}
	return WithPendingChecks(st, health.MergePendingChecks(st.Swarm.Owed, state.Owed{GivenUp: dataIDs}))
}
