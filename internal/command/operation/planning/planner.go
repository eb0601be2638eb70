// Package planning implements the plan stage. It observes the cluster, calls plan.Build, and repeats that with the answers
// to the plan's questions about backups, files and registries. It also validates requests, and prints and reads plans.
package planning

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/approval"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/report/loss"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Planner makes the plans of one workspace. It keeps only the answers that are expensive to get again.
type Planner struct {
	Workspace  *workspace.Workspace
	Observer   *observation.Observer
	Interrupts *interrupt.Handler

	// decryptedSpecsByBackup caches the swarm objects in the backups that were decrypted for a recovery.
	decryptedSpecsByBackup map[workspace.BackupRef][]state.Spec
	// registryAnswerByImage holds earlier lookups of images, because registries rate-limit them.
	registryAnswerByImage map[string]state.RegistryAnswer
	// keySafetyByRepository holds the tests of this machine's credentials.
	keySafetyByRepository map[string]state.Safety
	// accessMissingOnNewHosts is nil until the access of new hosts to the repositories has been tested.
	accessMissingOnNewHosts *missingRepositoryAccess
}

// NewPlanner returns a Planner for a workspace, with a new Observer and a new interrupt handler.
func NewPlanner(ws *workspace.Workspace) *Planner {
	return &Planner{
		Workspace:              ws,
		Observer:               observation.NewObserver(ws),
		Interrupts:             interrupt.NewHandler(ws.Cancelled),
		decryptedSpecsByBackup: map[workspace.BackupRef][]state.Spec{},
		keySafetyByRepository:  map[string]state.Safety{},
	}
}

// Basis is what the earlier stages of a command contribute to a plan. The zero value suits a command's first plan.
type Basis struct {
	Known     observation.Knowledge
	Approvals approval.Given
	// HasFinishedInterruptedRun reports that the command has finished an interrupted run.
	HasFinishedInterruptedRun bool
	// HasFinishedInterruptedRecovery reports that such a run was a recovery.
	HasFinishedInterruptedRecovery bool
}

// Result is the result of the plan stage.
type Result struct {
	// Plan is nil if planning has failed.
	Plan *document.Plan
	// Basis is the given one, with the plan's observation and the data that it lets the approvals accept. It is valid
	// even if planning has failed.
	Basis Basis
}

// Plan makes the plan for a request, from a new observation or from the file of the option State.
func (p *Planner) Plan(ctx context.Context, basis Basis, request Request) (Result, error) {
	b := p.newBuilder(basis, request)
	planned, err := b.plan(ctx)
	return b.result(planned), err
}

// PlanUnlessInterrupted is like Plan, for a command that is about to run the plan. It returns no plan after an interrupt, whether
// that came during an earlier run, the observation, the wait for an election or the decryption of a backup.
func (p *Planner) PlanUnlessInterrupted(ctx context.Context, basis Basis, request Request) (Result, error) {
	b := p.newBuilder(basis, request)
	planned, err := b.planUnlessInterrupted(ctx)
	return b.result(planned), err
}

// ObserveForAnyLaterPlan observes all that a later plan of any request may need. It also returns the observation if no plan can
// be made from it.
func (p *Planner) ObserveForAnyLaterPlan(ctx context.Context) (*state.State, error) {
	_, st, err := p.newBuilder(Basis{}, Request{}).planOnceQuorumIsKnown(ctx, optionsForAnyLaterPlan)
	return st, err
}

var optionsForAnyLaterPlan = observe.Options{
	Containers: true, Links: true, Storage: true, SizeTime: sourceSizeMeasurementTimeout,
}

// builder makes the plan for one request.
type builder struct {
	*Planner
	ws      *workspace.Workspace
	tracker *observation.Tracker
	basis   Basis // its Known is superseded by tracker
	request Request
	noLock  bool
}

func (p *Planner) newBuilder(basis Basis, request Request) *builder {
	return &builder{Planner: p, ws: p.Workspace, tracker: p.Observer.Track(basis.Known), basis: basis, request: request,
		noLock: p.Workspace.NoLock}
}

