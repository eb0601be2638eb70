package apply

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// guardRestoreFiles refuses a source that another run has begun to restore as a whole: it would set the files aside.
func guardRestoreFiles(ctx context.Context, t *task) error {
	defer t.boundWaits(min(answerPatience, t.step.Timeout()))()
	return t.guarded(ctx, func() []plan.Change {
		for _, r := range t.seen.Swarm.Restores {
			if plan.NamedBy(r.Sources, sourceOf(t.step)) {
				return []plan.Change{change(plan.RunBegun, t.step.Node, "A restore of all of %s has begun since the plan was made", sourceOf(t.step))}
			}
		}
		return nil
	})
}

// restoreFiles puts single files back. A failure ends the run: nothing waits for it, and the same command repeats it.
func restoreFiles(ctx context.Context, t *task) (err error) {
	restorer, can := t.Recoverer.(ports.FilesRestorer)
	if !can {
		return errors.New("nothing here can put single files back")
	}
	transfer := t.restoringMeter().transfer("files of "+sourceOf(t.step), restoredPart(t.step, t.step.Node))
	defer transfer.end()
	r, report := t.step.DataRestore, transfer.counting(t.tellRestore(transfer.name, transfer.meter))
	t.files, err = unlessStill(ctx, t.step.Timeout(), func(call context.Context, moved func()) (ports.FilesRestored, error) {
		return restorer.RestoreFiles(call, t.dataRestore(), r.Paths, r.Bytes, func(p StoreProgress) {
			moved()
			report(p)
		})
	})
	cause, _ := diagnosticOf(err)
	err = t.acted(ctx, "Putting files back into "+sourceOf(t.step), err)
	if failure := new(RunError); errors.As(err, &failure) {
		traitsOf(failure).plansAnew = true
		if cause.Remedy == "" {
			failure.Diag.Remedy = "Fix what the message names, then repeat the command."
		}
		if t.files.Added+t.files.Replaced+len(t.files.Asides) > 0 {
			failure.Diag.Detail += " Until then: " + words.Sentence(filesWords(t.files))
		}
	}
	return err
}

func waitFiles(_ context.Context, t *task) (string, error) {
	if len(t.step.DataRestore.Routes) > 0 && t.files.Added+t.files.Replaced == 0 {
		return "no redirect or login is missing", nil
	}
	return filesWords(t.files), nil
}

// filesWords says how many files are back, and where the replaced ones are.
func filesWords(f ports.FilesRestored) string {
	text := words.Count(f.Added+f.Replaced, "file is", "files are") + " back"
	if f.Unchanged > 0 {
		text += fmt.Sprintf(", and %d %s as in the backup already", f.Unchanged, words.Plural(f.Unchanged, "was", "were"))
	}
	if len(f.Asides) > 0 {
		text += "; what was there is in " + strings.Join(f.Asides, ", ")
	}
	return text
}
