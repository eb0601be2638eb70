package observation

import (
	"context"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/schema"
)

// SwitchConfigIfMoveFinished switches the workspace to the target cluster if the declared move is already finished, and
// reports whether it has switched. A derived workspace keeps its configuration, and so does the schedule on a source
// node.
func (o *Observer) SwitchConfigIfMoveFinished(ctx context.Context, st *state.State) bool {
	ws := o.ws
	successors := ws.Config().Successors()
	if len(successors) == 0 || ws.HasInjectedConfig() || successors[ws.ScheduleNodeName] != "" {
		return false
	}
	swarm := st.Swarm
	if swarm == nil {
		swarm = o.ObserveMoveTargetNodes(ctx).Swarm
	}
	if swarm == nil || !swarm.Move.IsDecided() || !isDeclaredMove(swarm.Move, ws.Config(), st) {
		return false
	}
	ws.UseConfigAfterMove()
	ws.Noticef("The applications have moved to %s. The node block of %s is ignored while replaces names it, "+
		"and so is the takes attribute. Remove that node block.\n", words.Some(swarm.Move.Targets()),
		words.Some(swarm.Move.Origins()))
	return true
}

// isDeclaredMove reports whether a record describes the declared move, and not an earlier one with the same names.
func isDeclaredMove(m *state.Move, cfg *schema.Config, st *state.State) bool {
	if len(m.Applications) > 0 || !maps.Equal(m.Successors(), cfg.Successors()) {
		return false
	}
	return !slices.ContainsFunc(m.Nodes, func(n state.MovedNode) bool {
		h := st.Host(n.Name)
		return h != nil && h.NodeID() != "" && !h.IsNode(n.ID)
	})
}

// ObserveMoveTargetNodes observes only the target nodes of the declared move. The result is empty if there are none, or if ctx
// is cancelled.
func (o *Observer) ObserveMoveTargetNodes(ctx context.Context) *state.State {
	cfg := o.ws.ConfigAsLoaded()
	if len(cfg.Incoming) == 0 {
		return &state.State{}
	}
	incoming := &schema.Config{Cluster: cfg.Cluster, Nodes: cfg.Incoming}
	// The only possible error is the context's.
	st, _ := observe.Read(ctx, incoming, o.ws.HostConnections(), observe.Options{Now: o.ws.Now, Storage: true})
	if st == nil {
		return &state.State{}
	}
	return st
}

// MoveRecordConfig returns the configuration in which the swarm that stores the declared move's record can be observed.
func MoveRecordConfig(declared *schema.Config) *schema.Config {
	if declared.MovesWholeSwarm() {
		return declared
	}
	return declared.DuringMove()
}
