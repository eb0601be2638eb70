package advice

import (
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// unreachableHostRefusal returns the planner's refusal of a request that needs an unreachable host, or nil. Unlike an
// outage of the swarm, that outlasts every run.
func (c *Checker) unreachableHostRefusal(r cmdline.Restore, alternatives cmdline.Advisor) *cluster.Unmet {
	isUnreachable := func(node string) bool {
		h := c.in.State.Host(node)
		return h != nil && h.Looked != state.Present && h.Problem != nil
	}
	if restoresSwarm(r) {
		mayTakeSwarm := func(n schema.Node) bool { return n.Role == schema.RoleManager && !isUnreachable(n.Name) }
		if slices.ContainsFunc(c.in.Config.Nodes, mayTakeSwarm) {
			return nil
		}
		return lists.FindPointer(c.refusalsOf(r, c.in.State, alternatives), isBackupOrDataUnfit)
	}
	data, hasData := c.dataOnlyRequest(r)
	if !hasData || !slices.ContainsFunc(c.in.Config.Nodes, func(n schema.Node) bool { return isUnreachable(n.Name) }) {
		return nil
	}
	return lists.FindPointer(c.refusalsOf(data, c.in.State, alternatives), func(u *cluster.Unmet) bool {
		return isBackupOrDataUnfit(u) && isUnreachable(u.Node)
	})
}
