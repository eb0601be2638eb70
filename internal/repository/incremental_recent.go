package repository

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// RecentUndamagedBackups holds the most recent undamaged backups, so that a new backup can find data to reuse in a node's restic
// repository.
type RecentUndamagedBackups struct {
	resticName string         // the name of the node's restic repository
	backups    []state.Backup // newest first
}

// LoadRecentBackups returns the undamaged ones among the last few backups. The result is empty if no backup uses the node's
// restic repository yet.
func (in *NodeResticRepository) LoadRecentBackups(ctx context.Context) (RecentUndamagedBackups, error) {
	e := RecentUndamagedBackups{resticName: in.resticName}
	if in.ParentSnapshotID == "" {
		return e, nil
	}
	all, err := in.repo.allBackupsNewestFirst(ctx)
	if err != nil {
		return e, err
	}
	seen := 0
	for b := range all {
		if b.Problem == nil && !b.StoredDamaged() {
			e.backups = append(e.backups, b)
		}
		if b.IsPartial() { // a partial backup does not count, because the last copies of other sources are older
			continue
		}
		seen++
		if seen == individuallyReadBackupCount-1 {
			break
		}
	}
	return e, ctx.Err()
}

// BestParentSnapshotID returns the ID of the best parent snapshot for backing up sources, or "" if there is none. That
// is a recent snapshot which holds the most of their bytes. The choice is needed because a node has several snapshots
// in a backup that stops services for some of its sources.
func (e RecentUndamagedBackups) BestParentSnapshotID(sources []state.BackupData) (parent string) {
	most := int64(0)
	for _, b := range e.backups {
		bytes := map[string]int64{}
		for _, d := range sources {
			held := b.Source(d.ID())
			if held == nil || held.Stream || b.SnapshotOf(*held).Repository != e.resticName {
				continue
			}
			id := b.SnapshotOf(*held).ID
			bytes[id] += held.Bytes
			if bytes[id] > 2*most {
				parent, most = id, bytes[id]
			}
		}
	}
	return parent
}

// LastCopy returns the newest record of a source in the recent backups, or nil if there is none.
func (e RecentUndamagedBackups) LastCopy(source string) *state.BackupData {
	for _, b := range e.backups {
		if held := b.Source(source); held != nil && !held.Missing {
			return held
		}
	}
	return nil
}

// SourceInSnapshot returns a recent backup's record of its copy of a source in a snapshot, or nil if there is none.
func (e RecentUndamagedBackups) SourceInSnapshot(snapshotID, source string) *state.BackupData {
	for _, b := range e.backups {
		if held := b.Source(source); held != nil && snapshotID != "" && b.SnapshotOf(*held).ID == snapshotID {
			return held
		}
	}
	return nil
}

// DatabasesInSnapshot returns the databases that a recent backup lists for its copy of a source in a snapshot.
func (e RecentUndamagedBackups) DatabasesInSnapshot(snapshotID, source string) []state.Database {
	if held := e.SourceInSnapshot(snapshotID, source); held != nil {
		return held.Databases
	}
	return nil
}

// ReuseImageSnapshot returns a snapshot in the node's restic repository that already holds the Docker image d. If it finds one,
// it copies that backup's metadata of the image into d.
func (e RecentUndamagedBackups) ReuseImageSnapshot(d *state.BackupData) (_ state.Snapshot, found bool) {
	for _, b := range e.backups {
		for _, held := range b.Data {
			if s := b.SnapshotOf(held); s.Repository == e.resticName && isSameImage(d.Image, held.Image) {
				copyImageMetadata(d, held)
				return s, true
			}
		}
	}
	return state.Snapshot{}, false
}

// copyImageMetadata copies the metadata and sizes of the already stored image into d. d keeps its own image reference.
func copyImageMetadata(d *state.BackupData, stored state.BackupData) {
	image := *stored.Image
	image.Reference = d.Image.Reference
	d.Image, d.Files, d.Bytes = &image, stored.Files, stored.Bytes
}
