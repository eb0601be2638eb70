package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// readyData proves the archives before any service is stopped for them. What a recovery
// restores its prepare step proves, where applications run until then.
func (r *runner) readyData(ctx context.Context) error {
	for _, s := range r.plan.Steps {
		restoresIntoLivingSwarm := s.RestoresData() && s.Kind == plan.RestoreVolume && r.plan.Recovery == nil && r.plan.Move == nil
		if !restoresIntoLivingSwarm || r.hasRestoreBegun(s) || r.isGivenUp(s) {
			continue
		}
		r.emit(Event{Type: Note, Text: "checks " + s.DataRestore.Kind + "." + s.DataRestore.Name + " of backup " + s.DataRestore.Backup + " before anything is stopped"})
		if err := r.Recoverer.ReadyData(ctx, r.task(s).dataRestore()); err != nil {
			if err := r.stageFailed(ctx, s, r.outOfAnother(s, dataNotReady(s, err))); err != nil {
				return err
			}
		}
	}
	return nil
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
	if !errors.As(err, &run) || !r.damagedData(run) {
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
	return r.ByStep[s.ID].Met || r.journal.Intended(s.ID) || r.withheldFor(s.DataRestore.ID) || r.isRestored(s)
}
