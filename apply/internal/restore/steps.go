package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Runner runs the steps of one plan that restore data, images, containers and swarm objects.
type Runner struct {
	*step.SharedRunState
	Services     *scaling.ServiceScaler
	Recoverer    ports.Recoverer
	Applications ports.Applications
	Containers   ports.Containers
	Objects      ports.Objects
	// OnStagingFailure is called when a step can't be staged. It returns nil if the run continues without the given parts,
	// and otherwise the error that ends the run.
	OnStagingFailure func(ctx context.Context, s document.Step, failure error, parts ...string) error

	meter     *meter.Meter // meter sums the restored bytes. It is nil until the first transfer.
	unpacking *backgroundUnpack
	// batchResultsByStepID holds, by step ID, the data that was moved into place together with a whole batch of sources.
	batchResultsByStepID map[int]ports.DataRestored
	// stagedStepIDs marks the steps whose data this attempt has staged, and has yet to swap in.
	stagedStepIDs map[int]bool
	// stagedTimelines holds the timelines that were started in staged data.
	stagedTimelines parallel.SyncMap[restoredServerKey, ports.StartedTimeline]
	// batchTimelines holds the timelines that were started concurrently after a swap, and nil for each failure.
	batchTimelines map[restoredServerKey]*ports.StartedTimeline

	prefetchedImages map[meter.SourceTransferKey]prefetchedImage // prefetchedImages holds the results of prefetchImages.
	// lastImagePrefetchStepID is the ID of the last step whose image prefetchImages has tried.
	lastImagePrefetchStepID int
	imageGuardObservedAt    time.Time     // imageGuardObservedAt is when the guard of an image step last observed the cluster.
	loadedImages            []loadedImage // loadedImages lists the images that any step has loaded.
	imageStaging            *imageStaging // imageStaging is nil unless images are being sent in the background.
	// stopHelperUploads cancels the uploads of StartHelperProgramUploads, and waits for them.
	stopHelperUploads func()
	maskingProofs     sync.Mutex // maskingProofs guards Result.ProvenMasked.
}

// task holds the state of a running restore step.
type task struct {
	*step.Task
	runner   *Runner
	services *scaling.Task

	volumeResult ports.DataRestored  // volumeResult is the result of a restore-volume step.
	filesResult  ports.FilesRestored // filesResult is the result of a restore-files step.
}

type kind = step.Kind[*task]

func (r *Runner) newTask(t *step.Task) *task {
	return &task{Task: t, runner: r, services: r.Services.ForStep(t)}
}

func (r *Runner) task(s document.Step) *task { return r.newTask(r.NewTask(s)) }

// RegisterStepKinds registers the steps that restore data and swarm objects in the table. All of them can be repeated,
// because each service's label names the restore that it waits for, and each host records what was restored.
func (r *Runner) RegisterStepKinds(table step.ImplementationTable) {
	step.Register(table, document.ForData, r.newTask, map[document.Kind]kind{
		document.Quiesce: {
			Validate:           ValidateDataStep,
			CheckPreconditions: guardDataRestore,
			Act:                stopServicesForRestore,
			Wait:               awaitServicesStopped,
		},
		document.RestoreVolume: {
			Validate:                    ValidateDataStep,
			CheckPreconditions:          guardRestoreVolume,
			Act:                         restoreSource,
			Wait:                        describeVolumeOutcome,
			ActJournalsReplacementStart: true,
		},
		document.RestoreFiles: {
			Validate:                    ValidateDataStep,
			CheckPreconditions:          guardRestoreFiles,
			Act:                         restoreFiles,
			Wait:                        describeFilesOutcome,
			ActJournalsReplacementStart: true,
		},
		document.LoadImage:         {Validate: ValidateDataStep, CheckPreconditions: guardImageLoad, Act: loadImage},
		document.Adapt:             {Validate: ValidateDataStep, CheckPreconditions: guardDataRestore, Act: applyServiceSpecChanges},
		document.MakeMounts:        {Validate: ValidateDataStep, CheckPreconditions: guardDataRestore, Act: createEmptyMounts},
		document.StopContainers:    {Validate: ValidateDataStep, CheckPreconditions: guardDataRestore, Act: stopContainers},
		document.RestoreContainers: {Validate: ValidateDataStep, CheckPreconditions: guardDataRestore, Act: restoreContainers},
		document.AwaitServices:     {Validate: ValidateDataStep, Wait: awaitWorkloads},
		document.Resume: {
			Validate:           ValidateDataStep,
			CheckPreconditions: guardDataRestore,
			Act:                resumeWorkloads,
			Wait:               awaitResumedServices,
			RunsAfterInterrupt: true,
		},
	})
	step.Register(table, document.ForObjects, r.newTask, map[document.Kind]kind{
		document.CreateObjects: {
			Validate:           validateObjectsStep,
			CheckPreconditions: guardObjects,
			Act:                restoreSwarmObjects,
			Wait:               finishObjectsStep,
		},
		document.UpdateService: {
			Validate:           validateObjectsStep,
			CheckPreconditions: guardObjects,
			Act:                restoreSwarmObjects,
			Wait:               finishObjectsStep,
		},
		document.AwaitServices: {Validate: validateObjectsStep, Wait: awaitWorkloads},
	})
	if drill := r.Request.Drill; drill != nil {
		step.Register(table, document.ForDrill, r.newTask, map[document.Kind]kind{
			document.HoldClients: {Act: func(ctx context.Context, _ *task) error { return drill.HoldClients(ctx) }},
			document.CheckRows:   {Act: checkDrillDatabases},
		})
	}
}

