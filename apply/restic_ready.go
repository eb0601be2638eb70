package apply

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// readyRestic ends a run before its first effect if restic can't run where services would wait for it. A plan
// can't know that: it may be applied on another machine, and a copied program may lack its libraries. Any other
// trouble with a host is left to the step that meets it.
func (r *runner) readyRestic(ctx context.Context) error {
	keeper, ok := r.Data.(ports.ResticKeeper)
	if !ok || len(r.changes) > 0 {
		return nil
	}
	for _, s := range r.plan.Steps {
		if r.journal.Done(s.ID) {
			continue
		}
		for _, node := range resticNodes(s, r.seen) {
			if err := keeper.ReadyRestic(ctx, node); err != nil && codeOf(err, "") == diag.ResticMissing {
				return err
			}
		}
	}
	r.readShares(ctx)
	return nil
}

// readShares checks the earlier data of each node that is to be backed up, while all services still run. A storage
// that fails is left to the step that writes to it.
func (r *runner) readShares(ctx context.Context) {
	reader, can := r.Data.(ports.ShareReader)
	if !can || slices.ContainsFunc(r.plan.Steps, func(s plan.Step) bool { return s.Quick }) { // somebody waits for a quick backup
		return
	}
	isRead := map[[2]string]bool{}
	for _, s := range r.plan.Steps {
		if s.Kind != plan.ArchiveData || r.journal.Done(s.ID) {
			continue
		}
		for _, d := range s.Data.Sources {
			if key := [2]string{s.Repository, d.Node}; d.Incremental && !isRead[key] {
				isRead[key] = true
				r.readShare(ctx, reader, s, d.Node)
			}
		}
	}
}

func (r *runner) readShare(ctx context.Context, reader ports.ShareReader, s plan.Step, node string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r.whileLocked(ctx, cancel)
	err := reader.ReadShare(ctx, s.Repository, node, func(StoreProgress) {
		if r.stopAsked() {
			cancel()
		}
	})
	if err != nil && ctx.Err() == nil {
		r.note(s, "the earlier data of %s could not be checked: %s", node, oneText(err))
	}
}

// resticNodes returns the nodes whose restic a step can't do without; "" stands for requeen's machine alone.
func resticNodes(s plan.Step, seen *state.State) (nodes []string) {
	if s.Kind == plan.Quiesce && s.Data != nil {
		for _, d := range s.Data.Sources {
			if d.Incremental && !d.Continue {
				nodes = append(nodes, d.Node)
			}
		}
	}
	if s.DataRestore == nil || seen == nil {
		return nodes
	}
	switch o := restoredObject(s, seen); {
	case o.Snapshot.Stream:
		return []string{""}
	case o.InRestic() && s.Kind != plan.RestoreFiles && s.DataRestore.Inside == nil: // requeen reads those files itself
		return []string{s.Node}
	}
	return nil
}

// restoredObject returns the object that a step restores, the zero value for none.
func restoredObject(s plan.Step, seen *state.State) state.StoredObject {
	r := seen.Repository(s.Repository)
	if r == nil {
		return state.StoredObject{}
	}
	source, _ := state.SplitRenamed(sourceOf(s))
	for i := range r.Backups {
		for _, o := range r.Backups[i].Stored {
			if r.Backups[i].ID == s.DataRestore.Backup && o.SHA256 == s.DataRestore.ObjectSHA256 {
				if held := r.Backups[i].Source(source); held != nil {
					o.Snapshot = o.Snapshot.Of(*held)
				}
				return o
			}
		}
	}
	return state.StoredObject{}
}
