package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// sizeEstimateBackupCount is the number of recent backups from which the size of the next one is estimated.
const sizeEstimateBackupCount = 7

// MedianBytesAddedPerBackup returns the median number of bytes that the block's recent backups have added to a
// repository, or 0 if that is not known. It ignores the oldest incremental backup, whose size does not predict that of
// later ones.
func (n *Need) MedianBytesAddedPerBackup(r *state.Repository) int64 {
	var sizes []int64
	for i := range r.Backups {
		b := &r.Backups[i]
		counts := b.Backup == n.Block.Name && b.Kind != state.KindQuick && b.Problem == nil
		if counts && len(sizes) <= sizeEstimateBackupCount {
			sizes = append(sizes, b.Added())
		}
	}
	if n.Block.Incremental && len(sizes) > 0 {
		sizes = sizes[:len(sizes)-1]
	}
	if len(sizes) == 0 {
		return 0
	}
	slices.Sort(sizes)
	return sizes[(len(sizes)-1)/2]
}

// mayFitNextBackupIn reports whether a repository may have enough free space for the block's next backup. A repository that
// was full during its last backup counts as full until it has accepted a copy, because a bucket does not report its
// quota.
func (n *Need) mayFitNextBackupIn(r *state.Repository) bool {
	var newest state.Backup
	for _, b := range r.Backups {
		counts := b.Backup == n.Block.Name && b.Kind == state.KindRegular && b.Problem == nil
		if counts && b.TakenAt.After(newest.TakenAt) {
			newest = b
		}
	}
	wasFull := slices.ContainsFunc(newest.Data, func(d state.BackupData) bool { return d.NoRoomIn == r.Name })
	return !wasFull && (r.Room == nil || r.Room.FreeBytes >= n.MedianBytesAddedPerBackup(r)+state.MinFreeRepositoryBytes)
}
