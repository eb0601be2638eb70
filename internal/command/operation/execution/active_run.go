package execution

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/recording"
	"github.com/requeen/requeen/internal/command/operation/schedulespec"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/plan"
)

// activeRun serves the callbacks of package apply during one run, and collects what they report.
type activeRun struct {
	*Executor
	prior    Prior // its Known is superseded by tracker
	job      Job
	tracker  *observation.Tracker
	recorder recording.Recorder

	unrecorded []state.Owed
	hostnames  *HostnameTasks
	view       *view.Run
}

func (e *Executor) begin(prior Prior, job Job) *activeRun {
	return &activeRun{
		Executor:  e,
		prior:     prior,
		job:       job,
		tracker:   e.planner.Observer.Track(prior.Known),
		recorder:  recording.Recorder{Workspace: e.ws, Interrupts: e.planner.Interrupts, Approvals: prior.Approvals},
		hostnames: &HostnameTasks{},
	}
}

// complete adds what the callbacks have collected to the result of a run.
func (a *activeRun) complete(run Run) Run {
	run.Plan, run.Known, run.active = a.job.Plan, a.tracker.Knowledge, a
	run.View = a.view
	run.Unrecorded, run.HostnameTasks = a.unrecorded, a.hostnames.Tasks()
	return run
}

// newWorld returns the effects for the run's steps.
func (a *activeRun) newWorld() *effects.World {
	options := a.ws.Effects()
	options.OnBackupStored = a.planner.Observer.Census.AddStored
	options.OnHostname = func(kept engine.DataHostnameNotice) { a.hostnames.Add(kept) }
	options.Schedule = func(block string) (reach.ScheduleInstallation, error) {
		return schedulespec.Content(a.ws, a.tracker.Latest, block)
	}
	a.assessor.Damage.Watch(options.Repositories, a.planner.Interrupts.Channel())
	return a.ws.NewWorld(options)
}

// wrapSink returns its sink unchanged. The lab's build replaces it, to inspect the daemons after every step.
var wrapSink = func(_ *workspace.Workspace, _ *plan.Plan, sink apply.Sink) apply.Sink { return sink }

func (a *activeRun) newPorts(world *effects.World) apply.Ports {
	all := world.Ports()
	all.Observer, all.Clock = a.tracker, workspace.SystemClock{}
	all.Sink = wrapSink(a.ws, a.job.Plan, a.newSink())
	return all
}

func (a *activeRun) newRequest(interrupted <-chan struct{}) apply.Request {
	ws, job := a.ws, a.job
	return apply.Request{
		Plan:           job.Plan,
		Digest:         job.Digest,
		PlanBytes:      job.Bytes,
		Approval:       job.Approval,
		Interrupt:      interrupted,
		JournalRoot:    ws.JournalRoot(),
		ToolVersion:    ws.Version,
		Owner:          locking.Owner(),
		ConfigSHA256:   ws.Config().SHA256,
		NoLock:         ws.NoLock,
		Only:           ws.BackupBlock,
		ServiceTimeout: cluster.RecoveryRules(ws.Config()).ServiceTimeout,
		LeaveOut:       job.Wish().Unwanted(job.Plan),
		Wanted:         job.Wish().Wanted(job.Plan),
		RecordOwed:     a.recordPending,
		NewID:          func(now time.Time) string { return layout.NewID(now, rand.Reader) },
	}
}

// recordPending adds pending checks to the state record. If that fails, the check stage tries again.
func (a *activeRun) recordPending(ctx context.Context, seen *state.State, pending state.Owed) error {
	if isMoveStage(a.job.Plan) { // the places change again if the move is undone, and the move's own record has them
		pending.Debts = lists.Filter(pending.Debts, func(d state.Debt) bool { return d.Node == "" })
		for i := range pending.Debts {
			pending.Debts[i].Volumes = nil
		}
	}
	err := a.recorder.Update(ctx, seen, recording.AddPending(pending))
	if err != nil {
		a.unrecorded = append(a.unrecorded, pending)
	}
	return err
}

func isMoveStage(p *plan.Plan) bool { return p.Move != nil && p.Move.Stage != "" }

func (a *activeRun) saveCensus(ctx context.Context) {
	a.tracker.Knowledge = a.planner.Observer.Census.Save(ctx, a.tracker.Knowledge, observation.SaveOptions{
		AcceptsLoss: slices.Contains(a.job.Approval.Codes, diag.BackupsVanished),
		IsLocalOnly: a.planner.Interrupts.WasRunInterrupted(),
	})
}

// refreshSources updates what an older plan says about the directories that it backs up. A directory that was replaced
// after planning would otherwise give a good copy, which supersedes the real data. A service that was redeployed with new
// data would give a suspect one.
func (a *activeRun) refreshSources(ctx context.Context) {
	steps := a.job.Plan.Steps
	reads := lists.Filter(steps, func(step plan.Step) bool { return step.Kind == plan.ArchiveData && step.Data != nil })
	if len(reads) == 0 || slices.ContainsFunc(steps, plan.Step.RestoresData) {
		return
	}
	st, err := a.tracker.ObserveStorage(ctx)
	a.tracker.DiscardInventory()
	if err != nil { // an interruption, which also ends the run
		return
	}
	homes := cluster.Join(a.ws.Config(), observation.WithGivenUp(st, a.prior.GivenUp)).Homes
	for _, step := range reads {
		for i, d := range step.Data.Sources {
			source := &cluster.Source{Block: step.Backup, Kind: d.Kind, Name: d.Name, Node: d.Node, Volume: d.Volume,
				Path: d.Path}
			if fault := homes.DirectoryFault(source); fault.IsOtherDirectory() || fault == state.DirectoryNotMounted {
				step.Data.Sources[i].IsOtherDirectory = true
			}
			step.Data.Sources[i].IsRenewed = d.IsRenewed || homes.WasRedeployedWithNewData(source)
		}
	}
}
