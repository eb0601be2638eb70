package apply

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

func copiedText(_ context.Context, t *task) (string, error) {
	return fmt.Sprintf("the backup %s is in %s as in %s", t.copying, t.step.Repository, t.step.Copy.From), nil
}

// guardCopy finds which backup it is, and refuses where another run has the lock.
func guardCopy(ctx context.Context, t *task) error {
	if t.copying = cmp.Or(t.step.Copy.ID, t.MadeFor(t.step)); t.copying == "" {
		if err := t.look(ctx); err != nil {
			return err
		}
		t.copying = plan.CopyNow(t.plan, t.step, t.seen)
	}
	if t.copying == "" {
		return t.stale([]plan.Change{change(plan.RepositoryGone, "", "Repository %s holds no verified backup of %s to be copied", t.step.Copy.From, t.step.Backup)})
	}
	return t.stillHolds(ctx)
}

func copyBackup(ctx context.Context, t *task) error {
	copied, err := whileMoving(ctx, t, func(call context.Context, tell func(StoreProgress)) (state.Backup, error) {
		return t.Archive.Copy(call, CopyRequest{Repository: t.step.Repository, From: t.step.Copy.From, ID: t.copying, Backup: t.step.Backup, SwarmID: t.plan.SwarmID}, tell)
	})
	if err == nil {
		t.tidyAfter(ctx, copied)
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	if lost := t.mayAct(); lost != nil {
		return lost
	}
	return notCopied(t.step, t.copying, err)
}

// whileLocked ends a call once a lock is lost.
func (r *runner) whileLocked(call context.Context, cancel func()) {
	for _, h := range r.counting() {
		lost := h.lock.Lost()
		go func() {
			select {
			case <-lost:
				cancel()
			case <-call.Done():
			}
		}()
	}
}

// sentencesOf returns an error's summary and detail.
func sentencesOf(err error) string {
	if d, _ := diagnosticOf(err); d.Summary != "" {
		return words.Sentence(d.Summary) + " " + words.Sentence(d.Detail)
	}
	return words.Sentence(err.Error())
}

// notCopied says that a backup is kept where it is, and what brings it into the other
// repositories.
func notCopied(s plan.Step, id string, err error) error {
	id = cmp.Or(id, "that this plan makes")
	return stepError(s, codeOf(err, diag.RepositoryUnusable), fmt.Sprintf("The backup %s is not in %s", id, s.Repository),
		fmt.Sprintf("%s It is kept in %s, and counts once each of its repositories holds it.", sentencesOf(err), s.Copy.From),
		"Fix what the message names, then run requeen apply again. It copies what is missing, without stopping a manager if the backup is recent enough.", err)
}

// missedLock is the error of a step on a repository that the run goes on without.
func (r *runner) missedLock(s plan.Step) error {
	err := r.locks.missed[s.Repository]
	switch {
	case err == nil || s.RestoresData(): // which only reads there
		return nil
	case !s.OnRepository(): // the backup after a recovery, which needed no repository
		return needsRepository(s.Repository, err)
	case s.Copy == nil:
		return err
	}
	return notCopied(s, r.MadeFor(s), err)
}

func prunedText(_ context.Context, t *task) (string, error) {
	kept := ""
	if t.retained > 0 {
		kept = fmt.Sprintf("; %d can't be removed yet, since a retention policy keeps them", t.retained)
	}
	return fmt.Sprintf("%d of %d were there and are removed%s; %s stays", t.removed, len(t.step.Prune.Remove), kept, t.pruning.Newest), nil
}

// guardPrune refuses where the swarm is another, or the backup that every other may go
// for is not there.
func guardPrune(ctx context.Context, t *task) error {
	return t.guarded(ctx, func() []plan.Change {
		r := t.seen.Repository(t.step.Repository)
		if r == nil || r.Looked != state.Present {
			return []plan.Change{change(plan.RepositoryGone, "", "Repository %s can't be looked at any more", t.step.Repository)}
		}
		now, err := plan.PruneNow(t.plan, t.step, t.seen)
		switch {
		case err != nil:
			return []plan.Change{change(plan.BackupNeeded, "", "What is to be removed can't be judged again: %v", err)}
		case now.Newest == "":
			return []plan.Change{change(plan.BackupNeeded, "", "Repository %s holds no verified backup of %s any more", t.step.Repository, t.step.Backup)}
		case now.Last:
			return []plan.Change{change(plan.BackupNeeded, "", "The backup %s is the newest verified one of %s now", now.Newest, t.step.Backup)}
		}
		t.pruning = now
		return nil
	})
}

// prune removes one backup after the other, and then what cut uploads left.
func prune(ctx context.Context, t *task) error {
	stays := map[string]bool{}
	for _, j := range t.pruning.Stay {
		stays[j.ID] = true
		t.note(t.step, "the backup %s stays after all (%s)", j.ID, j.Reason)
	}
	for i, j := range t.step.Prune.Remove {
		if stays[j.ID] {
			continue
		}
		t.heedInterrupt()
		if err := t.stillHolds(ctx); err != nil {
			return err
		}
		t.emit(Event{Type: StepProgress, Text: fmt.Sprintf("removes %s, %d of %d", j.ID, i+1, len(t.step.Prune.Remove))})
		if err := t.removeBackup(ctx, j.ID); err != nil {
			return err
		}
	}
	if err := t.stillHolds(ctx); err != nil {
		return err
	}
	call, cancel := t.within(ctx)
	defer cancel()
	if err := t.Archive.Sweep(call, t.step.Repository); err != nil && ctx.Err() == nil {
		t.note(t.step, "what cut uploads left could not be swept, which the next backup does: %v", err)
	}
	t.pruneSnapshots(ctx, true)
	return ctx.Err()
}

func (t *task) removeBackup(ctx context.Context, id string) error {
	call, cancel := t.within(ctx)
	defer cancel()
	removed, err := t.Archive.Remove(call, Removal{Repository: t.step.Repository, ID: id, Backup: t.step.Backup, SwarmID: t.plan.SwarmID, Keeps: t.pruning.Newest, Holders: t.pruning.Holders[id]})
	if removed {
		t.removed++
		t.result.Removed = append(t.result.Removed, id)
	}
	var stays *RetainedError
	if errors.As(err, &stays) {
		t.retained++
		t.note(t.step, "%v; a plan after that removes it", stays)
		return nil
	}
	if err == nil || ctx.Err() != nil {
		return err
	}
	done := fmt.Sprintf("This try has removed %d of %d; the others stay as they are.", t.removed, len(t.step.Prune.Remove))
	var gone *NotKeptError
	if errors.As(err, &gone) {
		row, _ := diag.Lookup(diag.RepositoryEmptied)
		return stepError(t.step, diag.RepositoryEmptied, "Repository "+t.step.Repository+" does not hold the backup "+gone.ID+" any more, which was to stay",
			words.Sentence(words.Capital(gone.Reason))+" It was there when the step began, so something else removes or changes what is kept there. "+done, row.Remedy, err)
	}
	return stepError(t.step, codeOf(err, diag.RepositoryUnusable), "The backup "+id+" could not be removed from "+t.step.Repository,
		sentencesOf(err)+" "+done, "Fix what the message names, then continue: requeen apply", err)
}

func (r *runner) addScheduleKinds(table kindTable) {
	addKinds(table, plan.ForSchedule, map[plan.Kind]kind{
		plan.PutSchedule:  {payload: schedulePayload, probe: isScheduled, guard: guardSchedule, act: putSchedule, wait: waitScheduled},
		plan.TakeSchedule: {payload: schedulePayload, probe: isUnscheduled, guard: guardSchedule, act: takeSchedule, wait: waitUnscheduled},
		// These effects may be repeated and check their own outcome, so they need neither a probe nor a wait.
		plan.Authorize: {payload: schedulePayload, guard: guardAccess, act: authorize},
		plan.Revoke:    {payload: schedulePayload, guard: guardAccess, act: revoke},
	})
}

// waitScheduled waits until the schedule is there, whole and rehearsed, and its timer runs.
func waitScheduled(ctx context.Context, t *task) (string, error) {
	what := "the timer of " + t.step.Schedule.Backup + " runs on " + t.step.Node
	return t.pollSeen(ctx, what, func(ctx context.Context) (bool, string, error) { return isScheduled(ctx, t) })
}

// scheduleThere is the step's schedule as its host has it; nil where it has none.
func (t *task) scheduleThere(ctx context.Context) (*state.HostSchedule, error) {
	if err := t.look(ctx); err != nil {
		return nil, err
	}
	h := t.seen.Host(t.step.Node)
	if h == nil || h.Looked != state.Present {
		return nil, fmt.Errorf("%s can't be looked at", t.step.Node)
	}
	return h.Schedule(t.plan.Cluster, t.step.Schedule.Backup), nil
}

func isScheduled(ctx context.Context, t *task) (bool, string, error) {
	s, err := t.scheduleThere(ctx)
	isCurrent := s != nil && s.Declared == t.step.Schedule.Declared && len(s.Stale) == 0 && carries(s, t.step.Schedule.Helpers)
	done := isCurrent && s.Sound() && s.Rehearsal == ""
	return done, "the timer of " + t.step.Schedule.Backup + " runs on " + t.step.Node + t.rehearsed, err
}

// carries reports whether a schedule has the programs for all of the systems.
func carries(s *state.HostSchedule, systems []string) bool {
	return !slices.ContainsFunc(systems, func(system string) bool { return !slices.Contains(s.Helpers, system) })
}

// guardSchedule refuses another machine than was planned for: keys are put there.
func guardSchedule(ctx context.Context, t *task) error {
	err := t.pollHost(ctx, func(ctx context.Context) error {
		_, err := t.scheduleThere(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if list := t.otherMachine(); len(list) > 0 {
		return t.stale(list)
	}
	return t.stillHolds(ctx)
}

// schedules has the effect. An error of a lost connection may come after it was had: so
// the step is begun again by the next apply, which sees what is there.
func (t *task) schedules(ctx context.Context, what string, act func(Scheduler, context.Context, ScheduleAt) error) error {
	call, cancel := t.within(ctx)
	defer cancel()
	err := act(t.Scheduler, call, t.scheduleAt())
	if err == nil || ctx.Err() != nil {
		return err
	}
	return stepError(t.step, codeOf(err, diag.HostUnreachable), what, words.Sentence(err.Error()),
		"Fix what the message names, then continue: requeen apply", err)
}

// scheduleAt is what a port is told of the step.
func (t *task) scheduleAt() ScheduleAt {
	d := t.step.Schedule
	return ScheduleAt{Cluster: t.plan.Cluster, Backup: d.Backup, Repository: t.step.Repository, Node: t.step.Node, At: d.At, TimeZone: d.TimeZone, Helpers: d.Helpers,
		EverySeconds: d.EverySeconds, FreshSeconds: d.FreshSeconds, Exported: d.Exported, Textfile: d.Textfile, Declared: d.Declared,
		Version: t.req.ToolVersion, Token: t.highestLock(), Host: t.host(t.step.Node)}
}

// readySchedules lets the port find what schedules need before the first effect.
func (r *runner) readySchedules(ctx context.Context) error {
	for _, s := range r.plan.Steps {
		if s.Kind != plan.PutSchedule || r.journal.Done(s.ID) || len(r.changes) > 0 {
			continue
		}
		if err := r.Scheduler.ReadySchedule(ctx, r.task(s).scheduleAt()); err != nil {
			return stepError(s, codeOf(err, diag.ScheduleUnplaced), "What the schedule on "+s.Node+" needs is not at hand",
				words.Sentence(err.Error())+" No step was begun.", fixAndApply, err)
		}
	}
	return nil
}

// keepingPayload refuses a step on a repository that does not say what it is about.
func (r *runner) keepingPayload(s plan.Step) error {
	of := s.Repository != "" && s.Backup != "" && r.plan.SwarmID != ""
	switch {
	case s.Kind == plan.PruneBackups && (!of || s.Prune == nil):
		return fmt.Errorf("step %d (%s) does not say which backups of which swarm it removes", s.ID, s.Kind)
	case s.Kind == plan.CopyBackup && (!of || s.Copy == nil || s.Copy.From == ""):
		return fmt.Errorf("step %d (%s) does not say what of which swarm it copies", s.ID, s.Kind)
	}
	return nil
}

// schedulePayload refuses a step that does not say what it is to do.
func schedulePayload(s plan.Step) error {
	if s.Schedule == nil || s.Schedule.Backup == "" || s.Node == "" {
		return fmt.Errorf("step %d (%s) does not say which schedule on which node it is for", s.ID, s.Kind)
	}
	return nil
}

// takeSchedule takes a schedule away from its host. A run of it that is under way has
// no lock, since this one has it, and ends before its files go.
func takeSchedule(ctx context.Context, t *task) error {
	return t.schedules(ctx, "The schedule of "+t.step.Schedule.Backup+" could not be taken from "+t.step.Node, Scheduler.TakeSchedule)
}

func waitUnscheduled(ctx context.Context, t *task) (string, error) {
	what := "the schedule of " + t.step.Schedule.Backup + " is gone from " + t.step.Node
	return t.pollSeen(ctx, what, func(ctx context.Context) (bool, string, error) { return isUnscheduled(ctx, t) })
}

func isUnscheduled(ctx context.Context, t *task) (bool, string, error) {
	s, err := t.scheduleThere(ctx)
	return err == nil && s == nil, "no schedule of " + t.step.Schedule.Backup + " is on " + t.step.Node, err
}