func (b *builder) result(p *document.Plan) Result {
	b.basis.Known = b.tracker.Knowledge
	return Result{Plan: p, Basis: b.basis}
}

func (b *builder) planUnlessInterrupted(ctx context.Context) (*document.Plan, error) {
	if err := b.Interrupts.Err(); err != nil {
		return nil, err
	}
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	p, err := b.plan(ctx)
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	if DescribeOtherActiveRun(p) != "" && b.ws.Recording == nil {
		locking.RequestHeartbeatFromQuietHolder(ctx, b.ws, b.tracker.Latest)
	}
	return p, nil
}

// DescribeOtherActiveRun returns a plan's description of another run that is active on a host, or "" if it names none.
func DescribeOtherActiveRun(p *document.Plan) string {
	return lists.Find(p.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.RunInProgress }).Reason
}

func (b *builder) plan(ctx context.Context) (*document.Plan, error) {
	recorded := b.ws.ObservationFromFile()
	switch {
	case b.ws.Recording != nil:
		return b.planFromRecording()
	case b.ws.AsOf != "" && (b.request.conflictsWithRestore() || recorded != nil):
		return nil, workspace.InvalidAsOfError(
			"-as-of can't be used with -backup, -create, -cut-over, -reboot, -replace-credentials, -target or -state",
			"leave out -as-of")
	case recorded != nil:
		return b.planFromObservationFile(recorded)
	case b.request.CutOver && !b.ws.HasInjectedConfig():
		return b.planCutOver(ctx)
	case b.request.CutOver:
		b.request.MoveStageRequest.Arriving = b.Observer.ObserveMoveTargetNodes(ctx).Hosts
	}
	p, _, err := b.planOnceQuorumIsKnown(ctx, b.request.observeOptions(b.ws.Config()))
	if err != nil || b.ws.AsOf == "" || !b.readsNoBackup(p) {
		return p, err
	}
	if !b.basis.HasFinishedInterruptedRun {
		return nil, workspace.InvalidAsOfError("The swarm is running, and there is nothing to restore",
			"to restore anyway, add "+cmdline.Flag("restore", cmdline.Latest)+
				". For new backups and the schedule, leave out -as-of")
	}
	b.ws.SwitchRepositoriesToAsOf("") // -as-of was meant for the finished run
	return b.plan(ctx)
}

// readsNoBackup reports whether a plan for a running swarm reads no backup, so that -as-of has no purpose.
func (b *builder) readsNoBackup(p *document.Plan) bool {
	if b.request.Restore != "" || b.tracker.Swarm() == nil {
		return false
	}
	if p.Recovery != nil || len(workspace.BackupIDsRestoredByPlan(p)) > 0 {
		return false
	}
	return len(p.Unmet) == 0 || b.basis.HasFinishedInterruptedRun
}

// planCutOver plans a cut-over in the workspace that can see the move's record. What it observes there does not describe
// this builder's configuration, so it is not added to the builder's Knowledge.
func (b *builder) planCutOver(ctx context.Context) (*document.Plan, error) {
	planner := NewPlanner(b.ws.WithConfig(observation.MoveRecordConfig(b.ws.ConfigAsLoaded())))
	known, err := planner.Observer.ObserveAndUpdateKnowledge(ctx, observation.Knowledge{}, observe.Options{})
	if err != nil {
		return nil, err
	}
	if !known.MoveRecord().IsOpen() {
		cfg := b.ws.ConfigAsLoaded()
		if b.Observer.SwitchConfigIfMoveFinished(ctx, known.Latest) {
			cfg = b.ws.Config()
		}
		planner, known = NewPlanner(b.ws.WithConfig(cfg)), observation.Knowledge{}
	}
	basis := Basis{Known: known, Approvals: b.basis.Approvals}
	cutOver := planner.newBuilder(basis, Request{CutOver: true, IsQuiet: b.request.IsQuiet})
	cutOver.noLock = b.noLock
	p, err := cutOver.plan(ctx)
	b.basis.Approvals = cutOver.basis.Approvals
	return p, err
}

