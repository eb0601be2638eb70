package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/progress"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// guardData refuses where the swarm or a host is another than the plan's.
func guardData(ctx context.Context, t *task) error {
	return t.guarded(ctx, func() []plan.Change {
		var list []plan.Change
		for _, name := range t.step.With {
			list = append(list, t.otherMachineOf(name)...)
		}
		return list
	})
}

// readingPayload refuses a step on the data of a backup that does not say of which.
func readingPayload(s plan.Step) error {
	if s.Data == nil || s.Kind == plan.ArchiveData && (s.Backup == "" || len(s.Data.Sources) == 0) {
		return fmt.Errorf("step %d (%s) does not say of what it is", s.ID, s.Kind)
	}
	return nil
}

// quiesce runs what comes before and brings the applications to rest.
func quiesce(ctx context.Context, t *task) error {
	for _, c := range t.step.Data.Commands {
		if err := t.before(ctx, c); err != nil {
			if err := t.without(ctx, err, func(s plan.DataSource) bool { return s.ID() == c.Source }); err != nil {
				return err
			}
		}
	}
	return t.restServices(ctx)
}

// ends tells whether an error is one of the whole run, and says nothing of the data.
func (r *runner) ends(ctx context.Context, err error) bool {
	lacksLock := r.mayAct() != nil || isA[*LockLostError](err) || isHeld(err)
	return ctx.Err() != nil || lacksLock || errors.Is(err, ErrInterrupted)
}

// toRead are the step's sources that are not left out.
func (t *task) toRead() []plan.DataSource {
	return lists.Filter(t.step.Data.Sources, func(s plan.DataSource) bool {
		return s.LeftOut == "" && !t.journal.Data[t.sequence.Reading()][s.ID()].Data.Missing
	})
}

// without leaves the sources out that an error concerns. Where one of them must not be
// missing, the error is the step's.
func (t *task) without(ctx context.Context, err error, concerns func(plan.DataSource) bool) error {
	if t.ends(ctx, err) {
		return err
	}
	list := lists.Filter(t.toRead(), concerns)
	if len(list) == 0 || slices.ContainsFunc(list, func(s plan.DataSource) bool { return !s.Continue }) {
		return t.dataFailed("The applications of "+sourcesOf(t.step)+" could not be brought to rest", err)
	}
	for _, s := range list {
		if err := t.leaveOut(s, t.sequence.Reading(), "its application could not be brought to rest: "+whatHappened(err)); err != nil {
			return err
		}
	}
	return nil
}

// whatHappened is an error without what to do about it.
func whatHappened(err error) string {
	if d, is := diagnosticOf(err); is {
		return strings.TrimSpace(words.Sentence(d.Summary) + " " + d.Detail)
	}
	return oneText(err)
}

