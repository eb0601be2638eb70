package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// readyData stages the data before any service is stopped for them. What a recovery
// restores its prepare step proves, where applications run until then.
func (r *runner) readyData(ctx context.Context) error {
	for _, s := range r.plan.Steps {
		restoresIntoLivingSwarm := s.RestoresData() && s.Kind == plan.RestoreVolume && r.plan.Recovery == nil && r.plan.Move == nil
		if !restoresIntoLivingSwarm || r.hasRestoreBegun(s) || r.isGivenUp(s) {
			continue
		}
		err := r.task(s).stageData(ctx)
		if r.stopAsked() {
			return ErrInterrupted
		}
		if err != nil {
			if err := r.stageFailed(ctx, s, r.outOfAnother(s, dataNotReady(s, err))); err != nil {
				return err
			}
		}
	}
	return nil
}

// stageData lays a step's data beside their place. A dump has no place, and one inside another restored directory is
// there only after that: those are only checked.
func (t *task) stageData(ctx context.Context) error {
	source := sourceOf(t.step)
	when := " of backup " + t.step.DataRestore.Backup + " before anything is stopped"
	stager, canStage := t.Recoverer.(ports.Stager)
	if !canStage || t.step.DataRestore.Dump != nil || t.mayLieInAnother(t.step) {
		t.runner.emit(Event{Type: Note, Text: t.routine.Mark("checks " + source + when), Routine: t.routine})
		return t.Recoverer.ReadyData(ctx, t.dataRestore())
	}
	if err := t.mayAct(); err != nil {
		return err
	}
	t.runner.emit(Event{Type: Note, Text: t.routine.Mark("prepares " + source + when), Routine: t.routine})
	_, err := unlessStill(ctx, t.step.Timeout(), func(call context.Context, moved func()) (struct{}, error) {
		call, cancel := context.WithCancel(call)
		defer cancel()
		reportedAt := t.Clock.Now()
		report := func(p StoreProgress) {
			if moved(); t.stopAsked() { // the host keeps what it has fetched
				cancel()
			}
			if now := t.Clock.Now(); now.Sub(reportedAt) >= progressEvery {
				reportedAt = now
				t.emit(Event{Type: StepProgress, Text: "prepares " + source + ", " + words.RoundSize(p.Bytes) + " compared or fetched", Overall: t.restoringMeter().overall()})
			}
		}
		t.unpackAhead(ctx)
		if w := t.ahead.unpacking.waves[t.step.ID]; w != nil {
			if err := t.awaitUnpacked(call, w, report); err != nil {
				return struct{}{}, err
			}
		}
		transfer := t.restoringMeter().transfer(source, restoredPart(t.step, t.step.Node))
		defer transfer.end()
		return struct{}{}, stager.StageData(call, t.dataRestore(), transfer.counting(report))
	})
	return err
}

// withheldFor tells whether services are down for a restore already, as after a cut: to read
// the archives once more than their steps do would keep them down for as long again.
func (r *runner) withheldFor(restore string) bool {
	return r.seen.Swarm != nil && slices.ContainsFunc(r.seen.Swarm.Restores, func(o state.RestoreRecord) bool { return o.ID == restore && !o.WithheldAt.IsZero() })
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

// outOfAnother adds to the error of a damaged archive how the data of its application come
// out of another backup.
func (r *runner) outOfAnother(damaged plan.Step, err error) error {
	var run *RunError
	if !errors.As(err, &run) || !r.damagedData(run) || strings.Contains(run.Diag.Remedy, "requeen apply -restore=") { // it offers a copy already
		return err
	}
	own := r.applicationOf(damaged)
	if r.plan.Rollback != nil {
		run.Diag.Remedy = words.Sentence(words.Capital(run.Diag.Remedy)) + " To roll back to another backup: requeen apply -restore=ID " + strings.Join(lists.Map(own.Flags(r.plan), words.Argument), " ")
		return err
	}
	var left []string
	for _, s := range r.plan.Steps {
		if s.Kind == plan.RestoreVolume && own.Has(sourceOf(s)) {
			left = append(left, sourceOf(s))
		}
	}
	run.Diag.Remedy = words.Sentence(words.Capital(run.Diag.Remedy)) + fmt.Sprintf(" Out of an older backup, which requeen backup list names: requeen plan -restore=ID -only=%s -out older.plan, then requeen apply older.plan. Without %s: requeen plan -exclude=%s -out now.plan, then requeen apply now.plan.",
		strings.Join(left, ","), sourceOf(damaged), sourceOf(damaged))
	return err
}

// hasRestoreBegun reports whether this run or an earlier one has begun a step's restore.
func (r *runner) hasRestoreBegun(s plan.Step) bool {
	isJournalled := slices.ContainsFunc(r.plan.Steps[:s.ID], func(o plan.Step) bool {
		return o.DataRestore != nil && o.DataRestore.ID == s.DataRestore.ID && r.journal.Intended(o.ID)
	})
	isRecorded := r.withheldFor(s.DataRestore.ID) || r.isRestored(s)
	return r.ByStep[s.ID].Met || isJournalled || isRecorded
}