// checkDrillDatabases compares a drill's databases with the backup, and then starts their clients for the await step
// that follows.
func checkDrillDatabases(ctx context.Context, t *task) error {
	if isWaitLeftOut := t.Journal.Done(t.Step.ID + 1); isWaitLeftOut {
		return nil
	}
	t.Request.Drill.CheckRows(ctx)
	return t.Request.Drill.StartClients(ctx)
}

// RestoreRequestForMoveStep returns the port request for a step of a move, which is a restore on other nodes.
func (r *Runner) RestoreRequestForMoveStep(t *step.Task) ports.DataRestore {
	return r.newTask(t).restoreRequest()
}

// GuardMoveStep checks the preconditions of a restore for a step of a move.
func (r *Runner) GuardMoveStep(ctx context.Context, t *step.Task) error {
	return guardDataRestore(ctx, r.newTask(t))
}

// restoreRequest returns the request that the restore ports get for the step.
func (t *task) restoreRequest() ports.DataRestore {
	r := t.Step.DataRestore
	record := t.runner.FailedApplications().RestoreRecordWithoutUntouched(t.Plan, r.ID)
	return ports.DataRestore{
		Shape:        t.PortRequest(),
		RestoreID:    r.ID,
		Label:        record.Waits(),
		Record:       record,
		InPlaceOf:    r.InPlaceOf,
		TakesOver:    r.TakesOver,
		Services:     r.Services,
		Homes:        t.runner.Services.VolumeNodeByService,
		SlotHomes:    t.runner.Services.SlotNodesByService,
		Repository:   t.Step.Repository,
		Backup:       r.Backup,
		Kind:         r.Kind,
		Name:         r.Name,
		Volume:       r.Volume,
		Path:         r.Path,
		Inside:       r.Inside,
		ObjectSHA256: r.ObjectSHA256,
		Replace:      r.Replace,
		IsNested:     r.Outer != "",
		Replacing:    t.journalDataReplacementStart,
		Unheld:       t.services.NotePruneProtectionFailure,
		Incomplete:   t.requireApprovalForMissingFiles,
		Replays:      t.replays(),
		Timelines:    t.earlyTimelines(),
		Scripts:      t.scripts(),
		Dump:         r.Dump,
		Gone:         r.Gone,
		MovedLinks:   r.MovedLinks,
		Routes:       r.Routes,
		Stopping:     t.containersToStop(),
	}
}

// journalDataReplacementStart journals that the step is about to replace existing data. Until then, the run can be
// abandoned.
func (t *task) journalDataReplacementStart() error {
	return t.Record(journal.Record{Type: journal.Replaces})
}

// hostAnswerTimeout is how long a restore step waits for the swarm and the target host to answer. The services that use
// the data are down meanwhile.
const hostAnswerTimeout = 10 * time.Minute

