package backup

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/reach"
)

// CatchChanges implements ports.Undos.
func (room *Effects) CatchChanges(ctx context.Context, u ports.UndoOnHost, sources []state.BackupData) (bool, error) {
	return room.Reach.Sources.CatchChanges(ctx, u, sources)
}

// DropChanges implements ports.Undos.
func (room *Effects) DropChanges(ctx context.Context, u ports.UndoOnHost) error {
	return room.Reach.Sources.DropChanges(ctx, u)
}

// CompleteUndo implements ports.Undos.
func (room *Effects) CompleteUndo(
	ctx context.Context, c ports.UndoCompletion, progress func(ports.StoreProgress),
) (state.Backup, error) {
	repo, err := room.Reach.OpenRepositoryForBackup(ctx, c.Repository, reach.WithReadBackProgress(progress))
	if err != nil {
		return state.Backup{}, err
	}
	defer func() { _ = repo.Close() }()
	manifest, err := repo.ManifestForSuccessor(ctx, c.BackupID)
	if err == nil && c.Data == nil {
		c.Data, err = readStoredSources(ctx, repo, c.BackupID, manifest)
	}
	if err != nil {
		return state.Backup{}, err
	}
	caught, failures := parallel.MapWithErrors(c.Caught, reach.MaxConcurrentNodes,
		func(u ports.UndoOnHost) ([]ports.StoredData, error) {
			return room.Reach.Sources.StoreCaughtChanges(ctx, u, c.Repository, c.NewID, c.Data, progress)
		})
	if err := errors.Join(failures...); err != nil {
		return state.Backup{}, err
	}
	completed, err := room.putCompletedUndo(ctx, repo, c, manifest, slices.Concat(append(caught, c.Reread)...))
	if err != nil {
		return state.Backup{}, err
	}
	room.reportStored(repo, &completed)
	room.removeCompleted(ctx, repo, c)
	return completed, nil
}

// readStoredSources returns the sources of a backup with all their fields.
func readStoredSources(
	ctx context.Context, repo *repository.Repository, id string, manifest state.Backup,
) ([]ports.StoredData, error) {
	all, err := contents.ReadEncryptedSourceList(ctx, repo, id)
	return lists.Map(all, func(d state.BackupData) ports.StoredData {
		object := lists.Find(manifest.Stored, func(o state.StoredObject) bool { return o.Name == d.Object })
		return ports.StoredData{Data: d, Object: object, Apart: d.Apart}
	}), err
}

// putCompletedUndo stores the backup that has the renewed sources, and everything else of the earlier one.
func (room *Effects) putCompletedUndo(
	ctx context.Context, repo *repository.Repository, c ports.UndoCompletion, manifest state.Backup, renewed []ports.StoredData,
) (_ state.Backup, err error) {
	all, unchanged := slices.Clone(c.Data), []ports.StoredData{}
	for i, earlier := range c.Data {
		if at := slices.IndexFunc(renewed, func(d ports.StoredData) bool { return d.Data.ID() == earlier.Data.ID() }); at >= 0 {
			all[i] = renewed[at]
		} else {
			unchanged = append(unchanged, earlier)
		}
		all[i].Data.MayLackLastWrites = earlier.Data.MayLackLastWrites && slices.Contains(c.UnknownNodes, earlier.Data.Node)
	}
	isIn := func(list []ports.StoredData, o state.StoredObject) bool {
		return slices.ContainsFunc(list, func(d ports.StoredData) bool { return d.Object.Name == o.Name })
	}
	kept := lists.Filter(manifest.Stored, func(o state.StoredObject) bool {
		return isIn(unchanged, o) || !isIn(c.Data, o) && !repo.IsSourceList(o)
	})
	writer, err := begun(ctx, repo, c.NewID, renewed)
	if err != nil {
		return state.Backup{}, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, writer.Abort(context.WithoutCancel(ctx)))
		}
	}()
	manifest.ID, manifest.Data, manifest.Stored = c.NewID, nil, slices.Concat(ahead(renewed), kept)
	taken := make(chan error, 1)
	go func() { taken <- writer.TakeOver(ctx, c.BackupID, kept) }()
	if err := errors.Join(room.putData(ctx, writer, &manifest, all), <-taken); err != nil {
		return state.Backup{}, err
	}
	manifest.UploadedAt = room.Reach.Now().UTC()
	return manifest, writer.Commit(ctx, manifest)
}

// removeCompleted removes the undo that lacks the last changes, and the hosts' copies of those. Whatever stays expires
// by itself.
func (room *Effects) removeCompleted(ctx context.Context, repo *repository.Repository, c ports.UndoCompletion) {
	var removals sync.WaitGroup
	defer removals.Wait()
	for _, u := range c.Caught {
		removals.Go(func() { _ = room.DropChanges(ctx, u) })
	}
	if b, err := repo.GetBackup(ctx, c.BackupID); err == nil && b.Pinned == nil {
		repo.RecordBackupRemoval(ctx, c.BackupID, state.AbsencePruned, repo.Remove(ctx, c.BackupID))
	}
}
