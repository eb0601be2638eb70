package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// Runner runs the steps of one plan that restore data, images, containers and swarm objects.
type Runner struct {
	*step.Shared
	Services     *scaling.Services
	Recoverer    ports.Recoverer
	Applications ports.Applications
	Containers   ports.Containers
	Objects      ports.Objects
	// StageFailed is called when a step can't be staged. It returns nil if the run continues without the given parts,
	// and otherwise the error that ends the run.
	StageFailed func(ctx context.Context, s plan.Step, failure error, parts ...string) error

	meter     *meter.Meter // meter sums the restored bytes. It is nil until the first transfer.
	unpacking *unpacking
	// filled holds, by step ID, the data that was moved into place together with a whole batch of sources.
	filled map[int]ports.DataRestored

	loaded         map[meter.Part]ports.ImageLoaded // loaded holds the results of prefetchImages.
	lastPrefetched int                              // lastPrefetched is the ID of the last step whose image prefetchImages has tried.
	loadsObserved  time.Time                        // loadsObserved is when the guard of an image step last observed the cluster.
	loadedImages   []loadedImage                    // loadedImages lists the images that any step has loaded.
	stopSending    func()                           // stopSending cancels the uploads of SendHelpers, and waits for them.
}

// task holds the state of a running restore step.
type task struct {
	*step.Task
	runner   *Runner
	services *scaling.Task

	restored ports.DataRestored  // restored is the result of a restore-volume step.
	files    ports.FilesRestored // files is the result of a restore-files step.
}

type kind = step.Kind[*task]

func (r *Runner) newTask(t *step.Task) *task {
	return &task{Task: t, runner: r, services: r.Services.For(t)}
}

func (r *Runner) task(s plan.Step) *task { return r.newTask(r.NewTask(s)) }

// AddKinds registers the steps that restore data and swarm objects in the table. All of them can be repeated, because
// each service's label names the restore that it waits for, and each host records what was restored.
func (r *Runner) AddKinds(table step.Table) {
	step.Add(table, plan.ForData, r.newTask, map[plan.Kind]kind{
		plan.Quiesce:           {Payload: DataPayload, Guard: guardDataRestore, Act: withholdServices, Wait: waitWithheld},
		plan.RestoreVolume:     {Payload: DataPayload, Guard: guardRestoreVolume, Act: restoreVolume, Wait: waitRestored, Announces: true},
		plan.RestoreFiles:      {Payload: DataPayload, Guard: guardRestoreFiles, Act: restoreFiles, Wait: waitFiles, Announces: true},
		plan.LoadImage:         {Payload: DataPayload, Guard: guardLoad, Act: loadImage},
		plan.Adapt:             {Payload: DataPayload, Guard: guardDataRestore, Act: adaptServices},
		plan.MakeMounts:        {Payload: DataPayload, Guard: guardDataRestore, Act: makeMounts},
		plan.StopContainers:    {Payload: DataPayload, Guard: guardDataRestore, Act: stopContainers},
		plan.RestoreContainers: {Payload: DataPayload, Guard: guardDataRestore, Act: restoreContainers},
		plan.AwaitServices:     {Payload: DataPayload, Wait: awaitAll},
		plan.Resume:            {Payload: DataPayload, Guard: guardDataRestore, Act: releaseServices, Wait: waitReleased, Finishes: true},
	})
	step.Add(table, plan.ForObjects, r.newTask, map[plan.Kind]kind{
		plan.CreateObjects: {Payload: objectsPayload, Guard: guardObjects, Act: bringBack, Wait: broughtBack},
		plan.UpdateService: {Payload: objectsPayload, Guard: guardObjects, Act: bringBack, Wait: broughtBack},
		plan.AwaitServices: {Payload: objectsPayload, Wait: awaitAll},
	})
	if drill := r.Request.Drill; drill != nil {
		step.Add(table, document.ForDrill, r.newTask, map[plan.Kind]kind{
			document.HoldClients: {Act: func(ctx context.Context, _ *task) error { return drill.HoldClients(ctx) }},
			document.CheckRows:   {Act: checkRows},
		})
	}
}

// checkRows compares a drill's databases with the backup, and then starts their clients for the await step that
// follows.
func checkRows(ctx context.Context, t *task) error {
	if isWaitLeftOut := t.Journal.Done(t.Step.ID + 1); isWaitLeftOut {
		return nil
	}
	t.Request.Drill.CheckRows(ctx)
	return t.Request.Drill.StartClients(ctx)
}

// DataRestore returns the port request for a step of a move, which is a restore on other nodes.
func (r *Runner) DataRestore(t *step.Task) ports.DataRestore { return r.newTask(t).dataRestore() }

