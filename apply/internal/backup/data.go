package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/scaling"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// dataTask is a step on the data of applications.
type dataTask struct {
	*step.Task
	runner   *Runner
	services *scaling.Task
}

func (r *Runner) newDataTask(t *step.Task) *dataTask { return &dataTask{t, r, r.Services.ForStep(t)} }

func (r *Runner) dataTask(s document.Step) *dataTask { return r.newDataTask(r.NewTask(s)) }

// guardData refuses where the swarm or a host is another than the plan's.
func guardData(ctx context.Context, t *dataTask) error {
	return t.CheckPreconditions(ctx, func() []stale.Change {
		return slices.Concat(lists.Map(t.Step.With, t.DetectMachineChangeOf)...)
	})
}

// readingPayload refuses a step on the data of a backup that does not say of which.
func readingPayload(s document.Step) error {
	if s.Data == nil || s.Kind == document.ArchiveData && (s.Backup == "" || len(s.Data.Sources) == 0) {
		return fmt.Errorf("step %d (%s) does not name its data", s.ID, s.Kind)
	}
	return nil
}

// quiesce runs what comes before and brings the applications to rest.
func quiesce(ctx context.Context, t *dataTask) error {
	for _, c := range t.Step.Data.Commands {
		if err := t.before(ctx, c); err != nil {
			if err := t.without(ctx, err, func(s document.DataSource) bool { return s.ID() == c.Source }); err != nil {
				return err
			}
		}
	}
	return t.stopServicesOrOmitSources(ctx)
}

// toRead are the step's sources that are not left out.
func (t *dataTask) toRead() []document.DataSource {
	return lists.Filter(t.Step.Data.Sources, func(s document.DataSource) bool {
		return s.LeftOut == "" && !t.Journal.Data[t.Sequence.Reading()][s.ID()].Data.Missing
	})
}

// without leaves the sources out that an error concerns. Where one of them must not be
// missing, the error is the step's.
func (t *dataTask) without(ctx context.Context, err error, concerns func(document.DataSource) bool) error {
	if t.MustEndRun(ctx, err) {
		return err
	}
	list := lists.Filter(t.toRead(), concerns)
	if len(list) == 0 || slices.ContainsFunc(list, func(s document.DataSource) bool { return !s.Continue }) {
		return t.dataFailed("The applications that use "+sourcesOf(t.Step)+" could not be stopped", err)
	}
	for _, s := range list {
		if err := t.leaveOut(s, t.Sequence.Reading(), "its application could not be brought to rest: "+runerr.WhatHappened(err)); err != nil {
			return err
		}
	}
	return nil
}

func sourcesOf(s document.Step) string {
	names := lists.Map(s.Data.Sources, document.DataSource.ID)
	return strings.Join(names, ", ")
}

func (t *dataTask) dataFailed(summary string, err error) error {
	if failure, is := errors.AsType[*runerr.RunError](err); is && failure.Diag.Code == diag.NoHolder {
		return failure
	}
	return runerr.OfStep(t.Step, runerr.CodeOf(err, diag.DataNotRead), summary, words.Sentence(words.Capital(runerr.WhatHappened(err))), diag.Remedy(diag.DataNotRead), err)
}

// leaveOut journals that the backup goes on without a source.
func (t *dataTask) leaveOut(s document.DataSource, step int, why string) error {
	return t.recordData(step, ports.StoredData{Data: t.missingData(s, why)})
}

