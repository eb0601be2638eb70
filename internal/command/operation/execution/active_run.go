package execution

import (
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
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
	"github.com/requeen/requeen/plan/document"
)

// activeRun serves the callbacks of package apply during one run, and collects what they report.
type activeRun struct {
	*Executor
	prior    PriorProgress // its Known is superseded by tracker
	job      Job
	tracker  *observation.Tracker
	recorder recording.Recorder

	unrecordedPendingChecks []state.Owed
	notedRestores           []string // the parts whose restore the repositories have been told of
	containerHostnameTasks  *ContainerHostnameTasks
	view                    *view.Run
}

func (e *Executor) newActiveRun(prior PriorProgress, job Job) *activeRun {
	return &activeRun{
		Executor:               e,
		prior:                  prior,
		job:                    job,
		tracker:                e.planner.Observer.Track(prior.Known),
		recorder:               recording.Recorder{Workspace: e.ws, Interrupts: e.planner.Interrupts, Approvals: prior.Approvals},
		containerHostnameTasks: &ContainerHostnameTasks{},
	}
}

// withCollectedResults adds what the callbacks have collected to the result of a run.
func (a *activeRun) withCollectedResults(run Run) Run {
	run.Plan, run.Known, run.active = a.job.Plan, a.tracker.Knowledge, a
	run.View = a.view
	run.UnrecordedPendingChecks, run.ContainerHostnameTasks = a.unrecordedPendingChecks, a.containerHostnameTasks.Tasks()
	return run
}

// newStepEffects returns the effects for the run's steps.
func (a *activeRun) newStepEffects() *effects.World {
	options := a.ws.EffectsOptions()
	options.OnBackupStored = a.planner.Observer.VanishedBackupDetector.AddNewlyStoredBackup
	options.OnHostnameDependentData = func(kept engine.DataHostnameNotice) { a.containerHostnameTasks.Add(kept) }
	options.ScheduleInstallationFor = func(block string) (reach.ScheduleInstallation, error) {
		return schedulespec.BuildInstallation(a.ws, a.tracker.Latest, block)
	}
	a.assessor.Damage.InstallRepositoryCallbacks(options.Repositories, a.planner.Interrupts.LatestInterruptChannel())
	return a.ws.NewEffectsWithSharedCache(options)
}

// wrapSink returns its sink unchanged. The lab's build replaces it, to inspect the daemons after every step.
var wrapSink = func(_ *workspace.Workspace, _ *document.Plan, sink ports.Sink) ports.Sink { return sink }

func (a *activeRun) newPorts(world *effects.World) ports.Ports {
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
		Owner:          locking.ProcessOwnerName(),
		ConfigSHA256:   ws.Config().SHA256,
		NoLock:         ws.NoLock,
		Only:           ws.OnlyBackupBlockName,
		ServiceTimeout: cluster.RecoveryRules(ws.Config()).ServiceTimeout,
		LeaveOut:       job.RequestForResumeComparison().Unwanted(job.Plan),
		Wanted:         job.RequestForResumeComparison().Wanted(job.Plan),
		RecordOwed:     a.recordPendingChecks,
		NewID:          func(now time.Time) string { return layout.NewBackupID(now, rand.Reader) },
	}
}

// recordPendingChecks adds pending checks to the state record. If that fails, the check stage tries again.
func (a *activeRun) recordPendingChecks(ctx context.Context, seen *state.State, pending state.Owed) error {
	if isMoveStage(a.job.Plan) { // the places change again if the move is undone, and the move's own record has them
		pending.Debts = lists.Filter(pending.Debts, func(d state.Debt) bool { return d.Node == "" })
		for i := range pending.Debts {
			pending.Debts[i].Volumes = nil
		}
	}
	err := a.recorder.UpdateRecordOnce(ctx, seen, recording.AddPendingChecks(pending))
	if err != nil {
		a.unrecordedPendingChecks = append(a.unrecordedPendingChecks, pending)
	}
	return err
}

func isMoveStage(p *document.Plan) bool { return p.Move != nil && p.Move.Stage != "" }

func (a *activeRun) saveKnownBackupLists(ctx context.Context) {
	a.tracker.Knowledge = a.planner.Observer.VanishedBackupDetector.SaveListsAndNoteLosses(ctx,
		a.tracker.Knowledge, observation.SaveOptions{
			AcceptsVanishedBackups: slices.Contains(a.job.Approval.Codes, diag.BackupsVanished),
			IsLocalOnly:            a.planner.Interrupts.WasRunInterrupted(),
		})
}

// refreshPlannedSourceDirectories updates what an older plan says about the directories that it backs up. A directory
// that was replaced after planning would otherwise give a good copy, which supersedes the real data. A service that was
// redeployed with new data would give a suspect one.
func (a *activeRun) refreshPlannedSourceDirectories(ctx context.Context) {
	steps := a.job.Plan.Steps
	reads := lists.Filter(steps, func(step document.Step) bool { return step.Kind == document.ArchiveData && step.Data != nil })
	if len(reads) == 0 || slices.ContainsFunc(steps, document.Step.RestoresData) {
		return
	}
	st, err := a.tracker.ObserveStorage(ctx)
	a.tracker.DiscardInventory()
	if err != nil { // an interruption, which also ends the run
		return
	}
	homes := cluster.Join(a.ws.Config(), observation.WithFormerCopiesAbandoned(st, a.prior.DataIDsWithAbandonedCopies)).Homes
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
