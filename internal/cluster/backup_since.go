package cluster

import (
	"time"

	"github.com/requeen/requeen/internal/state"
)

// BackupSince returns the newest usable backup on the swarm's branch that was taken after a time and fits, or nil.
// It may be of any block, and may be a quick one.
func (c *Cluster) BackupSince(since, now time.Time, fits func(*state.Backup) bool) *state.Backup {
	selector := c.Selector(c.PlacesFirst(), now).WithPartial()
	if found := selector.Likeliest(func(b *state.Backup) bool { return b.TakenAt.After(since) && fits(b) }); found != nil {
		return found.Backup
	}
	return nil
}
