// Package move takes applications from an old side to a new one. The two sides never run together, and whoever
// continues or gives up an interrupted cut-over ends with one of them running.
//
//  1. Each apply copies the newest backup ahead to the new nodes (ahead.go).
//  2. cutover.go is the order of a cut-over and of its return. It knows the sides only as an interface.
//  3. forward.go catches up, stops the old side, makes the last backup, restores it and starts the new side.
//     aside.go then renames the old copies that the plan names.
//  4. back.go returns after a failure, or for abandon. end.go makes the first backup, and says what is left to do.
//
// Each part is an ordinary plan (stage.go, plan/internal/shape/move_stages.go).
package move

import (
	"context"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/shape"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// mover does one command's work on a move, and collects its result.
type mover struct {
	*workspace.Workspace // the command's own
	runner               *workflow.Runner

	mu       sync.Mutex // guards the tasks in progress, which several nodes may add at once
	progress execution.Progress
}

func newMover(runner *workflow.Runner, progress execution.Progress) *mover {
	return &mover{Workspace: runner.Workspace, runner: runner, progress: progress}
}

// RunCutOver runs the approved plan of a cut-over, and returns the command's progress after it.
func RunCutOver(
	ctx context.Context, runner *workflow.Runner, progress execution.Progress, job execution.Job,
) (execution.Progress, error) {
	s := newMover(runner, progress)
	err := s.runCutOver(ctx, job)
	return s.progress, err
}

// CopyAhead copies the newest backup to the target nodes, after the steps of a plan that announces that. It returns the
// command's progress.
func CopyAhead(
	ctx context.Context, runner *workflow.Runner, progress execution.Progress, p *plan.Plan,
) (execution.Progress, error) {
	s := newMover(runner, progress)
	err := s.copyAhead(ctx, p)
	return s.progress, err
}

// Abandon gives up the cut-over, and reports whether there was one. Without isForced it only gives up a cut-over that has
// not ended, and whose new nodes answer.
func Abandon(ctx context.Context, runner *workflow.Runner, isForced bool) (bool, execution.Progress, error) {
	s := newMover(runner, execution.Progress{})
	isMove, err := s.abandon(ctx, isForced)
	return isMove, s.progress, err
}

// addTasks adds the tasks among some hazards to the command's last lines.
func (s *mover) addTasks(hazards ...plan.Hazard) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.progress = s.progress.WithTasks(execution.TasksIn(s.Workspace, hazards...)...)
}

// swarmIn returns the effects on a move's swarm, as a view reaches it.
func (s *mover) swarmIn(v *clusterView, swarmID string) shape.Side {
	options := v.Effects()
	options.OnHostname = func(kept engine.KeptHostname) { s.addTasks(execution.HostnameTask(kept)) }
	return effects.New(options).Shapes.Side(swarmID)
}

// clusterView is a workspace for one configuration of a move: the source cluster, the target cluster, or the nodes of both.
type clusterView struct {
	*workspace.Workspace
	runner *workflow.Runner
	// progress is that of this workspace alone.
	progress execution.Progress
}

// openView opens a workspace for a configuration. It borrows the command's connections.
func (s *mover) openView(cfg *schema.Config) *clusterView {
	ws := s.WithConfig(cfg)
	return &clusterView{Workspace: ws, runner: workflow.NewRunner(ws)}
}

// openRecordView opens a workspace for the swarm that stores the record of the declared move.
func (s *mover) openRecordView() *clusterView {
	return s.openView(observation.MoveRecordConfig(s.Declared()))
}

// in runs a sequence of stages in a view, with the command's approvals. It adds the resulting runs to the command's
// progress, so that the command's check covers them.
func (s *mover) in(v *clusterView, stages func(execution.Progress) (execution.Progress, error)) (err error) {
	earlierRuns := len(v.progress.Runs)
	v.progress.Approvals = s.progress.Approvals
	v.progress, err = stages(v.progress)
	s.progress.Approvals = v.progress.Approvals
	for _, run := range v.progress.Runs[earlierRuns:] {
		s.progress = s.progress.WithMoveRun(run)
	}
	return err
}

// planIn makes a plan in a view, without notices.
func (s *mover) planIn(ctx context.Context, v *clusterView, request planning.Request) (p *plan.Plan, err error) {
	request.IsQuiet = true
	err = s.in(v, func(progress execution.Progress) (_ execution.Progress, err error) {
		p, progress, err = v.runner.Plan(ctx, progress, request)
		return progress, err
	})
	return p, err
}

// recordHomesIn observes the hosts' data in a view, records their homes, and returns the observed cluster.
func (s *mover) recordHomesIn(ctx context.Context, v *clusterView) (*cluster.Cluster, error) {
	st, err := v.observeWith(ctx, observe.Options{Storage: true})
	if err != nil {
		return nil, err
	}
	c := cluster.Join(v.Config(), st)
	return c, v.runner.Recorder(s.progress.Approvals).RecordHomes(ctx, c)
}

func (v *clusterView) observe(ctx context.Context) (*state.State, error) {
	return v.observeWith(ctx, observe.Options{})
}

func (v *clusterView) observeWith(ctx context.Context, options observe.Options) (_ *state.State, err error) {
	v.progress, err = v.runner.Observe(ctx, v.progress, options)
	return v.latest(), err
}

// latest returns the view's newest observation, or nil.
func (v *clusterView) latest() *state.State { return v.progress.Known.Latest }

// moveRecord returns the move's record in the view's newest observation, or nil.
func (v *clusterView) moveRecord() *state.Move { return v.progress.Known.MoveRecord() }

// hostsNamed returns the observed hosts that have one of some names.
func hostsNamed(st *state.State, names []string) []state.Host {
	return lists.Filter(st.Hosts, func(h state.Host) bool { return slices.Contains(names, h.Name) })
}