// guardDataRestore waits until the swarm and the target host answer, since the host may have only just joined. It
// refuses the step if somebody has ended the restore or restarted its services.
func guardDataRestore(ctx context.Context, t *task) error {
	defer t.OverrideTimeout(min(hostAnswerTimeout, t.Step.Timeout()))()
	return t.CheckPreconditions(ctx, func() []stale.Change {
		switch {
		case t.Step.Kind == document.Resume || t.Step.Kind == document.Adapt || t.Step.Kind == document.MakeMounts:
			return nil
		case t.Step.Kind == document.RestoreVolume && t.wasRestoreEndedElsewhere():
			return []stale.Change{runerr.Change(stale.ServicesBack, t.Step.Node,
				"Restore %s has since been finished or abandoned, so its services keep their current data",
				t.Step.DataRestore.ID)}
		}
		return t.detectRestartedServices()
	})
}

// guardRestoreVolume runs guardDataRestore, unless the step's data is already in place.
func guardRestoreVolume(ctx context.Context, t *task) error {
	if t.wasRestoredWithBatch() {
		return nil
	}
	return guardDataRestore(ctx, t)
}

// wasRestoreEndedElsewhere reports whether somebody else has ended the step's restore. That is so if the services'
// labels decline the restore, or if services were stopped for it and neither the swarm nor any service records it any
// more.
func (t *task) wasRestoreEndedElsewhere() bool {
	id, sw := t.Step.DataRestore.ID, t.LatestObservation.Swarm
	if plan.Declined(t.LatestObservation, id) {
		return true
	}
	withheld := t.IsEpochStartedByPlan(id) || slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.Quiesce && s.DataRestore != nil && s.DataRestore.ID == id && s.ID < t.Step.ID
	})
	isRecorded := func(r state.RestoreRecord) bool { return r.ID == id }
	isWaiting := func(s state.ServiceScale) bool {
		waits, _ := state.ParsePendingRestore(s.Waits)
		return waits.ID == id
	}
	return withheld && !slices.ContainsFunc(sw.Restores, isRecorded) && !slices.ContainsFunc(sw.Services, isWaiting)
}

// detectRestartedServices returns a change if services run that the restore had stopped. They may have written data,
// which must not be set aside unannounced.
func (t *task) detectRestartedServices() []stale.Change {
	names := restartedServices(t.LatestObservation, t.Step.DataRestore.ID)
	if len(names) == 0 {
		return nil
	}
	return []stale.Change{runerr.Change(stale.ServicesBack, t.Step.Node,
		"Somebody has started %s again, for example with docker stack deploy, while the restore is unfinished",
		strings.Join(names, ", "))}
}

func restartedServices(st *state.State, id string) []string {
	if st.Swarm == nil {
		return nil
	}
	if r := lists.FindPointer(st.Swarm.Restores, func(r *state.RestoreRecord) bool { return r.ID == id }); r != nil {
		return st.Swarm.RunAgain(*r)
	}
	return nil
}

// changeSwarmForRestore calls a port method that changes the swarm with the step's request, and retries while no
// manager accepts it.
func (t *task) changeSwarmForRestore(
	ctx context.Context,
	doing string,
	change func(context.Context, ports.DataRestore) error,
) error {
	return t.ChangeSwarmWithRetry(ctx, doing, func(ctx context.Context) error { return change(ctx, t.restoreRequest()) })
}

// pollRestoreCondition polls a port method with the step's request until the method reports success, and returns its
// last description.
func (t *task) pollRestoreCondition(
	ctx context.Context,
	what string,
	isDone func(context.Context, ports.DataRestore) (bool, string, error),
) (string, error) {
	question := func(ctx context.Context) (bool, string, error) { return isDone(ctx, t.restoreRequest()) }
	return t.PollWithDescription(ctx, what, func(ctx context.Context) (bool, string, error) {
		return t.SaveDescriptionUnlessDone(t.QueryOnceAndRefreshManagers(ctx, question))
	})
}

