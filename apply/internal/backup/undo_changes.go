package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/internal/progress"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// undoChangesTask is a step that catches or stores the last changes of an undo.
type undoChangesTask struct {
	*step.Task
	runner  *Runner
	outcome string
}

func (r *Runner) newUndoChangesTask(t *step.Task) *undoChangesTask {
	return &undoChangesTask{Task: t, runner: r}
}

func (r *Runner) registerUndoChangesKinds(table step.ImplementationTable) {
	describe := func(_ context.Context, t *undoChangesTask) (string, error) { return t.outcome, nil }
	step.Register(table, document.ForUndo, r.newUndoChangesTask, map[document.Kind]step.Kind[*undoChangesTask]{
		// The application is down, so this step asks only the hosts. It changes none of their data, and each checks its identity.
		document.CatchChanges: {Validate: r.validateCatch, Act: catchChanges, Wait: describe},
		document.StoreChanges: {IsAlreadyDone: hasNoChangesToStore, Act: storeChanges, Wait: describe},
	})
}

func (r *Runner) validateCatch(s document.Step) error {
	if !slices.ContainsFunc(r.Plan.Steps[:s.ID], func(o document.Step) bool { return o.Kind == document.Verify && o.IsForUndo() }) {
		return fmt.Errorf("step %d (%s): no undo is stored before it", s.ID, s.Kind)
	}
	return nil
}

// ownUndo returns the steps of the undo's backup, or nil.
func (r *Runner) ownUndo() *progress.Sequence {
	return lists.Find(r.Progress.Backups, func(q *progress.Sequence) bool { return q.First().IsForUndo() })
}

// awaitsCatch reports whether the step reads a source whose last changes a later step catches.
func (t *dataTask) awaitsCatch(s document.DataSource) bool {
	return t.Step.IsForUndo() && t.Plan.StepOf(document.CatchChanges).ID != 0 && s.Image == nil
}

func (r *Runner) undoOnHost(backupID, node string) ports.UndoOnHost {
	return ports.UndoOnHost{BackupID: backupID, Node: node, MachineID: r.LastObservedHost(node).MachineID}
}

// catchChanges makes the hosts keep what has changed since the undo's sources were read, and journals the sources of
// those hosts that keep something. If a host can't do that, the sources are read again.
func catchChanges(ctx context.Context, t *undoChangesTask) error {
	undo := t.runner.ownUndo()
	files := lists.Filter(t.Progress.DataOf(undo), func(d ports.StoredData) bool { return !d.Data.Missing && d.Data.Image == nil })
	byNode := words.GroupBy(files, func(d ports.StoredData) string { return d.Data.Node })
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	hasChanges, failures := parallel.MapWithErrors(byNode, parallel.Unlimited, func(list []ports.StoredData) (bool, error) {
		node := list[0].Data.Node
		if slices.ContainsFunc(list, func(d ports.StoredData) bool { return !d.Object.InRestic() }) {
			return false, errors.New("requeen can't run on " + node)
		}
		sources := lists.Map(list, func(d ports.StoredData) state.BackupData { return d.Data })
		return t.runner.Undos.CatchChanges(call, t.runner.undoOnHost(undo.ID, node), sources)
	})
	if err := cmp.Or(failures...); err != nil {
		if t.MustEndRun(ctx, err) {
			return err
		}
		t.Note(t.Step, "Reading the data again for the undo, because its last changes can't be kept on the host: %s",
			runerr.OneText(err))
		return t.WrapActionError(ctx, "Storing the undo", t.readAgain(ctx, undo, byNode))
	}
	t.outcome = t.Routine.Mark("nothing has changed since the undo was read")
	for i, list := range byNode {
		for _, d := range list {
			if !hasChanges[i] {
				break
			}
			t.outcome = t.Routine.Mark("the last changes are kept for the undo")
			if err := t.runner.newDataTask(t.Task).recordData(t.Step.ID, d); err != nil {
				return err
			}
		}
	}
	return nil
}

// readAgain completes the undo while the application is stopped, by reading its files as any backup does.
func (t *undoChangesTask) readAgain(ctx context.Context, undo *progress.Sequence, byNode [][]ports.StoredData) error {
	c := t.newCompletion(undo.ID, t.Progress.DataOf(undo))
	planned := map[string]ports.DataRequest{}
	for _, q := range undo.Data {
		reader := &reading{t: t.runner.dataTask(q.First()), sideBySide: len(byNode) > 1}
		for _, s := range q.First().Data.Sources {
			req := reader.request(s)
			req.ID, req.AwaitsCatch = c.NewID, false
			planned[s.ID()] = req
		}
	}
	if err := t.Locks.StillHolds(ctx); err != nil {
		return err
	}
	for _, list := range byNode {
		requests := lists.Map(list, func(d ports.StoredData) ports.DataRequest { return planned[d.Data.ID()] })
		results, err := runTransferWithStallTimeout(ctx, t.Task,
			func(call context.Context, report func(ports.StoreProgress)) ([]ports.DataResult, error) {
				results := t.runner.Data.StoreTogether(call, requests, func(_ int, p ports.StoreProgress) { report(p) })
				return results, cmp.Or(lists.Map(results, func(r ports.DataResult) error { return r.Err })...)
			})
		if err != nil {
			return err
		}
		for i, result := range results {
			result.Stored.Data.Apart, result.Stored.Data.Places = result.Stored.Apart, list[i].Data.Places
			c.Reread = append(c.Reread, result.Stored)
		}
	}
	err := t.complete(ctx, c)
	if err == nil {
		t.runner.dropChanges(ctx, undo)
	}
	return err
}

