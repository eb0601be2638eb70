package data

import (
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// Brings reports whether a restore has any data, image or container.
func (r Restore) Brings() bool { return len(r.List)+len(r.Images)+len(r.Containers) > 0 }

// IsNeeded reports whether a source comes back with the wanted ones if nobody names it.
func (p *Planner) IsNeeded(b *state.Backup, held state.BackupData, wanted func(id string) bool) bool {
	return !p.IsRedundant(b, held, wanted) && !p.isNeedless(held)
}

// MovesTag reports whether a node has another image under the tag, which the load replaces.
func (l ImageLoad) MovesTag() bool {
	image := l.Held.Image
	return !l.Fills && slices.ContainsFunc(l.Nodes, func(n *cluster.Node) bool { return hasImage(n, image, nil, false) && !hasImage(n, image, nil, true) })
}
