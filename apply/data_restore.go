package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// dataRestoreKinds are how the steps of a restore of the applications' data are run.
// All of them can be begun anew: the services carry what they wait for, and the host
// keeps what was restored.
var dataRestoreKinds = map[plan.Kind]kind{
	plan.Quiesce:           {guard: guardDataRestore, act: withholdServices, wait: waitWithheld},
	plan.RestoreVolume:     {guard: guardRestoreVolume, act: restoreVolume, wait: waitRestored},
	plan.RestoreFiles:      {guard: guardRestoreFiles, act: restoreFiles, wait: waitFiles},
	plan.CopyAhead:         {guard: guardDataRestore, act: copyAhead},
	plan.LoadImage:         {guard: guardLoad, act: loadImage},
	plan.Adapt:             {guard: guardDataRestore, act: adaptServices},
	plan.MakeMounts:        {guard: guardDataRestore, act: makeMounts},
	plan.StopContainers:    {guard: guardDataRestore, act: stopContainers},
	plan.RestoreContainers: {guard: guardDataRestore, act: restoreContainers},
	plan.AwaitServices:     {wait: awaitAll},
	plan.Resume:            {guard: guardDataRestore, act: releaseServices, wait: waitReleased},
}

// dataRestore is what the port is told of the step.
func (t *task) dataRestore() DataRestore {
	r := t.step.DataRestore
	record := restoreRecord(t.plan, r.ID)
	return DataRestore{Shape: t.shape(), RestoreID: r.ID, Label: record.Waits(), Record: record, InPlaceOf: r.InPlaceOf, Services: r.Services, Homes: t.services.homes, Repository: t.step.Repository, Backup: r.Backup,
		Kind: r.Kind, Name: r.Name, Volume: r.Volume, Path: r.Path, ObjectSHA256: r.ObjectSHA256, Replace: r.Replace,
		Replacing: t.replaces, Dump: r.Dump, Gone: r.Gone, Stopping: t.containersToStop()}
}

// replaces journals that the step begins to replace what is there: until then its run can be given up.
func (t *task) replaces() error { return t.record(journal.Record{Type: journal.Replaces}) }

// restoreRecord is what is still to be done of a restore, of which a plan may go on with
// more than one.
func restoreRecord(p *plan.Plan, id string) (r state.RestoreRecord) {
	for _, s := range p.Steps {
		d := s.DataRestore
		if d == nil || d.ID != id {
			continue
		}
		if s.Kind == plan.RestoreContainers {
			sources := lists.Map(s.Containers, func(c plan.ContainerWork) string { return c.Source })
			r.ID, r.Repository, r.Sources, r.Gone = d.ID, s.Repository, append(r.Sources, sources...), append(r.Gone, sources...)
		}
		if !s.RestoresSource() {
			if r.ID != "" { // a source may come from an earlier backup than the restore's own
				r.Backup = d.Backup
			}
			continue
		}
		source := d.Kind + "." + d.Name
		r.ID, r.Backup, r.Repository, r.Replace = d.ID, d.Backup, s.Repository, d.Replace
		r.Sources = append(r.Sources, source)
		if d.Gone {
			r.Gone = append(r.Gone, source)
		}
	}
	r.Stopped = stoppedContainers(p, id)
	if p.Rollback != nil {
		r.Rollback = &state.RollbackRecord{ID: p.Rollback.ID, Parts: p.Rollback.Parts}
		if len(r.Sources) == 0 {
			r.ID, r.Backup = id, p.Rollback.Backup
			r.Repository, r.Sources = updatedServices(p)
		}
	}
	return r
}

// withheld is what a prepared swarm directory must not run before its data are back.
func (t *task) withheld() Withheld {
	record := restoreRecord(t.plan, t.plan.Recovery.ID)
	w := Withheld{Label: record.Waits(), Record: record}
	for _, s := range t.plan.Steps {
		r := s.DataRestore
		if r == nil || !s.RestoresSource() {
			continue
		}
		if r.Volume != "" {
			w.Volumes = append(w.Volumes, r.Volume)
		}
		if r.Path != "" {
			w.Paths, w.On = append(w.Paths, r.Path), append(w.On, t.host(s.Node))
		}
		w.Services = append(w.Services, r.Services...)
	}
	slices.Sort(w.Services)
	w.Services = slices.Compact(w.Services)
	return w
}

// readyData proves the archives before any service is stopped for them. What a recovery
// restores its prepare step proves, where applications run until then.
func (r *runner) readyData(ctx context.Context) error {
	for _, s := range r.plan.Steps {
		restoresIntoLivingSwarm := s.RestoresData() && s.Kind == plan.RestoreVolume && r.plan.Recovery == nil && r.plan.Move == nil
		if !restoresIntoLivingSwarm || r.hasRestoreBegun(s) {
			continue
		}
		r.emit(Event{Type: Note, Text: "checks " + s.DataRestore.Kind + "." + s.DataRestore.Name + " of backup " + s.DataRestore.Backup + " before anything is stopped"})
		if err := r.Recoverer.ReadyData(ctx, r.task(s).dataRestore()); err != nil {
			return r.outOfAnother(s, dataNotReady(s, err))
		}
	}
	return nil
}

