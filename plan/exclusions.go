package plan

import (
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// unmatchedExclusions refuses the values of -exclude that name nothing, once the plan is made. A part that could not
// have been observed gets the benefit of the doubt, unless the plan restores one of almost that name.
func (p *planner) unmatchedExclusions(exclude []string) (list []Unmet) {
	if len(exclude) == 0 {
		return nil
	}
	known, restored := selection.KnownIn(p.Cluster), p.restoredParts()
	for _, pattern := range lists.Set(exclude) {
		mayExist := known.MayHave(pattern) || !p.isObserved(pattern)
		candidates := lists.Filter(restored, func(part string) bool { return isAlmost(pattern, part) })
		if known.Has(pattern) || mayExist && len(candidates) == 0 {
			continue
		}
		if len(candidates) == 0 {
			candidates = known.Parts()
		}
		list = append(list, Unmet{Code: diag.NameUnmatched, About: cluster.Goal{Value: "leave out " + pattern},
			Reason: "-exclude=" + words.Argument(pattern) + " matches nothing that requeen has found in the backups or the applications. Nothing is changed.",
			Remedy: words.DidYouMean(pattern, candidates, diag.Remedy(diag.NameUnmatched))})
	}
	return list
}

// isAlmost reports whether a pattern was very probably meant for a part. Short names such as db1 and db2 are alike by chance.
func isAlmost(pattern, part string) bool {
	const longestShort = 5
	_, name, _ := strings.Cut(pattern, ".")
	name = path.Base(state.SourceSubject(name))
	return words.Nearest(pattern, []string{part}) != "" && (len(name) > longestShort || strings.Contains(part, name))
}

// isObserved reports whether all places were read that may have the parts of a pattern's kind.
func (p *planner) isObserved(pattern string) bool {
	seen := p.Cluster.Observed
	if selection.IsObject(pattern) {
		isUnread := func(opened state.Parts) bool { return opened.Problem != nil }
		return p.Plan.Opens == nil && len(seen.Parts) > 0 && !slices.ContainsFunc(seen.Parts, isUnread)
	}
	hasUnreadBackups := slices.ContainsFunc(seen.Repositories, func(r state.Repository) bool {
		return r.Looked != state.Present || slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.Problem != nil && len(b.Data) == 0 })
	})
	hasUnreadHosts := slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
		return !n.Declared.Connection.None && n.Host.Engine.Answered != state.Present
	})
	return !hasUnreadBackups && !hasUnreadHosts && p.Plan.Opens == nil && (p.Cluster.Quorum.IsSwarmUsable() || p.hasOpenedRecovery())
}

// hasOpenedRecovery reports whether the services of the backup that a recovery restores were read.
func (p *planner) hasOpenedRecovery() bool {
	return p.Plan.Recovery != nil && slices.ContainsFunc(p.Cluster.History.Manifests(), func(b state.Backup) bool {
		return b.ID == p.Plan.Recovery.Backup && b.Opening != nil && b.Opening.Store != nil
	})
}

// restoredParts returns the sources and containers that the steps or an interrupted restore bring back.
func (p *planner) restoredParts() (parts []string) {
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
	return lists.Filter(parts, func(part string) bool { return !state.NamedBy(p.In.Exclude, part) })
}
