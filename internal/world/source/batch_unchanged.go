package source

import (
	"context"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/helper/changes"
)

// isUnchangedSinceSnapshot reports whether the parent snapshot already holds all of the items as the helper has found
// them, so that restic has nothing to read. If that can't be determined, it reports false.
//
// The files need no flush in that case. The backup that read a file has flushed it, so even a write through mmap would
// have given it a new change time. A file that changed during that backup has no change time in the snapshot.
func (b *snapshotBatch) isUnchangedSinceSnapshot(ctx context.Context, items []*batchItem, parent string) bool {
	mayHaveChanged := func(it *batchItem) bool {
		if !it.isDescribedByFirstWalk() {
			return true
		}
		earlier := b.earlierBackups.SourceInSnapshot(parent, it.req.Source.ID())
		return earlier == nil || !it.summary.IsUnchangedSince(earlier.TakenAt)
	}
	if slices.ContainsFunc(items, mayHaveChanged) {
		return false
	}
	release, err := b.acquireCommitSlot(ctx) // The comparison holds the restic index in memory too.
	if err != nil {
		return false
	}
	defer release()
	stored, err := b.resticRepo.FolderDigests(ctx, parent, folderNames(items))
	current := lists.Map(items, func(it *batchItem) changes.Digest { return it.summary.Digest })
	return err == nil && slices.Equal(stored, current)
}

// isDescribedByFirstWalk reports whether the helper's first walk has seen all that the backup is to hold of the item.
func (it *batchItem) isDescribedByFirstWalk() bool {
	return it.isReadFileByFile && it.postgresWithOpenBaseBackup == nil && !slices.ContainsFunc(it.databases, savesAfterWalk)
}

// savesAfterWalk reports whether a server is told to write its file only after the helper has listed the source.
func savesAfterWalk(db foundDatabase) bool {
	return db.Method == state.BySnapshot || db.Method == state.ByOldSnapshot
}
