package repository

import (
	"context"

	"github.com/requeen/requeen/internal/state"
)

// ResticOwner returns the name of what has a restic repository and a password of its own. The tags of an image
// share theirs: each deployment may have a new tag, and most of the old layers.
func ResticOwner(d state.BackupData) string {
	if d.Kind != state.DataImage || d.Image == nil {
		return d.Name
	}
	tag, _ := state.SplitImage(d.Image.Reference)
	return state.SourceName(state.ImageRepository(tag), "")
}

// FindImage looks for a snapshot of the image d that a good backup has in this restic repository, and fills in what
// that backup records of it.
func (in *Incremental) FindImage(ctx context.Context, d *state.BackupData) (_ state.Snapshot, found bool, _ error) {
	all, err := in.repo.backups(ctx)
	if err != nil {
		return state.Snapshot{}, false, err
	}
	for b := range all {
		for _, held := range b.Data {
			o, _ := find(b, held.Object)
			if o.Snapshot.Repository != in.name || !sameImage(d.Image, held.Image) {
				continue
			}
			if b.StoredDamaged() {
				return state.Snapshot{}, false, nil
			}
			if b.Problem == nil {
				takeImage(d, held)
				o.Snapshot.Added = 0
				return o.Snapshot, true, nil
			}
		}
	}
	return state.Snapshot{}, false, ctx.Err()
}

// takeImage fills in what a backup records of the same image.
func takeImage(d *state.BackupData, held state.BackupData) {
	image := *held.Image
	image.Reference = d.Image.Reference
	d.Image, d.Files, d.Bytes = &image, held.Files, held.Bytes
}