// ValidateDataStep returns an error if a step that restores data lacks a required field.
func ValidateDataStep(s document.Step) error {
	r := s.DataRestore
	hasPlace := r.Volume+r.Path != "" || r.Dump.HasCommands()
	restoresData := s.Kind == document.RestoreVolume || s.Kind == document.RestoreFiles
	lacksSource := restoresData && (slices.Contains([]string{r.Kind, r.Name, s.Repository}, "") || !hasPlace)
	if slices.Contains([]string{s.Node, r.ID, r.Backup}, "") || lacksSource {
		return fmt.Errorf("step %d (%s %s) does not say what it restores, or where", s.ID, s.Kind, s.Node)
	}
	return ValidateApplicationStep(s)
}

// ValidateApplicationStep returns an error if a step that loads an image, adapts services or waits for them lacks a
// required field.
func ValidateApplicationStep(s document.Step) error {
	namesImage := s.DataRestore != nil && s.DataRestore.Name != "" && s.Repository != ""
	loadsNothing := s.Kind == document.LoadImage && !namesImage
	adaptsNothing := s.Kind == document.Adapt && s.Adapt == nil
	awaitsNothing := s.Kind == document.AwaitServices && s.Await == nil
	if loadsNothing || adaptsNothing || awaitsNothing {
		return fmt.Errorf("step %d (%s %s) does not say what to do", s.ID, s.Kind, s.Node)
	}
	return nil
}

// SkipExcludedSources skips the steps for the sources in Request.LeaveOut, and reopens skipped steps for those in
// Request.Wanted. It journals this before anything else, so that a later attempt skips the same sources.
func (r *Runner) SkipExcludedSources(context.Context) error {
	for _, s := range r.Plan.Steps {
		if !s.RestoresSource() {
			continue
		}
		t, part := r.task(s), RestoredSourceID(s)
		if r.Journal.Outcomes[s.ID].LeftOut && slices.Contains(r.Request.Wanted, part) && !r.isSkippedAfterFailure(s) {
			if err := t.Record(journal.Record{Type: journal.Restart, Steps: []int{s.ID}}); err != nil {
				return t.RecordFailure(err)
			}
		}
		isIrrevocable := r.Journal.Done(s.ID) || s.Kind == document.RestoreVolume && r.Journal.Effective(s.ID)
		if !slices.Contains(r.Request.LeaveOut, part) || isIrrevocable {
			continue
		}
		if t.leavesOutMissingData() {
			if err := t.keepUsersStopped(); err != nil {
				return err
			}
			continue
		}
		if err := t.journalStepLeftOut("Excluded, so the current data stays"); err != nil {
			return err
		}
	}
	return r.skipStepsOfFailedApplications()
}

// journalStepLeftOut journals and reports that the step is left out of its restore.
func (t *task) journalStepLeftOut(text string) error {
	if err := t.Record(journal.Record{Type: journal.Outcome, Text: text, Skipped: true, LeftOut: true}); err != nil {
		return t.RecordFailure(err)
	}
	t.Result.Skipped = append(t.Result.Skipped, t.Step.ID)
	t.Emit(ports.Event{Type: ports.StepSkipped, Text: text, Omitted: true})
	return nil
}

// progressMeter returns the progress meter for all remaining restore steps, and creates it on first use.
func (r *Runner) progressMeter() *meter.Meter {
	if r.meter != nil {
		return r.meter
	}
	m := r.AddProgressMeter()
	for _, s := range r.Plan.Steps {
		if transfers := s.RestoresSource() || s.Kind == document.RestoreFiles; !transfers || !r.WillRun(s) {
			continue
		}
		for _, node := range append([]string{s.Node}, s.With...) {
			m.AddExpectedBytes(meterPart(s, node), s.DataRestore.Bytes)
		}
		// For files that restic has stored, only the bytes read from the repository can be counted.
		if s.Kind == document.RestoreFiles || r.manifestEntryForSource(s.DataRestore.Backup, RestoredSourceID(s)).Estimated {
			m.Estimated, m.Compressed = true, true
		}
	}
	r.meter = m
	return m
}

func meterPart(s document.Step, node string) meter.SourceTransferKey {
	return meter.SourceTransferKey{StepID: s.ID, Source: RestoredSourceID(s), Node: node}
}
