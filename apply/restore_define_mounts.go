package apply

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// makeMounts makes the step's volume or directories. A directory that a host refuses holds up no other
// application: the wait for the services reports those that can't start.
func makeMounts(ctx context.Context, t *task) error {
	maker, can := t.Recoverer.(ports.MountMaker)
	if !can {
		return errors.New("nothing here can make directories or volumes")
	}
	d := t.dataRestore()
	if source := t.step.SharedVolume; source != "" {
		d.Kind, d.Name, _ = strings.Cut(source, ".")
		d.Volume = state.SourceSubject(d.Name)
		return t.acted(ctx, "Making "+source+" on "+t.step.Node, maker.MakeVolume(ctx, d))
	}
	for _, e := range t.step.Excluded {
		err := maker.MakeDirectory(ctx, d, e)
		if err != nil && t.ends(ctx, err) {
			return t.acted(ctx, "Making "+e.Path+" on "+t.step.Node, err)
		}
		if err != nil {
			t.note(t.step, "%s is not made: %s", e.Path, oneText(err))
		}
	}
	return nil
}

// cameWithAnother reports whether an earlier step has restored a source that holds the step's, as the directory
// in which a link's target lies.
func (r *runner) cameWithAnother(s plan.Step, held state.BackupData) bool {
	return slices.ContainsFunc(r.plan.Steps[:s.ID-1], func(o plan.Step) bool {
		isRestored := o.Kind == plan.RestoreVolume && o.Node == s.Node && !r.journal.Outcomes[o.ID].Kept
		hasOwnDisk := held.Layout != nil && held.Layout.Mount != ""
		return isRestored && !hasOwnDisk && held.LiesIn(r.heldSource(o.DataRestore.Backup, sourceOf(o)))
	})
}

// readsDirectory reports whether a directory, named without links, is a found source of the plan's backup.
func (t *task) readsDirectory(dir string) bool {
	return slices.ContainsFunc(t.plan.Steps, func(s plan.Step) bool {
		return s.Data != nil && slices.ContainsFunc(s.Data.Sources, func(d plan.DataSource) bool { return d.Layout != nil && d.Layout.Real == dir })
	})
}