func oneText(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

func sourcesOf(s plan.Step) string {
	names := lists.Map(s.Data.Sources, plan.DataSource.ID)
	return strings.Join(names, ", ")
}

func (t *task) dataFailed(summary string, err error) error {
	row, _ := diag.Lookup(diag.DataNotRead)
	return stepError(t.step, codeOf(err, diag.DataNotRead), summary, words.Sentence(words.Capital(whatHappened(err))), row.Remedy, err)
}

// leaveOut journals that the backup goes on without a source.
func (t *task) leaveOut(s plan.DataSource, step int, why string) error {
	return t.recordData(step, StoredData{Data: t.missingData(s, why)})
}

// missingData reports that the backup goes on without a source, and returns its entry for the manifest.
func (t *task) missingData(s plan.DataSource, why string) state.BackupData {
	t.note(t.step, "the backup is made without %s: %s", s.ID(), why)
	d := t.backupData(s)
	d.Missing, d.Skipped, d.Failure, d.Consistency = true, s.LeftOut != "", why, ""
	return d
}

// recordData journals what became of a source, as an outcome that the manifest is made of.
func (t *task) recordData(step int, d StoredData) error {
	return t.record(journal.Record{Type: journal.Data, Of: step, Data: &d})
}

// backupData is what is known of a source before it is read.
func (t *task) backupData(s plan.DataSource) state.BackupData {
	d := state.BackupData{Kind: s.Kind, Name: s.Name, Node: s.Node, Volume: s.Volume, Path: s.Path, Consistency: s.Consistency, Quiesced: slices.Clone(s.Quiesce),
		Exclude: s.Exclude, Found: s.Found, File: s.File, Shared: s.Shared, Containers: s.Containers, Dump: s.Dump, Layout: s.Layout,
		Application: s.Application, OtherApplications: s.OtherApplications, Owned: s.Owned, MayShrink: s.MayShrink, Crashing: s.Crashing, Unused: s.Unused}
	if s.Anonymous {
		d.Anonymous = s.Volume
	}
	if s.Image != nil {
		image := *s.Image // the reading adds to it
		d.Image = &image
	}
	if h := t.seen.Host(s.Node); h != nil {
		d.Machine, d.NodeID = state.MachineMark(h.MachineID), h.NodeID()
	}
	return d
}

// serviceUp gives a service its tasks back that a cut try of this step has brought to
// rest: a command that comes before is to run in one of them. What else is wrong with the
// service the command says itself.
func (t *task) serviceUp(ctx context.Context, name string) error {
	if name == "" {
		return nil
	}
	if _, _, err := t.quiescedNow(ctx, name); err != nil { // it is not at rest, or nobody knows
		return ctx.Err()
	}
	if err := t.tellService(ctx, "Giving the service "+name+" its scale back", name, t.resume); err != nil {
		return err
	}
	return t.awaitTasks(ctx, name)
}

// dataPatience is how old the data of a backup may be when its manager is stopped: what
// a try has read that was cut before that is read anew.
const dataPatience = time.Hour

// readAnew forgets what a cut try has read of data that are to be of one moment, and was cut
// before it had read all of them: the services may have run since. It also forgets what was
// read too long before the stop that is still to come.
func (r *runner) readAnew(q *progress.Sequence) error {
	for _, d := range q.Data {
		why := r.outdated(d)
		if why == "" {
			continue
		}
		r.note(d.First(), "reads %s anew: %s", sourcesOf(d.First()), why)
		if err := r.task(d.First()).record(journal.Record{Type: journal.Restart}); err != nil {
			return err
		}
	}
	return nil
}

// outdated is why data that were read do not count any more, "" where they do.
func (r *runner) outdated(d *progress.Sequence) string {
	if d.First().Kind == plan.Quiesce && r.journal.Done(d.First().ID) && !r.journal.Done(d.Reading()) {
		return "the run was cut before all of it was read, which is to be of one moment"
	}
	for _, stored := range r.journal.Data[d.Reading()] {
		if at := stored.Data.TakenAt; !at.IsZero() && r.Clock.Now().Sub(at) > dataPatience {
			return "it was read at " + clock(at) + ", and the backup's manager is still to be stopped"
		}
	}
	return ""
}

var errNoEffects = errors.New("the run has lost its lock and changes nothing any more")

// bringApplicationsBack ends what was brought to rest, at the end of a run that does not
// come to its resume step, and lets it begin anew with the next try. Whatever the journal
// says, or can't be told any more, services of which an earlier try may have taken the tasks
// away get their scale back too.
//
// Without its lock a run leaves that to the next one: another may be reading the data now.
func (r *runner) bringApplicationsBack(ctx context.Context, effects bool) string {
	var back, resting []string
	for _, s := range r.plan.Steps {
		q := r.ByStep[s.ID]
		if s.Kind != plan.Resume || q == nil || !q.OnData || r.journal.Done(s.ID) {
			continue
		}
		t := r.task(s)
		if !r.Begun(q) && (!effects || !r.result.Resumed || !t.leftAtRest(ctx)) {
			continue
		}
		asleep, err := s.Data.Services, errNoEffects
		if effects {
			asleep, err = t.wake(ctx)
		}
		if len(asleep) > 0 {
			t.note(s, "%s may be at rest still: %v", strings.Join(asleep, ", "), err)
		}
		if effects {
			if err == nil {
				_ = t.awaitServices(ctx) // it has told what it found
			}
			// Where the journal can't be written the next try finds one that was cut, and
			// begins anew by itself.
			if t.afterwards(ctx) == nil && err == nil {
				_ = r.task(q.First()).record(journal.Record{Type: journal.Restart})
			}
		}
		resting = append(resting, asleep...)
		back = append(back, lists.Filter(s.Data.Services, func(name string) bool { return !slices.Contains(asleep, name) })...)
	}
	var texts []string
	switch len(back) {
	case 0:
	case 1:
		texts = append(texts, "The service "+back[0]+" has its scale back.")
	default:
		texts = append(texts, "The services "+strings.Join(back, ", ")+" have their scale back.")
	}
	if len(resting) > 0 {
		texts = append(texts, "The services "+strings.Join(resting, ", ")+" may be at rest still; requeen apply gives them their scale back, and so does the next plan.")
	}
	return strings.Join(texts, " ")
}

// before runs a command that comes before its data are read; where it is to run in a
// service that a cut try has brought to rest, that has its tasks again first.
func (t *task) before(ctx context.Context, c plan.DataCommand) error {
	if err := t.serviceUp(ctx, c.Service); err != nil {
		return err
	}
	return t.dataCommand(ctx, c)
}

// afterwards runs the commands that come after. By then the data are read, or given up,
// and the services have their scale: one that fails keeps nothing else from being done,
// and is told at the run's end.
func (t *task) afterwards(ctx context.Context) error {
	for _, c := range t.step.Data.Commands {
		err := t.dataCommand(ctx, c)
		if err == nil {
			continue
		}
		if t.ends(ctx, err) {
			return err
		}
		t.note(t.step, "%v", err)
		if t.mayFail(c) {
			continue
		}
		if err := t.record(journal.Record{Type: journal.Complain, Text: oneText(err)}); err != nil {
			return err
		}
	}
	return nil
}

// mayFail tells whether the run succeeds without what is done for a command's source.
func (t *task) mayFail(c plan.DataCommand) bool {
	return slices.ContainsFunc(t.step.Data.Sources, func(s plan.DataSource) bool { return s.ID() == c.Source && s.Continue })
}

// dataCommand runs a command of the plan within its own time.
func (t *task) dataCommand(ctx context.Context, c plan.DataCommand) error {
	if err := t.stillHolds(ctx); err != nil {
		return err
	}
	call, cancel := context.WithTimeout(ctx, time.Duration(c.TimeoutSeconds)*time.Second+callTimeout)
	defer cancel()
	cmd := DataCommand{Cluster: t.plan.Cluster, Token: t.highestLock(), Node: c.Node, Service: c.Service, Args: c.Args, Seconds: c.TimeoutSeconds, Host: t.host(c.Node)}
	t.note(t.step, "runs %q for %s", strings.Join(c.Args, " "), c.Source)
	if err := t.Data.RunDataCommand(call, cmd); err != nil {
		return fmt.Errorf("the command %q of %s: %w", strings.Join(c.Args, " "), c.Source, err)
	}
	return nil
}