// Guard checks the preconditions of a restore for a step of a move.
func (r *Runner) Guard(ctx context.Context, t *step.Task) error {
	return guardDataRestore(ctx, r.newTask(t))
}

// dataRestore returns the request that the restore ports get for the step.
func (t *task) dataRestore() ports.DataRestore {
	r := t.Step.DataRestore
	record := t.runner.Failures().Record(t.Plan, r.ID)
	return ports.DataRestore{Shape: t.Shape(), RestoreID: r.ID, Label: record.Waits(), Record: record, InPlaceOf: r.InPlaceOf, TakesOver: r.TakesOver, Services: r.Services, Homes: t.runner.Services.Homes, SlotHomes: t.runner.Services.SlotHomes, Repository: t.Step.Repository, Backup: r.Backup,
		Kind: r.Kind, Name: r.Name, Volume: r.Volume, Path: r.Path, Inside: r.Inside, ObjectSHA256: r.ObjectSHA256, Replace: r.Replace,
		IsNested: r.Outer != "", Replacing: t.replaces, Unheld: t.services.NoteUnheld, Incomplete: t.allowIncomplete, Dump: r.Dump, Gone: r.Gone, MovedLinks: r.MovedLinks, Routes: r.Routes, Stopping: t.containersToStop()}
}

// replaces journals that the step is about to replace existing data. Until then, the run can be abandoned.
func (t *task) replaces() error { return t.Record(journal.Record{Type: journal.Replaces}) }

// answerPatience is how long a restore step waits for the swarm and the target host to answer. The services that use
// the data are down meanwhile.
const answerPatience = 10 * time.Minute

// guardDataRestore waits until the swarm and the target host answer, since the host may have only just joined. It
// refuses the step if somebody has ended the restore or restarted its services.
func guardDataRestore(ctx context.Context, t *task) error {
	defer t.BoundWaits(min(answerPatience, t.Step.Timeout()))()
	return t.Guarded(ctx, func() []plan.Change {
		switch {
		case t.Step.Kind == plan.Resume || t.Step.Kind == plan.Adapt:
			return nil
		case t.Step.Kind == plan.RestoreVolume && t.endedMeanwhile():
			return []plan.Change{runerr.Change(plan.ServicesBack, t.Step.Node, "The restore %s was ended or given up meanwhile: its services are to run on what is there", t.Step.DataRestore.ID)}
		}
		return t.letRunAgain()
	})
}

// guardRestoreVolume runs guardDataRestore, unless the step's data is already in place.
func guardRestoreVolume(ctx context.Context, t *task) error {
	if t.isFilled() {
		return nil
	}
	return guardDataRestore(ctx, t)
}

// endedMeanwhile reports whether somebody else has ended the step's restore. That is so if the services' labels decline
// the restore, or if services were stopped for it and neither the swarm nor any service records it any more.
func (t *task) endedMeanwhile() bool {
	id, sw := t.Step.DataRestore.ID, t.Seen.Swarm
	if plan.Declined(t.Seen, id) {
		return true
	}
	withheld := t.Opens(id) || slices.ContainsFunc(t.Plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.Quiesce && s.DataRestore != nil && s.DataRestore.ID == id && s.ID < t.Step.ID
	})
	isRecorded := func(r state.RestoreRecord) bool { return r.ID == id }
	isWaiting := func(s state.ServiceScale) bool {
		waits, _ := state.ParsePendingRestore(s.Waits)
		return waits.ID == id
	}
	return withheld && !slices.ContainsFunc(sw.Restores, isRecorded) && !slices.ContainsFunc(sw.Services, isWaiting)
}

// letRunAgain returns a change if services run that the restore had stopped. They may have written data, which must not
// be set aside unannounced.
func (t *task) letRunAgain() []plan.Change {
	names := runAgain(t.Seen, t.Step.DataRestore.ID)
	if len(names) == 0 {
		return nil
	}
	return []plan.Change{runerr.Change(plan.ServicesBack, t.Step.Node, "Somebody has let %s run again, as docker stack deploy does, and the restore is not at its end", strings.Join(names, ", "))}
}

func runAgain(st *state.State, id string) []string {
	if st.Swarm == nil {
		return nil
	}
	if r := lists.Pointer(st.Swarm.Restores, func(r *state.RestoreRecord) bool { return r.ID == id }); r != nil {
		return st.Swarm.RunAgain(*r)
	}
	return nil
}

