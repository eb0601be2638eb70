package plan

import (
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// refusalsForUnmatchedExcludes returns a refusal for each value of -exclude that matches nothing. It is called on the
// finished plan. A value is accepted if it may match a part that could not be observed, unless the plan restores a part
// with almost the same name.
func (p *planner) refusalsForUnmatchedExcludes(exclude []string) (list []cluster.Unmet) {
	if len(exclude) == 0 {
		return nil
	}
	known := selection.CollectKnownParts(p.Cluster)
	restored := p.partIDsToBeRestored()
	for _, pattern := range lists.SortedUnique(exclude) {
		mayExist := known.MayMatchUnlistedPart(pattern) || !p.isPartKindFullyObserved(pattern)
		candidates := lists.Filter(restored, func(part string) bool { return isLikelyTypoOf(pattern, part) })
		if known.MatchesListedPart(pattern) || mayExist && len(candidates) == 0 {
			continue
		}
		if len(candidates) == 0 {
			candidates = known.SortedNames()
		}
		list = append(list, cluster.Unmet{
			Code:  diag.NameUnmatched,
			About: cluster.Goal{Value: "leave out " + pattern},
			Reason: cmdline.Exclude(pattern) +
				" matches nothing that requeen has found in the backups or the applications. Nothing is changed.",
			Remedy: words.DidYouMean(pattern, candidates, diag.Remedy(diag.NameUnmatched)),
		})
	}
	return list
}

// isLikelyTypoOf reports whether pattern is very probably a misspelling of part. Short names such as db1 and db2 are
// similar by chance, so for them a small edit distance is not enough.
func isLikelyTypoOf(pattern, part string) bool {
	const longestShort = 5
	_, name, _ := strings.Cut(pattern, ".")
	name = path.Base(state.UnescapeSourceNameWithoutNode(name))
	return words.NearestSimilarName(pattern, []string{part}) != "" && (len(name) > longestShort || strings.Contains(part, name))
}

// isPartKindFullyObserved reports whether every host and backup was read that could have a part of the kind that pattern
// names.
func (p *planner) isPartKindFullyObserved(pattern string) bool {
	seen := p.Cluster.Observed
	if selection.SelectsSwarmObjects(pattern) {
		isUnread := func(opened state.Parts) bool { return opened.Problem != nil }
		return p.Plan.Opens == nil && len(seen.Parts) > 0 && !slices.ContainsFunc(seen.Parts, isUnread)
	}
	hasUnreadBackups := slices.ContainsFunc(seen.Repositories, func(r state.Repository) bool {
		return r.Looked != state.Present ||
			slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.Problem != nil && len(b.Data) == 0 })
	})
	hasUnreadHosts := slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
		return !n.Declared.Connection.None && n.Host.Engine.Answered != state.Present
	})
	if hasUnreadBackups || hasUnreadHosts || p.Plan.Opens != nil {
		return false
	}
	return p.Cluster.Quorum.IsSwarmUsable() || p.isRecoveryBackupOpened()
}

// isRecoveryBackupOpened reports whether the plan has a recovery whose backup was opened, so that the backup's services
// are known.
func (p *planner) isRecoveryBackupOpened() bool {
	return p.Plan.Recovery != nil && slices.ContainsFunc(p.Cluster.History.ReadableManifestsOfSwarm(), func(b state.Backup) bool {
		return b.ID == p.Plan.Recovery.Backup && b.Opening != nil && b.Opening.Store != nil
	})
}

// partIDsToBeRestored returns the IDs of the sources and containers that the plan's steps or an interrupted restore will
// restore, without those that -exclude names.
func (p *planner) partIDsToBeRestored() (parts []string) {
	for _, s := range p.Plan.Steps {
		if s.RestoresSource() {
			parts = append(parts, s.DataRestore.Kind+"."+s.DataRestore.Name)
		}
		for _, c := range s.Containers {
			parts = append(parts, c.Source)
		}
	}
	for _, r := range cluster.PendingRestores(p.Cluster.Observed) {
		parts = append(parts, r.Sources...)
	}
	return lists.Filter(parts, func(part string) bool { return !state.AnyPatternMatchesID(p.In.Exclude, part) })
}