// planFromObservationFile plans from the observation in a file. It fails if the plan would give a node a label whose
// value the file hides.
func (b *builder) planFromObservationFile(recorded *state.State) (*document.Plan, error) {
	b.request = b.request.resolvedForCopy(b.ws.Config(), recorded)
	p, err := b.build(recorded, recorded.ObservedAt)
	if err != nil {
		return nil, err
	}
	for _, step := range p.Steps {
		var labels map[string]string
		if step.Change != nil {
			labels = step.Change.Labels
		}
		if step.Join != nil && labels == nil {
			labels = step.Join.Labels
		}
		for _, key := range slices.Sorted(maps.Keys(labels)) {
			if labels[key] == state.HiddenLabel {
				return nil, diag.Diagnostic{Severity: diag.Error,
					Summary: fmt.Sprintf("The plan needs the label %q of %s, which the observation hides", key, step.Node),
					Detail: "The label looks like a password or a key, so its value is not in the file. " +
						"The node would lose it. Nothing was planned.",
					Remedy: "plan on a machine that can reach the hosts: requeen plan"}
			}
		}
	}
	return p, nil
}

const (
	// electionPollInterval is the pause between two observations of a swarm that may still elect a leader.
	electionPollInterval = 5 * time.Second
	// sourceSizeMeasurementTimeout is how long hosts may take to measure new sources for a plan.
	sourceSizeMeasurementTimeout = 100 * time.Millisecond
)

// planOnceQuorumIsKnown observes and plans until it is clear whether the quorum is lost: a leader is seen, the disks
// prove the loss, or an election has had its time. It returns the last observation even if no plan could be made from it.
func (b *builder) planOnceQuorumIsKnown(ctx context.Context, options observe.Options) (*document.Plan, *state.State, error) {
	options.TryLocks = !b.noLock
	for isFirst := true; ; isFirst = false {
		st, err := b.tracker.ObserveWith(ctx, options)
		if err == nil && !options.Storage && !st.UnfinishedMaintenance().IsZero() {
			options.Storage = true // Continuing a maintenance needs the mounts and containers of the remaining nodes.
			st, err = b.tracker.ObserveWith(ctx, options)
		}
		if err != nil {
			return nil, nil, err
		}
		p, err := b.planUntilQuestionsAnswered(ctx, st)
		if err != nil || p.UndecidedUntil.IsZero() || !b.ws.Now().Before(p.UndecidedUntil) {
			return p, st, err
		}
		for _, u := range p.Unmet {
			if isFirst && u.Code == diag.Undecided {
				b.noticef("%s\nChecking again every %s until %s …\n",
					u.Reason, electionPollInterval, p.UndecidedUntil.Local().Format("15:04:05"))
			}
		}
		select {
		case <-ctx.Done():
			return p, st, nil
		case <-time.After(min(electionPollInterval, time.Until(p.UndecidedUntil)+time.Second)):
		}
	}
}

// planUntilQuestionsAnswered plans from one observation. Planning does no I/O, so a plan may contain questions instead.
// Their answers are added to the observation, and the plan is built again until none is left.
func (b *builder) planUntilQuestionsAnswered(ctx context.Context, st *state.State) (*document.Plan, error) {
	b.request = b.request.resolvedForCopy(b.ws.Config(), st)
	b.addCachedAnswers(st)
	b.basis.Approvals = b.basis.Approvals.WithReplacedDirectoriesAccepted(b.ws.Config(), st)
	b.testRepositoryAccessForRecovery(ctx, st)
	for {
		p, err := b.build(st, b.ws.Now())
		if err != nil {
			return p, err
		}
		if b.answerNextQuestion(ctx, p, st) {
			continue
		}
		if observation.DecryptTableNamesForRestore(ctx, b.ws, p, st) {
			return b.build(st, b.ws.Now())
		}
		return p, nil
	}
}