// omitSourcesAsPlanned journals that the backup continues without the sources that the plan omits, and reports each
// reason once.
func (t *dataTask) omitSourcesAsPlanned() error {
	for _, s := range lists.Filter(t.toRead(), t.isUndoOfFailedApplication) {
		if err := t.recordData(t.Step.ID, ports.StoredData{Data: t.missingEntry(s, "it is not restored")}); err != nil {
			return err
		}
	}
	omitted := lists.Filter(t.Step.Data.Sources, func(s document.DataSource) bool {
		_, isJournalled := t.Journal.Data[t.Step.ID][s.ID()]
		return !isJournalled && s.LeftOut != ""
	})
	for _, group := range words.GroupBy(omitted, func(s document.DataSource) string { return s.LeftOut }) {
		t.noteMissingSources(group, group[0].LeftOut)
		for _, s := range group {
			if err := t.recordData(t.Step.ID, ports.StoredData{Data: t.missingEntry(s, s.LeftOut)}); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *dataTask) noteMissingSources(sources []document.DataSource, why string) {
	t.Note(t.Step, "the backup continues without %s: %s", words.Few(lists.Map(sources, document.DataSource.ID), 8), why)
}

// missingData reports that the backup goes on without a source, and returns its entry for the manifest.
func (t *dataTask) missingData(s document.DataSource, why string) state.BackupData {
	t.noteMissingSources([]document.DataSource{s}, why)
	return t.missingEntry(s, why)
}

// missingEntry returns the manifest's entry for a source that the backup lacks.
func (t *dataTask) missingEntry(s document.DataSource, why string) state.BackupData {
	d := t.backupData(s)
	d.Missing, d.Skipped, d.Failure, d.Consistency = true, s.LeftOut != "", why, ""
	return d
}

// recordData journals what became of a source, as an outcome that the manifest is made of.
func (t *dataTask) recordData(step int, d ports.StoredData) error {
	return t.Record(journal.Record{Type: journal.Data, Of: step, Data: &d})
}

// backupData is what is known of a source before it is read.
func (t *dataTask) backupData(s document.DataSource) state.BackupData {
	d := state.BackupData{Kind: s.Kind, Name: s.Name, Node: s.Node, Volume: s.Volume, Path: s.Path, Consistency: s.Consistency, Quiesced: slices.Clone(s.Quiesce),
		Exclude: s.Exclude, Found: s.Found, File: s.File, Shared: s.Shared, Containers: s.Containers, Dump: s.Dump, Layout: s.Layout,
		Application: s.Application, OtherApplications: s.OtherApplications, Owned: s.Owned, MayShrink: s.MayShrink, Crashing: s.Crashing, Unused: s.Unused,
		IsLeftBehind: s.IsLeftBehind, AwayOn: s.AwayOn, Durability: s.Durability, UnsafeStores: s.UnsafeStores}
	d.DeclaredNode = s.DeclaredNode
	if s.Anonymous {
		d.Anonymous = s.Volume
	}
	if s.Image != nil {
		image := *s.Image // the reading adds to it
		d.Image = &image
	}
	if h := t.LatestObservation.Host(s.Node); h != nil {
		d.Machine, d.NodeID = state.MachineMark(h.MachineID), h.NodeID()
	}
	return d
}

// serviceUp gives a service its tasks back that a cut try of this step has brought to
// rest: a command that comes before is to run in one of them. What else is wrong with the
// service the command says itself.
func (t *dataTask) serviceUp(ctx context.Context, name string) error {
	if name == "" {
		return nil
	}
	if _, _, err := t.services.HasNoTasksLeft(ctx, name); err != nil { // it is not at rest, or nobody knows
		return ctx.Err()
	}
	if err := t.services.ChangeService(ctx, "Scaling service "+name+" back up", name, t.services.ScaleBackUp); err != nil {
		return err
	}
	return t.awaitSchedulableTasks(ctx, name)
}

// readAnew forgets what a cut try has read of data that are to be of one moment, and was cut
// before it had read all of them: the services may have run since. It also forgets what was
// read too long before the stop that is still to come.
func (r *Runner) readAnew(q *progress.Sequence) error {
	for _, d := range q.Data {
		why := r.outdated(d)
		if why == "" {
			continue
		}
		r.Note(d.First(), "Reading %s again, because %s", sourcesOf(d.First()), why)
		if err := r.dataTask(d.First()).Record(journal.Record{Type: journal.Restart}); err != nil {
			return err
		}
	}
	return nil
}

// outdated is why data that were read do not count any more, "" where they do.
func (r *Runner) outdated(d *progress.Sequence) string {
	if d.First().Kind == document.Quiesce && r.Journal.Done(d.First().ID) && !r.Journal.Done(d.Reading()) {
		return "the run was interrupted, and all of this data must be from the same point in time"
	}
	for _, stored := range r.Journal.Data[d.Reading()] {
		if at := stored.Data.TakenAt; !at.IsZero() && r.Clock.Now().Sub(at) > runstate.MaxBackupDataAge {
			return "it was read at " + step.TimeOfDay(at) + ", too long before the swarm state is copied"
		}
	}
	return ""
}

// RestartStoppedServices ends what was brought to rest, at the end of a run that does not
// come to its resume step, and lets it begin anew with the next try. Whatever the journal
// says, or can't be told any more, services of which an earlier try may have taken the tasks
// away get their scale back too.
//
// Without its lock a run leaves that to the next one: another may be reading the data now.
func (r *Runner) RestartStoppedServices(ctx context.Context, effects bool) string {
	var back, resting []string
	for _, s := range r.Plan.Steps {
		q := r.Progress.ByStep[s.ID]
		if s.Kind != document.Resume || q == nil || !q.OnData || r.Journal.Done(s.ID) {
			continue
		}
		t := r.dataTask(s)
		if !r.Progress.Begun(q) && (!effects || !r.Result.Resumed || !t.hasServiceLeftAtZero(ctx)) {
			continue
		}
		asleep, err := s.Data.Services, runerr.ErrNoEffects
		if effects {
			asleep, err = t.services.ScaleAllBackUp(ctx)
		}
		if len(asleep) > 0 {
			t.Note(s, "%s may still be scaled to 0: %v", strings.Join(asleep, ", "), err)
		}
		if effects {
			if err == nil {
				_ = t.awaitTasksAndJournalMissing(ctx) // it has told what it found
			}
			// Where the journal can't be written the next try finds one that was cut, and
			// begins anew by itself.
			if t.afterwards(ctx) == nil && err == nil {
				_ = r.dataTask(q.First()).Record(journal.Record{Type: journal.Restart})
			}
		}
		resting = append(resting, asleep...)
		back = append(back, lists.Filter(s.Data.Services, func(name string) bool { return !slices.Contains(asleep, name) })...)
	}
	var texts []string
	switch len(back) {
	case 0:
	case 1:
		texts = append(texts, "Service "+back[0]+" was scaled back up.")
	default:
		texts = append(texts, "Services "+strings.Join(back, ", ")+" were scaled back up.")
	}
	if len(resting) > 0 {
		texts = append(texts, "These services may still be scaled to 0: "+strings.Join(resting,
			", ")+". The next requeen apply scales them back up.")
	}
	return strings.Join(texts, " ")
}

// before runs a command that comes before its data are read; where it is to run in a
// service that a cut try has brought to rest, that has its tasks again first.
func (t *dataTask) before(ctx context.Context, c document.DataCommand) error {
	if err := t.serviceUp(ctx, c.Service); err != nil {
		return err
	}
	return t.dataCommand(ctx, c)
}

// afterwards runs the commands that come after. By then the data are read, or given up,
// and the services have their scale: one that fails keeps nothing else from being done,
// and is told at the run's end.
func (t *dataTask) afterwards(ctx context.Context) error {
	for _, c := range t.Step.Data.Commands {
		err := t.dataCommand(ctx, c)
		if err == nil {
			continue
		}
		if t.MustEndRun(ctx, err) {
			return err
		}
		t.Note(t.Step, "%v", err)
		if t.mayFail(c) {
			continue
		}
		if err := t.Record(journal.Record{Type: journal.Complain, Text: runerr.OneText(err)}); err != nil {
			return err
		}
	}
	return nil
}

// mayFail tells whether the run succeeds without what is done for a command's source.
func (t *dataTask) mayFail(c document.DataCommand) bool {
	return slices.ContainsFunc(t.Step.Data.Sources, func(s document.DataSource) bool { return s.ID() == c.Source && s.Continue })
}

// dataCommand runs a command of the plan within its own time.
func (t *dataTask) dataCommand(ctx context.Context, c document.DataCommand) error {
	if err := t.Locks.StillHolds(ctx); err != nil {
		return err
	}
	call, cancel := context.WithTimeout(ctx, time.Duration(c.TimeoutSeconds)*time.Second+runstate.HostCallTimeout)
	defer cancel()
	cmd := ports.DataCommand{Cluster: t.Plan.Cluster, Token: t.Locks.HighestLock(), Node: c.Node, Service: c.Service, Args: c.Args, Seconds: c.TimeoutSeconds, Host: t.LastObservedHost(c.Node)}
	t.Note(t.Step, "Running %q for %s", strings.Join(c.Args, " "), c.Source)
	if err := t.runner.Data.RunDataCommand(call, cmd); err != nil {
		return fmt.Errorf("the command %q of %s: %w", strings.Join(c.Args, " "), c.Source, err)
	}
	return nil
}

// readsDirectory reports whether a directory, named without links, is a found source of the plan's backup.
func (t *dataTask) readsDirectory(dir string) bool {
	return slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
		return s.Data != nil && slices.ContainsFunc(s.Data.Sources, func(d document.DataSource) bool { return d.Layout != nil && d.Layout.Real == dir })
	})
}