// withheldFor tells whether services are down for a restore already, as after a cut: to read
// the archives once more than their steps do would keep them down for as long again.
func (r *runner) withheldFor(restore string) bool {
	return r.seen.Swarm != nil && slices.ContainsFunc(r.seen.Swarm.Restores, func(o state.RestoreRecord) bool { return o.ID == restore && !o.WithheldAt.IsZero() })
}

// answerPatience is how long a restore waits for the swarm and for the host of the data.
// The services that use them are down meanwhile.
const answerPatience = 10 * time.Minute

// guardDataRestore looks again, and waits until the swarm answers and the host of the
// data can be reached: it may have joined just now.
func guardDataRestore(ctx context.Context, t *task) error {
	defer t.boundWaits(min(answerPatience, t.step.Timeout()))()
	return t.guarded(ctx, func() []plan.Change {
		switch {
		case t.step.Kind == plan.Resume || t.step.Kind == plan.Adapt:
			return nil
		case t.step.Kind == plan.RestoreVolume && t.endedMeanwhile():
			return []plan.Change{change(plan.ServicesBack, t.step.Node, "The restore %s was ended or given up meanwhile: its services are to run on what is there", t.step.DataRestore.ID)}
		}
		return t.letRunAgain()
	})
}

// guardRestoreVolume guards a step that has still something to do.
func guardRestoreVolume(ctx context.Context, t *task) error {
	if t.isFilled() {
		return nil
	}
	return guardDataRestore(ctx, t)
}

// endedMeanwhile tells whether services were withheld for the restore, by a step or in the swarm
// that a recovery has made, and neither the swarm nor any of them knows of it any more; or whether
// somebody has said so by their labels.
func (t *task) endedMeanwhile() bool {
	id, sw := t.step.DataRestore.ID, t.seen.Swarm
	if plan.Declined(t.seen, id) {
		return true
	}
	withheld := t.opens(id) || slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		return s.Kind == plan.Quiesce && s.DataRestore != nil && s.DataRestore.ID == id && s.ID < t.step.ID
	})
	return withheld && !slices.ContainsFunc(sw.Restores, func(r state.RestoreRecord) bool { return r.ID == id }) &&
		!slices.ContainsFunc(sw.Services, func(s state.ServiceScale) bool {
			waits, _ := state.ParsePendingRestore(s.Waits)
			return waits.ID == id
		})
}

// letRunAgain tells of services that run although the restore keeps them from it: they may
// have written what is not to be set aside without a word.
func (t *task) letRunAgain() []plan.Change {
	names := runAgain(t.seen, t.step.DataRestore.ID)
	if len(names) == 0 {
		return nil
	}
	return []plan.Change{change(plan.ServicesBack, t.step.Node, "Somebody has let %s run again, as docker stack deploy does, and the restore is not at its end", strings.Join(names, ", "))}
}

func runAgain(st *state.State, id string) []string {
	if st.Swarm == nil {
		return nil
	}
	for _, r := range st.Swarm.Restores {
		if r.ID == id {
			return st.Swarm.RunAgain(r)
		}
	}
	return nil
}

// opens tells whether an epoch is the one that this plan's own recovery opens.
func (t *task) opens(epoch string) bool {
	return t.plan.Recovery != nil && epoch != "" && t.plan.Recovery.ID == epoch
}

func withholdServices(ctx context.Context, t *task) error {
	if err := t.keepVolumes(ctx, t.step.DataRestore.Services); err != nil {
		return err
	}
	t.holdImages(ctx, t.step.DataRestore.Services)
	return t.dataTell(ctx, "Scaling the services to 0", t.Recoverer.Withhold)
}

func releaseServices(ctx context.Context, t *task) error {
	t.forgetLeft(ctx)
	if err := t.startStopped(ctx); err != nil {
		return err
	}
	t.services.homes = t.restoredHomes(t.step.DataRestore.ID)
	return t.dataTell(ctx, "Scaling the services back", t.Recoverer.Release)
}

// dataTell has an effect through those managers that may take it.
func (t *task) dataTell(ctx context.Context, doing string, tell func(context.Context, DataRestore) error) error {
	return t.tellSwarm(ctx, doing, func(ctx context.Context) error { return tell(ctx, t.dataRestore()) })
}

func waitWithheld(ctx context.Context, t *task) (string, error) {
	return t.dataPoll(ctx, "no task of "+strings.Join(t.step.DataRestore.Services, ", ")+" is left", t.Recoverer.Withheld)
}

// waitReleased waits for the tasks, too, where a swarm that lives gets data back: that they do not come is told
// at the run's end.
func waitReleased(ctx context.Context, t *task) (string, error) {
	t.releaseImagesLater(t.step.DataRestore.Services...)
	seen, err := t.dataPoll(ctx, "the services have their scale back", t.Recoverer.Released)
	if err != nil || t.Data == nil || t.try.givesUp {
		return seen, err
	}
	if t.plan.Recovery != nil {
		t.services.tied = append(t.services.tied, t.waitFor(t.step.DataRestore)...)
		return seen, nil
	}
	return seen, t.awaitRestored(ctx)
}

