package operation

import (
	"context"
	"io"
	"maps"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/planfile"
	"github.com/requeen/requeen/schema"
)

// Side returns a session that sees the nodes of one view of a move, and shares the connections.
func (s *Session) Side(cfg *schema.Config) *Session {
	return &Session{Options: s.Options, cfg: cfg, pool: s.pool, journal: s.journal, upkeep: s.upkeep, isSide: true, parent: s}
}

// Declared returns the configuration as it was loaded, also where the session has followed a move.
func (s *Session) Declared() *schema.Config {
	if s.beforeMove != nil {
		return s.beforeMove
	}
	return s.cfg
}

// FollowMove reports whether the declared move has been made, and lets the session work on the new side then. The
// schedule of an old node never follows.
func (s *Session) FollowMove(ctx context.Context, st *state.State) bool {
	successors := s.cfg.Successors()
	if len(successors) == 0 || s.isSide || successors[s.scheduledOn] != "" {
		return false
	}
	swarm := st.Swarm
	if swarm == nil {
		swarm = s.ObserveArriving(ctx).Swarm
	}
	if swarm == nil || !swarm.Move.IsDecided() || !isDeclaredMove(swarm.Move, s.cfg, st) {
		return false
	}
	s.beforeMove, s.cfg = s.cfg, s.cfg.AfterMove()
	for i := range s.cfg.Nodes { // the next move waits until the configuration shows that this one is over
		s.cfg.Nodes[i].Takes = nil
	}
	s.Noticef("The applications have moved to %s. The block of %s is ignored while replaces names it, and so is takes. Remove that block.\n",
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

// ObserveArriving observes the incoming nodes alone.
func (s *Session) ObserveArriving(ctx context.Context) *state.State {
	cfg := s.Declared()
	if len(cfg.Incoming) == 0 {
		return &state.State{}
	}
	st, _ := observe.Read(ctx, &schema.Config{Cluster: cfg.Cluster, Nodes: cfg.Incoming}, s.pool, observe.Options{Now: s.Now, Storage: true}) // its only error is the context's
	if st == nil {
		return &state.State{}
	}
	return st
}

// Isolated returns a silent session that reaches only the hosts of pool, and sees only one backup. It asks no registry for the images.
func (s *Session) Isolated(cfg *schema.Config, pool host.Machines, b *state.Backup, images []string) *Session {
	side := s.Side(cfg)
	side.pool, side.drilled, side.registries = pool, b, map[string]state.RegistryAnswer{}
	side.NoLock, side.JSON, side.Out = false, false, io.Discard
	for _, image := range images {
		side.registries[image] = state.RegistryAnswer{Has: state.Absent}
	}
	return side
}

// RunIsolated runs a plan of an isolated session, without locks and hooks.
func (s *Session) RunIsolated(ctx context.Context, p *plan.Plan, journal string, sink apply.Sink, drill ports.Drill) error {
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	request, ports := s.request(ApplyOptions{Digest: digest}, p, digest, raw, true, nil), s.ports(p)
	request.JournalRoot, request.NoLock, ports.Locker, ports.Sink = journal, true, nil, sink
	request.Drill, request.RecordOwed = drill, nil
	_, err = apply.Start(ctx, ports, request)
	return err
}

// RunStage starts or continues a plan that the approval of a move covers. stop is for the last backup.
func (s *Session) RunStage(ctx context.Context, run InterruptedRun, interrupt <-chan struct{}, stop func(context.Context) error) (result apply.Result, err error) {
	request := s.request(ApplyOptions{}, run.Plan, run.Digest, run.PlanBytes, true, interrupt)
	request.StopForMove = stop
	err = s.InTurn(ctx, func() (err error) {
		result, err = apply.Start(ctx, s.ports(run.Plan), request)
		s.noteRun(run.Plan, result)
		return err
	})
	return result, err
}
