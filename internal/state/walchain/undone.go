package walchain

import (
	"slices"
	"time"
)

// BasesReplacing checks whether a restore has undone the database's copy in a backup, which was made at a time on a
// machine. If so, it returns the IDs of the earlier backups from which the WAL leads through that restore to the newest
// commit. machine may be "" if it is unknown.
func (a Archive) BasesReplacing(backup string, takenAt time.Time, machine string) (backups []string) {
	routes := slices.DeleteFunc(a.allRoutes(), func(r Route) bool {
		isOfOtherMachine := machine != "" && !slices.Contains(r.Stream().Machines, machine)
		return r.isEmpty() || isOfOtherMachine
	})
	if len(routes) == 0 {
		return nil
	}
	furthest := slices.MaxFunc(routes, func(x, y Route) int { return x.To.Compare(y.To) })
	for _, r := range routes {
		switch {
		case r.To.Before(furthest.To):
		case r.Base.Backup == backup:
			return nil
		case r.Base.IsTrusted && r.isRestoredAfter(takenAt):
			backups = append(backups, r.Base.Backup)
		}
	}
	return backups
}

// isRestoredAfter reports whether the route begins before a time, and ends on a timeline that has begun after it.
func (r Route) isRestoredAfter(at time.Time) bool {
	return r.Base.EndedAt.Before(at) && r.Stream().Timeline > r.Base.Timeline && r.Stream().ServerStartedAt.After(at)
}