func (t *undoChangesTask) newCompletion(backupID string, data []ports.StoredData) ports.UndoCompletion {
	return ports.UndoCompletion{
		Repository: t.Step.Repository, BackupID: backupID, NewID: t.Request.NewID(t.Clock.Now().UTC()), Data: data,
	}
}

// complete stores the backup that takes the undo's place.
func (t *undoChangesTask) complete(ctx context.Context, c ports.UndoCompletion) error {
	if err := t.Locks.StillHolds(ctx); err != nil {
		return err
	}
	b, err := runTransferWithStallTimeout(ctx, t.Task, func(call context.Context, report func(ports.StoreProgress)) (state.Backup, error) {
		return t.runner.Undos.CompleteUndo(call, c, report)
	})
	if err != nil {
		return err
	}
	t.runner.undo = &b
	t.outcome = fmt.Sprintf("Stored backup %s in repository %q, in place of %s", b.ID, c.Repository, c.BackupID)
	for _, d := range b.Data {
		if d.Disturbed {
			t.Note(t.Step, "the undo's copy of %s may be incomplete, because its files changed while they were read", d.ID())
		}
	}
	return nil
}

// dropChanges removes what the hosts may keep for the plan's own undo. What stays expires by itself.
func (r *Runner) dropChanges(ctx context.Context, undo *progress.Sequence) {
	if r.Plan.StepOf(document.CatchChanges).ID == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, runstate.HostCallTimeout)
	defer cancel()
	inRestic := lists.Filter(r.Progress.DataOf(undo), func(d ports.StoredData) bool { return d.Object.InRestic() })
	nodes := lists.SortedUnique(lists.Map(inRestic, func(d ports.StoredData) string { return d.Data.Node }))
	parallel.Each(nodes, parallel.Unlimited, func(node string) { _ = r.Undos.DropChanges(ctx, r.undoOnHost(undo.ID, node)) })
}

// unstoredChanges are the last changes of an undo, which are still on their hosts.
type unstoredChanges struct {
	backupID string
	nodes    []string
	data     []ports.StoredData // data are the undo's sources, or nil if the journal does not have them.
}

// unstoredChanges returns the changes that the plan has yet to store. They have no nodes if there are none.
func (r *Runner) unstoredChanges() (c unstoredChanges) {
	s, own := r.Plan.StepOf(document.StoreChanges), r.ownUndo()
	switch {
	case s.Completes != "":
		c = unstoredChanges{backupID: s.Completes, nodes: append([]string{s.Node}, s.With...)}
	case s.ID == 0 || own == nil || r.LatestObservation == nil:
		return c
	case own.Met: // Another run has made the undo.
		if b, nodes := r.LatestObservation.UnstoredUndoChanges(s.Undoes); b != nil {
			c = unstoredChanges{backupID: b.ID, nodes: nodes}
		}
	default:
		c = unstoredChanges{backupID: own.ID, data: r.Progress.DataOf(own)}
		for _, d := range r.Journal.Data[r.Plan.StepOf(document.CatchChanges).ID] {
			c.nodes = lists.SortedUnique(append(c.nodes, d.Data.Node))
		}
	}
	if newest := r.UndoBackup(s.Undoes); newest != nil && newest.ID != c.backupID {
		return unstoredChanges{}
	}
	return c
}

// HasUnstoredChanges reports whether the undo still lacks its last changes.
func (r *Runner) HasUnstoredChanges() bool { return len(r.unstoredChanges().nodes) > 0 }

func hasNoChangesToStore(_ context.Context, t *undoChangesTask) (bool, string, error) {
	return !t.runner.HasUnstoredChanges(), t.Routine.Mark("the undo is already complete"), nil
}

// storeChanges completes the undo. The application runs again, so a failure only fails the run at its end. The hosts keep
// the changes for the next plan.
func storeChanges(ctx context.Context, t *undoChangesTask) error {
	err := t.storeChanges(ctx)
	if err == nil || t.MustEndRun(ctx, err) {
		return err
	}
	t.outcome = "The undo's last changes are not stored"
	return t.JournalDeferredFailure(runerr.OneText(err))
}

func (t *undoChangesTask) storeChanges(ctx context.Context) error {
	changes := t.runner.unstoredChanges()
	c := t.newCompletion(changes.backupID, changes.data)
	if changes.data == nil { // No journal says what the other hosts have caught.
		if b := state.NewestUndo(t.LatestObservation.Repositories, t.Step.Undoes); b != nil {
			c.UnknownNodes = t.LatestObservation.NodesWithUnknownUndoChanges(b.ID, b.Data)
		}
	}
	for _, node := range changes.nodes {
		c.Caught = append(c.Caught, t.runner.undoOnHost(changes.backupID, node))
	}
	return t.complete(ctx, c)
}

// StoreChangesAfterFailure tries to complete the undo of a run that ends before the step which does that.
func (r *Runner) StoreChangesAfterFailure(ctx context.Context) {
	s := r.Plan.StepOf(document.StoreChanges)
	if r.HasUnstoredChanges() && !r.Journal.Done(s.ID) {
		_ = r.newUndoChangesTask(r.NewTask(s)).storeChanges(ctx) // DescribeUnstoredChanges reports the result.
	}
}

// DescribeUnstoredChanges returns a sentence on where the undo's last changes are, or "" if they are stored.
func (r *Runner) DescribeUnstoredChanges() string {
	c := r.unstoredChanges()
	if len(c.nodes) == 0 {
		return ""
	}
	return fmt.Sprintf("The last writes before the stop are kept on %s, but are not in the undo (backup %s) yet.",
		words.List(c.nodes), c.backupID)
}