// answerNextQuestion adds the answer to a plan's first open question to st, and reports whether there was one.
func (b *builder) answerNextQuestion(ctx context.Context, p *document.Plan, st *state.State) bool {
	for _, answer := range []func(context.Context, *document.Plan, *state.State) bool{
		b.compareSwarmWithDecryptedBackup,
		b.findRequestedFilesInBackup,
		b.findApplicationPathsInSharedDirs,
		b.decryptRecoveryBackup,
		b.checkImagesInRegistries,
		b.testKeysForSchedules,
	} {
		if answer(ctx, p, st) {
			return true
		}
	}
	return false
}

// addCachedAnswers adds the answers from the command's earlier plans to a new observation.
func (b *builder) addCachedAnswers(st *state.State) {
	st.Registries = b.registryAnswerByImage
	for ref, opening := range b.ws.DecryptedBackupCache().DecryptionResultByBackup {
		if backup := ref.FindInObservation(st); backup != nil {
			backup.Opening = opening
		}
	}
}

// build calls plan.Build. The same observation and time give the same plan, whether or not they come from a file.
func (b *builder) build(st *state.State, now time.Time) (*document.Plan, error) {
	r := b.request
	in := plan.Input{
		Config: b.ws.Config(),
		State: observation.WithFormerCopiesAbandoned(r.withoutOwnLockAndLaterBackups(st),
			b.basis.Approvals.AcceptedCurrentCopyDataIDs),
		Now:         now.UTC(),
		Zone:        time.Local,
		ToolVersion: b.ws.Version,
		Here:        b.localFactsForPlan(st, now),

		NoLock: b.noLock, AsOf: b.ws.AsOf, HasRecovered: b.basis.HasFinishedInterruptedRecovery,

		Backup: r.Backup, Create: r.CreateSwarm, Targets: r.Targets, Move: r.MoveStageRequest,
		Restore: r.Restore, Onto: r.Onto, Only: r.Only, Exclude: r.Exclude,
		AcceptedLosses: b.basis.Approvals.AcceptedCurrentCopyDataIDs,
		Files:          r.filePaths(), SkipBackup: r.SkipBackupBeforeRestore,
		Made: r.BlocksJustBackedUp, Quick: r.OnlyBackUpApplications,
		First: r.IsBackupAroundOtherPlan, AfterRestore: r.AfterRestore,
		Prune: r.OnlyPrune, Schedules: r.OnlyInstallSchedules, Maintenance: b.maintenanceRequest(),
	}
	in.Move.Ahead, in.Move.CutOver, in.ReplaceCredentials = true, r.CutOver, r.ReplaceCredentials
	if recording := b.ws.Recording; recording != nil {
		in.HelperSystems, in.HelperLacks = recording.HelperSystems, recording.HelperLacks
	} else {
		in.HelperSystems, in.HelperLacks = FindHelperProgramsForHostSystems(st)
	}
	p, err := advice.BuildPlan(in)
	if err != nil {
		return p, err
	}
	if b.basis.Approvals.MayOverwriteUnusableStateRecord() {
		p.Unmet = slices.DeleteFunc(p.Unmet, cluster.Unmet.IsUnusableStateRecord)
	}
	b.addReplanInputsToPlan(p, st)
	in.Maintenance, in.ReplaceCredentials = plan.MaintenanceRequest{}, false // the following check plans recoveries
	if b.isForReview() {
		p.IfLost = loss.ScenariosChangedByPlan(in, p)
	}
	return p, nil
}

// isForReview reports whether a person reads the plan before it runs.
func (b *builder) isForReview() bool {
	isInternal := b.request.holdsClusterLock || b.request.IsBackupAroundOtherPlan || b.ws.HasInjectedConfig()
	return !isInternal && b.ws.OnlyBackupBlockName == ""
}

// noticef prints a notice on the progress of planning, unless the request is quiet.
func (b *builder) noticef(format string, args ...any) {
	if !b.request.IsQuiet {
		b.ws.Noticef(format, args...)
	}
}
