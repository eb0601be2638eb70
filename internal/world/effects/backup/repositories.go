package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// cutFor is how old what lies without a manifest must be to be a leftover: the run has
// the repository's lock, so that nobody else's upload is under way.
const cutFor = time.Hour

// Remove removes a backup while the one that is to stay is there.
func (room *Effects) Remove(ctx context.Context, q ports.Removal) (bool, error) {
	repo, err := room.Reach.OpenRepository(ctx, q.Repository)
	if err != nil {
		return false, err
	}
	defer repo.Close()
	others := slices.DeleteFunc(slices.Clone(q.Holders), func(id string) bool { return id == q.Keeps })
	for _, id := range append([]string{q.Keeps}, others...) {
		if err := stays(ctx, repo, q, id); err != nil {
			return false, err
		}
	}
	b, err := repo.GetBackup(ctx, q.ID)
	switch {
	case errors.Is(err, repoerr.ErrNotFound):
		if err := repo.RemoveIncomplete(ctx, q.ID); !errors.Is(err, repoerr.ErrRetained) {
			return false, err
		}
		return false, nil
	case err != nil:
		return false, err
	case q.ID == q.Keeps || b.SwarmID != q.SwarmID || b.Backup != q.Backup || b.Kind != state.KindRegular && b.Kind != state.KindQuick:
		return false, diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + q.ID + " is not the one that was to be removed",
			Detail: fmt.Sprintf("It belongs to swarm %s and backup %q, but the plan expected swarm %s and backup %q. "+
				"It was not removed.", b.SwarmID, b.Backup, q.SwarmID, q.Backup),
			Remedy: "find out what changed the repository, then plan again"}
	}
	if b.Pinned != nil { // since it was judged
		return false, nil
	}
	err = repo.Remove(ctx, q.ID)
	repo.RecordBackupRemoval(ctx, q.ID, state.AbsencePruned, err)
	if kept, is := errors.AsType[*repository.RetainedError](err); is {
		return false, &ports.RetainedError{ID: q.ID, Until: kept.Until, Err: err}
	}
	return true, err
}

// stays tells whether a backup that is to stay is there, and could be restored as far as
// its manifest and the sizes of its objects tell.
func stays(ctx context.Context, repo *repository.Repository, q ports.Removal, id string) error {
	b, err := repo.GetBackup(ctx, id)
	reason := ""
	switch {
	case errors.Is(err, repoerr.ErrNotFound):
		reason = "it is missing"
	case errors.Is(err, repoerr.ErrManifest):
		reason = err.Error()
	case err != nil:
		return err
	case b.Problem != nil:
		reason = "it is damaged: " + b.Problem.Text
	case b.Verified == "" || len(b.Suspect) > 0:
		reason = strings.TrimSuffix("it is unverified or suspect: "+strings.Join(b.Suspect, "; "), ": ")
	case b.SwarmID != q.SwarmID || b.Backup != q.Backup || b.Kind != state.KindRegular:
		reason = fmt.Sprintf("it belongs to swarm %s and backup %q", b.SwarmID, b.Backup)
	}
	if reason == "" {
		return nil
	}
	return &ports.NotKeptError{ID: id, Reason: reason}
}

// Sweep removes what uploads and removals that were cut left.
func (room *Effects) Sweep(ctx context.Context, name string) error {
	repo, err := room.Reach.OpenRepositoryWithView(ctx, name)
	if err != nil {
		return err
	}
	defer repo.Close()
	_, err = repo.Sweep(ctx, nil, cutFor, room.Reach.Now())
	return err
}

// PruneSnapshots removes the incremental data that no backup needs.
func (room *Effects) PruneSnapshots(ctx context.Context, name string, released bool, progress func(ports.StoreProgress)) ([]string, error) {
	repo, err := room.Reach.OpenRepositoryForBackup(ctx, name, reach.WithReadBackProgress(progress))
	if err != nil {
		return nil, err
	}
	defer func() { _ = repo.Close() }()
	return repo.PruneSnapshots(ctx, released)
}

// Copy stores in one repository what another one holds. Where that was encrypted anew,
// it is opened with the identity of the repository that it went into, if that is at
// hand.
func (room *Effects) Copy(ctx context.Context, q ports.CopyRequest, progress func(ports.StoreProgress)) (b state.Backup, err error) {
	from, err := room.Reach.OpenRepository(ctx, q.From)
	if err != nil {
		return b, err
	}
	defer from.Close()
	to, err := room.Reach.OpenRepositoryWith(ctx, q.Repository, reach.WithReadBackProgress(progress))
	if err != nil {
		return b, err
	}
	defer to.Close()
	if b, err = from.GetBackup(ctx, q.ID); err != nil {
		return b, err
	}
	if b.SwarmID != q.SwarmID || b.Backup != q.Backup {
		return b, diag.Diagnostic{Severity: diag.Error, Summary: "Backup " + q.ID + " is not the one that was to be copied",
			Detail: fmt.Sprintf("It belongs to swarm %s and backup %q, but the plan expected swarm %s and backup %q.",
				b.SwarmID, b.Backup, q.SwarmID, q.Backup),
			Remedy: "find out what changed the repository, then plan again"}
	}
	// This run has the lock of the repository that is written to, and leftovers keep nothing from
	// being stored there: see Store.
	if _, err := to.Sweep(ctx, func(id string) bool { return id == q.ID }, cutFor, room.Reach.Now()); err != nil && ctx.Err() != nil {
		return b, err
	}
	b, err = to.Copy(ctx, from, q.ID, func(p repository.CopyProgress) {
		progress(ports.StoreProgress{Stage: ports.StageStore, Bytes: p.Bytes, Total: p.Total})
	})
	if err == nil {
		room.reportStored(to, &b)
	}
	if err == nil && b.OpenedAt.IsZero() {
		key, _ := room.Reach.ConfiguredUnlockKey()
		room.openBack(ctx, to, &b, []byte(key), progress)
	}
	return b, err
}
