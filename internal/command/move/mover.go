// Package move moves applications from old nodes to new ones. They never run on both at the same time, and continuing
// or abandoning an interrupted cut-over leaves them running on one or the other.
//
//  1. Each apply copies the newest backup to the new nodes ahead of the cut-over (copy_ahead.go).
//  2. cutover.go defines the order of a cut-over and of its return, in terms of the interface CutOverSteps.
//  3. forward.go catches up, stops the applications, makes the last backup, restores it and starts the applications on
//     the new nodes. set_aside.go then renames the old copies of the data that the plan lists.
//  4. back.go returns to the old nodes after a failure, or for abandon. finish.go makes the first backup on the new
//     nodes, and lists the user's remaining tasks.
//
// Each stage is an ordinary plan (stage.go, plan/internal/shape/move_stages.go).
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
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// mover runs one command's part of a move, and collects the results in its progress.
type mover struct {
	*workspace.Workspace // the command's own workspace
	runner               *workflow.Runner

	tasksMu sync.Mutex // guards the list of tasks in progress, to which several nodes may add at once
	//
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

// PrecopyBackupToNewNodes copies the newest backup to the new nodes of a move. It is called after the steps of the plan p, which
// announced the copy, and returns the command's updated progress.
func PrecopyBackupToNewNodes(
	ctx context.Context, runner *workflow.Runner, progress execution.Progress, p *document.Plan,
) (execution.Progress, error) {
	s := newMover(runner, progress)
	err := s.precopyBackupToNewNodes(ctx, p)
	return s.progress, err
}

// Abandon returns the applications of a cut-over to the old nodes, and reports whether there was a cut-over. Without
// isForced, it abandons only an unfinished cut-over whose new nodes answer.
func Abandon(ctx context.Context, runner *workflow.Runner, isForced bool) (bool, execution.Progress, error) {
	s := newMover(runner, execution.Progress{})
	isMove, err := s.abandonCutOverAfterApproval(ctx, isForced)
	return isMove, s.progress, err
}

// addUserTasks adds the hazards that require action from the user to the command's final summary.
func (s *mover) addUserTasks(hazards ...document.Hazard) {
	s.tasksMu.Lock()
	defer s.tasksMu.Unlock()
	s.progress = s.progress.WithTasks(execution.UserTasksAmongHazards(s.Workspace, hazards...)...)
}

// swarmEffects returns the effects that act on the given swarm through the nodes of a view.
func (s *mover) swarmEffects(v *clusterView, swarmID string) shape.MoveOperations {
	options := v.EffectsOptions()
	options.OnHostnameDependentData = func(kept engine.DataHostnameNotice) {
		s.addUserTasks(execution.ContainerHostnameTask(kept))
	}
	return effects.New(options).Shapes.MoveOperationsOn(swarmID)
}

// clusterView is a workspace for one configuration of a move: the source cluster, the target cluster, or the nodes of both.
type clusterView struct {
	*workspace.Workspace
	runner *workflow.Runner
	// viewLocalProgress contains only the observations and runs of this view.
	viewLocalProgress execution.Progress
}

// openView opens a workspace for a configuration. The workspace shares the command's connections.
func (s *mover) openView(cfg *schema.Config) *clusterView {
	ws := s.WithConfig(cfg)
	return &clusterView{Workspace: ws, runner: workflow.NewRunner(ws)}
}

// openMoveRecordSwarmView opens a workspace for the swarm that stores the record of the declared move.
func (s *mover) openMoveRecordSwarmView() *clusterView {
	return s.openView(observation.MoveRecordConfig(s.ConfigAsLoaded()))
}

// runInView calls stages with a view's progress and the command's approvals. It adds the resulting runs to the
// command's progress, so that the command's final check covers them.
func (s *mover) runInView(v *clusterView, stages func(execution.Progress) (execution.Progress, error)) (err error) {
	earlierRuns := len(v.viewLocalProgress.Runs)
	v.viewLocalProgress.Approvals = s.progress.Approvals
	v.viewLocalProgress, err = stages(v.viewLocalProgress)
	s.progress.Approvals = v.viewLocalProgress.Approvals
	for _, run := range v.viewLocalProgress.Runs[earlierRuns:] {
		s.progress = s.progress.WithMoveRun(run)
	}
	return err
}

// planInView makes a plan in a view without printing notices.
func (s *mover) planInView(ctx context.Context, v *clusterView, request planning.Request) (p *document.Plan, err error) {
	request.IsQuiet = true
	err = s.runInView(v, func(progress execution.Progress) (_ execution.Progress, err error) {
		p, progress, err = v.runner.Plan(ctx, progress, request)
		return progress, err
	})
	return p, err
}

// recordDataHomes observes the hosts' data in a view, records which node holds each service's current data, and returns
// the observed cluster.
func (s *mover) recordDataHomes(ctx context.Context, v *clusterView) (*cluster.Cluster, error) {
	st, err := v.observeWith(ctx, observe.Options{Storage: true})
	if err != nil {
		return nil, err
	}
	c := cluster.Join(v.Config(), st)
	return c, v.runner.Recorder(s.progress.Approvals).RecordDataHomes(ctx, c)
}

func (v *clusterView) observe(ctx context.Context) (*state.State, error) {
	return v.observeWith(ctx, observe.Options{})
}

func (v *clusterView) observeWith(ctx context.Context, options observe.Options) (_ *state.State, err error) {
	v.viewLocalProgress, err = v.runner.Observe(ctx, v.viewLocalProgress, options)
	return v.lastObservation(), err
}

// lastObservation returns the view's newest observation, or nil.
func (v *clusterView) lastObservation() *state.State { return v.viewLocalProgress.Known.Latest }

// moveRecord returns the move's record in the view's newest observation, or nil.
func (v *clusterView) moveRecord() *state.Move { return v.viewLocalProgress.Known.MoveRecord() }

// hostsNamed returns the observed hosts whose names are in names.
func hostsNamed(st *state.State, names []string) []state.Host {
	return lists.Filter(st.Hosts, func(h state.Host) bool { return slices.Contains(names, h.Name) })
}
