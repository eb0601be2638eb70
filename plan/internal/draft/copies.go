package draft

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// IsSelectable reports whether a selector may resolve to a source of a backup. Every kind of selector follows this
// rule: a copy from another node than the home of its data is restored only if the user has typed its full name, for
// this plan or for the interrupted restore that the plan continues.
func (p *Draft) IsSelectable(b *state.Backup, held state.BackupData) bool {
	isFullName := func(part string) bool { return part == held.ID() || selection.StoredName(part) == held.ID() }
	return !p.Cluster.IsOldCopy(b, held) || slices.ContainsFunc(p.typedOnly, isFullName) || p.Cluster.IsPending(held.ID())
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
