package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// ApplicationFilterPatterns returns the patterns of the applications that the block's next backup is limited to, or nil for all
// applications.
func (n *Need) ApplicationFilterPatterns() []string {
	if len(n.Quick) > 0 {
		return n.Quick
	}
	return n.Block.Included()
}

// ConvertToQuickBackup turns the needed backup into a quick backup of some applications. Such a backup stops no manager, is
// neither drilled nor copied, and deletes nothing.
func (n *Need) ConvertToQuickBackup(only []string) {
	n.Quick = only
	n.Reason = "you asked for a quick backup of " + words.List(only)
	n.Sources = lists.Filter(n.Sources, func(s *Source) bool { return s.hasFilesOfApplications(only) })
	isKept := lists.Set(n.Sources)
	n.Coverage = lists.Filter(n.Coverage, func(s Coverage) bool { return isKept[s.Source] })
	n.Block.Consistency = schema.ConsistencyLive
	n.Block.Keep, n.Block.Drill, n.Block.Copies = nil, nil, nil
	n.Unlooked = nil
}

// ApplicationNames returns the sorted names of all stacks, Compose projects, standalone services and containers, and of
// removed applications whose sources are still listed.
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
	return lists.SortedUnique(names)
}

// UnmatchedApplicationPatterns returns the patterns that match none of the included applications. It returns nil if the
// applications were not observed.
func (ss *Sources) UnmatchedApplicationPatterns(patterns, included []string) []string {
	hasStorage := func(n *Node) bool { return n.Host.Storage != nil }
	if len(patterns) == 0 || !ss.quorum.IsSwarmUsable() || !slices.ContainsFunc(ss.membership.Nodes, hasStorage) {
		return nil
	}
	names := lists.Filter(ss.ApplicationNames(), func(name string) bool { return state.IncludesApplication(included, name) })
	return lists.Filter(patterns, func(pattern string) bool { return !state.IncludesApplication([]string{pattern}, names...) })
}
