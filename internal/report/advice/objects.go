package advice

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// unreadSourceRefusal returns the refusal to roll an application back to a backup that could not read its data, or nil.
// A restore of only that data would take it from an earlier backup, but a rollback does not.
func (c *Checker) unreadSourceRefusal(r cmdline.Restore) *cluster.Unmet {
	b := c.namedBackup(r.Backup, r.Only...)
	if b.ID != r.Backup { // For latest or a time, the planner may choose another backup.
		return nil
	}
	for _, held := range b.Data {
		isSelected := state.AnyPatternMatchesID(r.Only, "application."+held.Application) &&
			!state.AnyPatternMatchesID(r.Exclude, held.ID())
		if isSelected && held.Missing && isApplicationData(held) {
			return &cluster.Unmet{Reason: held.ID() + " could not be read when that backup was made."}
		}
	}
	return nil
}

// isApplicationData reports whether a backup's source is data that its application needs.
func isApplicationData(held state.BackupData) bool {
	isCurrent := !held.IsLeftBehind && !held.Unused
	return held.Found && isCurrent && held.Kind != state.DataImage && !held.Durability.IsDisposable()
}

// inactiveNodeRefusal returns the reason to postpone a request that brings back a removed application whose volume is
// on a node that takes no tasks, or nil. data is the request's dataOnlyRequest. The service's constraints decide whether
// the planner refuses or the service can't start, and only the decrypted backup has them.
func (c *Checker) inactiveNodeRefusal(r, data cmdline.Restore) *cluster.Unmet {
	if !slices.ContainsFunc(r.Only, plan.IsObject) {
		return nil
	}
	b := c.namedBackup(r.Backup, r.Only...)
	for _, held := range b.Data {
		isRestored := slices.Contains(data.Only, held.ID()) && !state.AnyPatternMatchesID(r.Exclude, held.ID())
		isLocalVolume := held.Kind == state.DataVolume && !held.Shared
		if !isRestored || !isLocalVolume || c.mayBeDeployed(held.Application) {
			continue
		}
		place, _ := c.cluster().Locator.CurrentLocationOf(&b, held)
		if n := c.cluster().Membership.Node(place.Node); n != nil && n.Entry != nil && !n.Entry.TakesTasks() {
			return &cluster.Unmet{
				Reason: fmt.Sprintf("%s belongs on %s, which does not accept tasks now.", held.ID(), place.Node),
				Remedy: fmt.Sprintf("Once %s is active: %s", place.Node, r),
			}
		}
	}
	return nil
}
