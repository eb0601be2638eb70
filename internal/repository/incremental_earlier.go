package repository

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// Earlier are the newest good backups that have a snapshot in a node's restic repository, the newest first.
type Earlier struct {
	name    string
	backups []state.Backup
}

// Earlier reads the manifests of the last few backups.
func (in *Incremental) Earlier(ctx context.Context) (Earlier, error) {
	e := Earlier{name: in.name}
	if in.Parent == "" {
		return e, nil
	}
	all, err := in.repo.backups(ctx)
	if err != nil {
		return e, err
	}
	seen := 0
	for b := range all {
		if b.Problem == nil && !b.StoredDamaged() {
			e.backups = append(e.backups, b)
		}
		if b.IsPartial() { // the last copies of other sources lie further back
			continue
		}
		if seen++; seen == recentPlaces-1 {
			break
		}
	}
	return e, ctx.Err()
}

// Parent returns a recent snapshot that holds most of some sources' files, or "". A node has
// several snapshots in a backup that stops services for some of its sources.
func (e Earlier) Parent(sources []state.BackupData) (parent string) {
	most := int64(0)
	for _, b := range e.backups {
		bytes := map[string]int64{}
		for _, d := range sources {
			held := b.Source(d.ID())
			if held == nil || held.Stream || b.SnapshotOf(*held).Repository != e.name {
				continue
			}
			id := b.SnapshotOf(*held).ID
			if bytes[id] += held.Bytes; bytes[id] > 2*most {
				parent, most = id, bytes[id]
			}
		}
	}
	return parent
}

// FindImage returns where one of the backups has the image d, and fills in what that backup records of it.
func (e Earlier) FindImage(d *state.BackupData) (_ state.Snapshot, found bool) {
	for _, b := range e.backups {
		for _, held := range b.Data {
			if s := b.SnapshotOf(held); s.Repository == e.name && sameImage(d.Image, held.Image) {
				takeImage(d, held)
				return s, true
			}
		}
	}
	return state.Snapshot{}, false
}

// takeImage fills in what a backup records of the same image.
func takeImage(d *state.BackupData, held state.BackupData) {
	image := *held.Image
	image.Reference = d.Image.Reference
	d.Image, d.Files, d.Bytes = &image, held.Files, held.Bytes
}
