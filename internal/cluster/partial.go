package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// Only returns the patterns of the applications that the block's next backup holds, nil for all.
func (n *Need) Only() []string {
	if len(n.Quick) > 0 {
		return n.Quick
	}
	return n.Block.Included()
}

// MakeQuick limits a backup to some applications. It then stops no manager, is neither drilled nor copied, and deletes nothing.
func (n *Need) MakeQuick(only []string) {
	n.Quick, n.Reason = only, "you asked for a quick one of "+words.List(only)
	n.Sources = lists.Filter(n.Sources, func(s *Source) bool { return s.hasFilesOf(only) })
	n.Coverage = lists.Filter(n.Coverage, func(s Coverage) bool { return slices.Contains(n.Sources, s.Source) })
	n.Block.Consistency, n.Block.Keep, n.Block.Drill, n.Block.Copies, n.Unlooked = schema.ConsistencyLive, nil, nil, nil, nil
}

// ApplicationNames returns the stacks, the Compose projects, the services and containers on their own, and the
// applications whose sources are still listed, sorted.
func (ss *Sources) ApplicationNames() (names []string) {
	if ss.Observed.Swarm != nil {
		names = lists.Map(ss.Observed.Swarm.Applications, func(a state.Application) string { return cmp.Or(a.Stack, a.Name) })
	}
	for _, n := range ss.membership.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		for _, o := range n.Host.Storage.Containers {
			if o.IsStandalone() {
				names = append(names, o.Application())
			}
		}
	}
	for _, s := range ss.All {
		names = append(names, s.Applications...)
	}
	return lists.Set(names)
}

// UnmatchedPatterns returns the patterns that name none of the included applications. It is empty where the applications
// were not observed.
func (ss *Sources) UnmatchedPatterns(patterns, included []string) []string {
	if len(patterns) == 0 || !ss.quorum.IsSwarmUsable() || !slices.ContainsFunc(ss.membership.Nodes, func(n *Node) bool { return n.Host.Storage != nil }) {
		return nil
	}
	names := lists.Filter(ss.ApplicationNames(), func(name string) bool { return state.Includes(included, name) })
	return lists.Filter(patterns, func(pattern string) bool { return !state.Includes([]string{pattern}, names...) })
}
