package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// RecoveryBackupOf returns the backup from which a recovery would take a source or an application, or nil.
func (c *Cluster) RecoveryBackupOf(part string, now time.Time) *state.Backup {
	application, isApplication := strings.CutPrefix(part, "application.")
	found := c.Selector(c.PlacesFirst(), now).WithPartial().Likeliest(func(b *state.Backup) bool {
		if !isApplication {
			return b.Holds(part) && b.Grade(part).CanStart()
		}
		block := c.Declared.Backup(b.Backup)
		return block != nil && block.Applications != nil && state.Includes(b.Only, application)
	})
	if found == nil {
		return nil
	}
	return found.Backup
}

// HasBackupAfter reports whether a backup is known to hold the restored state of a part.
func (c *Cluster) HasBackupAfter(part state.RevertedPart, now time.Time) bool {
	b := c.RecoveryBackupOf(part.ID, now)
	return b != nil && b.TakenAt.After(part.OutdatedAt)
}

// Reverted returns the parts in the swarm's record whose restore a recovery would undo. It leaves out those that no
// backup takes any more, and those whose restore is unfinished.
func (c *Cluster) Reverted(now time.Time) []state.RevertedPart {
	if c.Observed.Swarm == nil || c.Observed.Swarm.Owed == nil {
		return nil
	}
	return lists.Filter(c.Observed.Swarm.Owed.Reverted, func(part state.RevertedPart) bool {
		return c.Has(part.ID) && !c.IsPending(part.ID) && !c.HasBackupAfter(part, now)
	})
}

// Has reports whether a part, as -only names it, is one of the cluster's sources or applications.
func (c *Cluster) Has(part string) bool {
	return slices.ContainsFunc(c.Sources, func(s *Source) bool { return s.ID() == part }) ||
		slices.Contains(state.ApplicationParts(c.ApplicationNames()), part)
}

// RestoredFrom returns the ID of the backup to which a source was reverted since its last backup, or "".
func (c *Cluster) RestoredFrom(s *Source, now time.Time) string {
	if c.Observed.Swarm == nil || c.Observed.Swarm.Owed == nil {
		return ""
	}
	return lists.Find(c.Observed.Swarm.Owed.Reverted, func(part state.RevertedPart) bool {
		return part.ID == s.ID() && !c.HasBackupAfter(part, now)
	}).From
}