// startTime is how long services may take to start once their data are back, before that is a complaint.
const startTime = 5 * time.Minute

// awaitRestored waits for the tasks of services whose data are back, and records which have none.
func (t *task) awaitRestored(ctx context.Context) error {
	late, told := t.Clock.Now().Add(startTime), map[string]bool{}
	for _, name := range t.step.DataRestore.Services {
		if t.comesUp(ctx, name, "the data are back", late) {
			continue
		}
		if ctx.Err() != nil || t.stopAsked() {
			return ctx.Err()
		}
		told[name] = true
		if err := t.record(journal.Record{Type: journal.Complain, Service: name, Text: name + " does not have all its tasks, though its data are back"}); err != nil {
			return err
		}
	}
	if t.look(ctx) != nil || t.seen.Swarm == nil {
		return ctx.Err()
	}
	for _, name := range t.step.DataRestore.Services { // a service for which there is no node is waited for by nobody
		if s := t.seen.Swarm.Service(name); s != nil && s.Home == "" && !told[name] && s.Unplaced > 0 && len(s.RunsOn) == 0 {
			if err := t.record(journal.Record{Type: journal.Complain, Text: name + " has its data and no task: the swarm finds no node for it"}); err != nil {
				return err
			}
		}
	}
	return t.untie(ctx, t.step.DataRestore.Services, t.complain)
}

func (t *task) dataPoll(ctx context.Context, what string, has func(context.Context, DataRestore) (bool, string, error)) (string, error) {
	question := func(ctx context.Context) (bool, string, error) { return has(ctx, t.dataRestore()) }
	return t.pollSeen(ctx, what, func(ctx context.Context) (bool, string, error) { return t.noteSeen(t.askSwarm(ctx, question)) })
}

// restoresData tells whether the plan puts the applications' data back.
func restoresData(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Steps, plan.Step.RestoresData)
}

// dataPayload refuses a step that does not say what it is to do.
func dataPayload(s plan.Step) error {
	r := s.DataRestore
	_, isKnown := dataRestoreKinds[s.Kind]
	hasPlace := r.Volume+r.Path != "" || r.Dump.HasCommands()
	lacksSource := (s.Kind == plan.RestoreVolume || s.Kind == plan.RestoreFiles) && (slices.Contains([]string{r.Kind, r.Name, s.Repository}, "") || !hasPlace)
	if !isKnown || slices.Contains([]string{s.Node, r.ID, r.Backup}, "") || lacksSource {
		return fmt.Errorf("step %d (%s %s) does not say what it restores, or where", s.ID, s.Kind, s.Node)
	}
	return applicationsPayload(s)
}

// dataNotReady says of data that can't be put back why, before a service was stopped for
// them.
func dataNotReady(s plan.Step, err error) error {
	id := s.DataRestore.Kind + "." + s.DataRestore.Name
	d, ok := diagnosticOf(err)
	var used *DataUsedError
	switch {
	case errors.As(err, &used):
		d, _ = diagnosticOf(dataUsed(used))
	case !ok:
		d = diag.Diagnostic{Summary: fmt.Sprintf("%s can't be restored on %s", id, s.Node), Detail: words.Sentence(err.Error()),
			Remedy: "Fix what the message names, then run requeen apply again. To restore without it, plan with -exclude=" + id + "."}
	}
	d.Severity, d.Node = diag.Error, s.Node
	d.Detail = strings.TrimSpace(words.Sentence(d.Detail) + " No service was stopped for it.")
	return &RunError{Step: s.ID, Err: err, Diag: d}
}

// outOfAnother adds to the error of a damaged archive how what the restore has still to bring comes
// out of another backup.
func (r *runner) outOfAnother(damaged plan.Step, err error) error {
	var run *RunError
	if !errors.As(err, &run) || !r.damagedData(run) {
		return err
	}
	if back := r.plan.Rollback; back != nil {
		run.Diag.Remedy = words.Sentence(words.Capital(run.Diag.Remedy)) + " To roll back to another backup: requeen apply -restore=ID " + strings.Join(lists.Map(back.Parts, words.Argument), " ")
		return err
	}
	var left []string
	for _, s := range r.plan.Steps {
		if s.Kind == plan.RestoreVolume && s.DataRestore.ID == damaged.DataRestore.ID && !r.journal.Done(s.ID) {
			left = append(left, sourceOf(s))
		}
	}
	run.Diag.Remedy = words.Sentence(words.Capital(run.Diag.Remedy)) + fmt.Sprintf(" Out of an older backup, which requeen backup list names: requeen plan -restore=ID -only=%s -out older.plan, then requeen apply older.plan. Without %s: requeen plan -exclude=%s -out now.plan, then requeen apply now.plan.",
		strings.Join(left, ","), sourceOf(damaged), sourceOf(damaged))
	return err
}
