package draft

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// IsSelectable reports whether a selector may resolve to a source of a backup. Every kind of selector follows this
// rule: a copy from another node than the home of its data is restored only if the user has typed its full name, for
// this plan or for the interrupted restore that the plan continues.
// Such a copy is restored instead of the home's if both would go to the same place.
func (p *Draft) IsSelectable(b *state.Backup, held state.BackupData) bool {
	if p.Cluster.Homes.IsOldCopy(b, held) || p.yieldsToNamedCopy(b, held) {
		isFullName := func(part string) bool { return part == held.ID() || selection.StoredName(part) == held.ID() }
		return slices.ContainsFunc(p.typedOnly, isFullName) || cluster.IsRestorePending(p.Cluster.Observed, held.ID())
	}
	return true
}

// yieldsToNamedCopy reports whether -only names another copy of a source, which goes to the same node.
func (p *Draft) yieldsToNamedCopy(b *state.Backup, home state.BackupData) bool {
	return slices.ContainsFunc(p.typedOnly, func(part string) bool {
		if !strings.HasPrefix(part, home.ID()+"@") || !b.Holds(part) || !b.Source(part).IsLeftBehind {
			return false
		}
		own, _ := p.Cluster.Locator.PlaceOf(b, home)
		other, _ := p.Cluster.Locator.PlaceOf(b, *b.Source(part))
		return own.Node == other.Node && own.Volume == other.Volume && own.Path == other.Path
	})
}

// Selectable returns a backup with only the sources that a selector may resolve to.
func (p *Draft) Selectable(b *state.Backup) *state.Backup {
	if !slices.ContainsFunc(b.Data, func(held state.BackupData) bool { return !p.IsSelectable(b, held) }) {
		return b
	}
	narrowed := *b
	narrowed.Data = lists.Filter(b.Data, func(held state.BackupData) bool { return p.IsSelectable(b, held) })
	return &narrowed
}
