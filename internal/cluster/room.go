package cluster

import (
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// recentBackups is from how many backups the size of the next one is estimated.
const recentBackups = 7

// UsualSize returns the median of what a block's recent backups have added to a repository, or 0 where that is not
// known. The first incremental backup says nothing of later ones.
func (n *Need) UsualSize(r *state.Repository) int64 {
	var sizes []int64
	for i := range r.Backups {
		if b := &r.Backups[i]; b.Backup == n.Block.Name && b.Kind != state.KindQuick && b.Problem == nil && len(sizes) <= recentBackups {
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

// hasRoomIn reports whether a repository may have room for the block's next backup. One that had none for the last
// backup that it got has none until it has taken a copy: a bucket does not report its quota.
func (n *Need) hasRoomIn(r *state.Repository) bool {
	var newest state.Backup
	for _, b := range r.Backups {
		if b.Backup == n.Block.Name && b.Kind == state.KindRegular && b.Problem == nil && b.TakenAt.After(newest.TakenAt) {
			newest = b
		}
	}
	wasFull := slices.ContainsFunc(newest.Data, func(d state.BackupData) bool { return d.NoRoomIn == r.Name })
	return !wasFull && (r.Room == nil || r.Room.FreeBytes >= n.UsualSize(r)+state.ReservedRoom)
}
