package operation

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// side returns a session that sees the nodes of one view of a move, and shares the connections.
func (s *Session) side(cfg *schema.Config) *Session {
	return &Session{Options: s.Options, cfg: cfg, pool: s.pool, journal: s.journal, isSide: true, parent: s}
}

// declared returns the configuration as it was loaded, also where the session has followed a move.
func (s *Session) declared() *schema.Config {
	if s.beforeMove != nil {
		return s.beforeMove
	}
	return s.cfg
}

// followMove reports whether the declared move has been made, and lets the session work on the new side then. The
// schedule of an old node never follows.
func (s *Session) followMove(ctx context.Context, st *state.State) bool {
	successors := s.cfg.Successors()
	if len(successors) == 0 || s.isSide || successors[s.scheduledOn] != "" {
		return false
	}
	swarm := st.Swarm
	if swarm == nil {
		swarm = s.observeArriving(ctx).Swarm
	}
	if swarm == nil || !swarm.Move.IsDecided() || !isDeclaredMove(swarm.Move, s.cfg, st) {
		return false
	}
	s.beforeMove, s.cfg = s.cfg, s.cfg.AfterMove()
	for i := range s.cfg.Nodes { // the next move waits until the configuration shows that this one is over
		s.cfg.Nodes[i].Takes = nil
	}
	_, _ = fmt.Fprintf(s.Err, "The applications have moved to %s. The block of %s is ignored while replaces names it, and so is takes. Remove that block.\n",
		words.Some(swarm.Move.Targets()), words.Some(swarm.Move.Origins()))
	return true
}

// isDeclaredMove reports whether a record is of the declared move, and not of an earlier one with the same names.
func isDeclaredMove(m *state.Move, cfg *schema.Config, st *state.State) bool {
	isAnother := func(n state.MovedNode) bool {
		h := st.Host(n.Name)
		return h != nil && h.NodeID() != "" && !h.IsNode(n.ID)
	}
	return len(m.Applications) == 0 && maps.Equal(m.Successors(), cfg.Successors()) && !slices.ContainsFunc(m.Nodes, isAnother)
}

// observeArriving observes the incoming nodes alone.
func (s *Session) observeArriving(ctx context.Context) *state.State {
	cfg := s.declared()
	if len(cfg.Incoming) == 0 {
		return &state.State{}
	}
	st, _ := observe.Read(ctx, &schema.Config{Cluster: cfg.Cluster, Nodes: cfg.Incoming}, s.pool, observe.Options{Now: s.Now}) // its only error is the context's
	if st == nil {
		return &state.State{}
	}
	return st
}

// recordSide returns a session for the swarm that keeps the record of the declared move.
func (s *Session) recordSide() *Session {
	if cfg := s.declared(); !cfg.MovesWholeSwarm() {
		return s.side(cfg.DuringMove())
	}
	return s.side(s.declared())
}

// moveRecord returns the record in the swarm that was observed last, or nil.
func (s *Session) moveRecord() *state.Move {
	if s.seen == nil || s.seen.Swarm == nil {
		return nil
	}
	return s.seen.Swarm.Move
}
