package apply

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
)

// usedPatience is how long the tasks of services that were withheld may take to end.
const usedPatience = 3 * time.Minute

// restoreVolume puts one volume or directory back, once no task uses it any more.
func restoreVolume(ctx context.Context, t *task) (err error) {
	what := t.step.DataRestore.Kind + "." + t.step.DataRestore.Name
	if t.isFilled() {
		t.restored = t.ahead.filled[t.step.ID]
		return nil
	}
	if err := t.startEarly(ctx); err != nil {
		return err
	}
	t.restored, err = unlessStill(ctx, t.step.Timeout(), func(call context.Context, moved func()) (DataRestored, error) {
		reporter := func(what string) func(StoreProgress) {
			tell := t.tellRestore(what, t.restoringMeter())
			return func(p StoreProgress) {
				moved()
				tell(p)
			}
		}
		transfer := t.restoringMeter().transfer(what, restoredPart(t.step, t.step.Node))
		defer transfer.end()
		if t.step.DataRestore.Dump != nil {
			return t.feedDump(call, transfer.counting(reporter(what)))
		}
		t.unpackAhead(ctx)
		if err := t.fillWave(call, reporter("the data")); err != nil || t.isFilled() {
			return t.ahead.filled[t.step.ID], err
		}
		return t.restoreUnused(call, transfer.counting(reporter(what)))
	})
	return t.outOfAnother(t.step, t.acted(ctx, "Restoring "+what, err))
}

func (t *task) restoreUnused(ctx context.Context, tell func(StoreProgress)) (DataRestored, error) {
	late := t.Clock.Now().Add(usedPatience)
	for told := false; ; told = true {
		restored, err := t.Recoverer.RestoreData(ctx, t.dataRestore(), tell)
		var used *DataUsedError
		if !errors.As(err, &used) {
			return restored, err
		}
		if t.isRestored(t.step) { // its containers have been started since
			return DataRestored{Before: true}, nil
		}
		if len(used.Strangers) > 0 || !t.Clock.Now().Before(late) {
			return restored, dataUsed(used)
		}
		if err := t.stopAgain(ctx, used.Containers); err != nil {
			return restored, err
		}
		if !told {
			if err := t.look(ctx); err != nil {
				return restored, err
			}
			if again := t.letRunAgain(); len(again) > 0 {
				return restored, t.stale(again)
			}
			t.note(t.step, "%s; they are waited for until %s", used.Error(), clock(late))
		}
		if err := t.sleep(ctx, t.req.PollEvery); err != nil {
			return restored, err
		}
		if err := t.mayAct(); err != nil {
			return restored, err
		}
	}
}

// dataUsed is the refusal to replace what a container works on.
func dataUsed(e *DataUsedError) error {
	row, _ := diag.Lookup(diag.DataUsed)
	names := e.Containers
	if len(e.Strangers) > 0 {
		names = e.Strangers
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.DataUsed, Node: e.Node, Summary: row.Title,
		Detail: fmt.Sprintf("%s on %s is in use by %s. Nothing of it was changed", e.Source, e.Node, strings.Join(names, ", ")), Remedy: row.Remedy}
}

// tellRestore tells every so often how far the data have come.
func (t *task) tellRestore(what string, m *meter) func(StoreProgress) {
	told := t.Clock.Now()
	return func(p StoreProgress) {
		t.heedInterrupt()
		if now := t.Clock.Now(); now.Sub(told) >= progressEvery {
			told = now
			total := " read" // restic's stored size is not known beforehand
			if p.Total > 0 {
				total = " of " + words.RoundSize(p.Total)
			}
			t.emit(Event{Type: StepProgress, Text: fmt.Sprintf("restores %s, %s%s", what, words.RoundSize(p.Bytes), total), Overall: m.overall()})
		}
	}
}

func waitRestored(_ context.Context, t *task) (string, error) {
	r, d := t.restored, t.step.DataRestore
	aside := asideWords(r, d.Dump != nil)
	t.kept = r.Kept
	if t.plan.Rollback != nil { // the last lines have the undo, and status has the paths
		t.routine.Mark(strings.TrimPrefix(aside, "; "))
	}
	switch {
	case r.Kept && t.cameWithAnother(t.step, t.heldSource(d.Backup, sourceOf(t.step))):
		return t.routine.Mark("it came with the directory that it lies in"), nil
	case r.Kept:
		return fmt.Sprintf("kept as it is, for %s holds something; to replace it: requeen plan -restore=%s -only=%s.%s", r.Place, d.Backup, d.Kind, d.Name), nil
	case r.Before:
		return t.routine.Mark("it was restored before") + aside, nil
	case len(t.journal.Complaints[t.step.ID]) > 0 && d.Dump == nil:
		return "the readable files are in " + r.Place + aside, nil
	case d.Dump != nil:
		return d.Dump.Service + " has taken the dump" + aside, nil
	}
	return t.routine.Mark(fmt.Sprintf("%d files are in %s", r.Files, r.Place)) + aside, nil
}

// asideWords names the data that were set aside. Files that equal the backup's may be missing there.
func asideWords(r DataRestored, isWhole bool) string {
	switch {
	case len(r.Asides) == 0:
		return ""
	case !isWhole:
		return "; the former files that differed are in " + strings.Join(r.Asides, ", ")
	}
	return "; what was there is in " + strings.Join(r.Asides, ", ")
}
