package draft

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// IsSourceSelectable reports whether a selector of -only may resolve to a source of a backup. Every kind of selector follows
// the same rule: a copy that was read on another node than the one that holds the service's current data (the data
// home) is restored only if the user has typed its full name, either for this plan or for the interrupted restore that
// the plan continues. Such a copy replaces the data home's copy in the plan if both would be restored to the same
// place.
func (p *Draft) IsSourceSelectable(b *state.Backup, source state.BackupData) bool {
	if p.Cluster.Homes.IsOldCopyInBackup(b, source) || p.isReplacedByNamedCopy(b, source) {
		isFullName := func(part string) bool {
			return part == source.ID() || selection.PartNameWithoutRename(part) == source.ID()
		}
		return slices.ContainsFunc(p.unexpandedOnlyFlagValues, isFullName) ||
			cluster.IsRestorePending(p.Cluster.Observed, source.ID())
	}
	return true
}

// isReplacedByNamedCopy reports whether -only names another node's copy of a source, and that copy would be restored to
// the same node and volume or path.
func (p *Draft) isReplacedByNamedCopy(b *state.Backup, home state.BackupData) bool {
	return slices.ContainsFunc(p.unexpandedOnlyFlagValues, func(part string) bool {
		if !strings.HasPrefix(part, home.ID()+"@") {
			return false
		}
		if !b.Holds(part) || !b.Source(part).IsLeftBehind {
			return false
		}
		own, _ := p.Cluster.Locator.CurrentLocationOf(b, home)
		other, _ := p.Cluster.Locator.CurrentLocationOf(b, *b.Source(part))
		return own.Node == other.Node && own.Volume == other.Volume && own.Path == other.Path
	})
}

// WithSelectableSources returns b, or a copy of b without the sources that IsSourceSelectable rejects.
func (p *Draft) WithSelectableSources(b *state.Backup) *state.Backup {
	if !slices.ContainsFunc(b.Data, func(held state.BackupData) bool { return !p.IsSourceSelectable(b, held) }) {
		return b
	}
	narrowed := *b
	narrowed.Data = lists.Filter(b.Data, func(held state.BackupData) bool { return p.IsSourceSelectable(b, held) })
	return &narrowed
}