// dataTell calls a port method that changes the swarm with the step's request, and retries while no manager accepts it.
func (t *task) dataTell(ctx context.Context, doing string, tell func(context.Context, ports.DataRestore) error) error {
	return t.TellSwarm(ctx, doing, func(ctx context.Context) error { return tell(ctx, t.dataRestore()) })
}

// dataPoll polls a port method with the step's request until the method reports success, and returns its last
// description.
func (t *task) dataPoll(ctx context.Context, what string, has func(context.Context, ports.DataRestore) (bool, string, error)) (string, error) {
	question := func(ctx context.Context) (bool, string, error) { return has(ctx, t.dataRestore()) }
	return t.PollSeen(ctx, what, func(ctx context.Context) (bool, string, error) { return t.NoteSeen(t.AskSwarm(ctx, question)) })
}

// DataPayload returns an error if a step that restores data lacks a required field.
func DataPayload(s plan.Step) error {
	r := s.DataRestore
	hasPlace := r.Volume+r.Path != "" || r.Dump.HasCommands()
	restoresData := s.Kind == plan.RestoreVolume || s.Kind == plan.RestoreFiles
	lacksSource := restoresData && (slices.Contains([]string{r.Kind, r.Name, s.Repository}, "") || !hasPlace)
	if slices.Contains([]string{s.Node, r.ID, r.Backup}, "") || lacksSource {
		return fmt.Errorf("step %d (%s %s) does not say what it restores, or where", s.ID, s.Kind, s.Node)
	}
	return ApplicationsPayload(s)
}

// ApplicationsPayload returns an error if a step that loads an image, adapts services or waits for them lacks a
// required field.
func ApplicationsPayload(s plan.Step) error {
	namesImage := s.DataRestore != nil && s.DataRestore.Name != "" && s.Repository != ""
	loadsNothing := s.Kind == plan.LoadImage && !namesImage
	adaptsNothing := s.Kind == plan.Adapt && s.Adapt == nil
	awaitsNothing := s.Kind == plan.AwaitServices && s.Await == nil
	if loadsNothing || adaptsNothing || awaitsNothing {
		return fmt.Errorf("step %d (%s %s) does not say what it is to do", s.ID, s.Kind, s.Node)
	}
	return nil
}

// LeaveOut skips the steps for the sources in Request.LeaveOut, and reopens skipped steps for those in Request.Wanted.
// It journals this before anything else, so that a later attempt skips the same sources.
func (r *Runner) LeaveOut(context.Context) error {
	for _, s := range r.Plan.Steps {
		if !s.RestoresSource() {
			continue
		}
		t, part := r.task(s), Source(s)
		if r.Journal.Outcomes[s.ID].LeftOut && slices.Contains(r.Request.Wanted, part) && !r.isGivenUp(s) {
			if err := t.Record(journal.Record{Type: journal.Restart, Steps: []int{s.ID}}); err != nil {
				return t.Failed(err)
			}
		}
		isIrrevocable := r.Journal.Done(s.ID) || s.Kind == plan.RestoreVolume && r.Journal.Effective(s.ID)
		if !slices.Contains(r.Request.LeaveOut, part) || isIrrevocable {
			continue
		}
		if err := t.leaveUndone("left out: what is there stays"); err != nil {
			return err
		}
	}
	return r.omitGivenUp()
}

// leaveUndone journals and reports that the step is left out of its restore.
func (t *task) leaveUndone(text string) error {
	if err := t.Record(journal.Record{Type: journal.Outcome, Text: text, Skipped: true, LeftOut: true}); err != nil {
		return t.Failed(err)
	}
	t.Result.Skipped = append(t.Result.Skipped, t.Step.ID)
	t.Emit(ports.Event{Type: ports.StepSkipped, Text: text, Omitted: true})
	return nil
}

// restoringMeter returns the progress meter for all remaining restore steps, and creates it on first use.
func (r *Runner) restoringMeter() *meter.Meter {
	if r.meter != nil {
		return r.meter
	}
	m := r.AddMeter()
	for _, s := range r.Plan.Steps {
		if transfers := s.RestoresSource() || s.Kind == plan.RestoreFiles; !transfers || !r.IsToCome(s) {
			continue
		}
		for _, node := range append([]string{s.Node}, s.With...) {
			m.Expect(restoredPart(s, node), s.DataRestore.Bytes)
		}
		// For files that restic has stored, only the bytes read from the repository can be counted.
		if s.Kind == plan.RestoreFiles || r.heldSource(s.DataRestore.Backup, Source(s)).Estimated {
			m.Estimated, m.Compressed = true, true
		}
	}
	r.meter = m
	return m
}

func restoredPart(s plan.Step, node string) meter.Part {
	return meter.Part{Step: s.ID, Source: Source(s), Node: node}
}
