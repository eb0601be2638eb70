package shape

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// requireApprovalOfIdleVolumes makes the last step, which removes a node, destructive if no other node gets its idle volumes.
// The forecast misses them, because no service mounts them.
func (s *changePlanner) requireApprovalOfIdleVolumes(removed *state.SwarmNode) {
	backedUp := applications.DiscoveredSourcesOfNewestBackups(s.Cluster.Declared.Cluster.Name, s.Cluster.Observed.OwnRepositories())
	left := lists.Filter(backedUp, func(d state.BackupData) bool {
		isCurrentData := s.isUnmountedNow(d) && !d.IsLeftBehind && !s.Cluster.Durability.IsDisposable(d.ID())
		return isCurrentData && d.NodeID == removed.ID && s.Cluster.Membership.Successor(d.Node, d.NodeID) == nil
	})
	if len(left) == 0 {
		return
	}
	step, ids := &s.Plan.Steps[len(s.Plan.Steps)-1], lists.SortedUnique(lists.Map(left, state.BackupData.ID))
	step.Risk = document.Destructive
	s.Plan.Hazards = append(s.Plan.Hazards, document.Hazard{Code: diag.DataLeftBehind, Step: step.ID,
		Text: fmt.Sprintf("%s leaves with %s, which no service mounts. Later backups will lack that data.",
			left[0].Node, words.Some(ids)),
		Remedy: fmt.Sprintf("To keep it, write replaces = [%q] into the block of another node. To give it up, approve this code.",
			left[0].Node)})
}

// isUnmountedNow reports whether a backed-up source is a named volume that was idle, or whose services have been removed.
func (s *changePlanner) isUnmountedNow(d state.BackupData) bool {
	wasOfServices := d.Kind == state.DataVolume && d.Anonymous == "" && len(d.Containers) == 0
	return d.IsIdleVolume() || wasOfServices && !d.Shared && !d.Empty() &&
		!slices.ContainsFunc(s.Cluster.Observed.Swarm.Applications, func(a state.Application) bool { return a.MountsVolume(d.Subject()) })
}
