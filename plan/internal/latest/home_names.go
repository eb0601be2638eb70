package latest

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// dropRedundantNodeSuffixes replaces NAME@NODE in -only with NAME if the backup stores that node's copy under the plain
// name. It records the node in requestedNodes.
func (p *Finder) dropRedundantNodeSuffixes() {
	p.In.Only, p.requestedNodes = slices.Clone(p.In.Only), map[string]string{}
	for i, part := range p.In.Only {
		fullName := selection.PartNameWithoutRename(part)
		id, node, hasNode := strings.Cut(fullName, "@")
		if !hasNode {
			continue
		}
		c := p.NewestUsable(func(b *state.Backup) bool { return b.Holds(id) || b.Holds(fullName) })
		if p.In.Restore != "latest" && p.In.Restore != "" {
			c, _ = p.BackupByID(p.In.Restore)
		}
		if c == nil || c.Backup.Holds(fullName) {
			continue
		}
		home := c.Backup.Source(id)
		if home == nil || !home.Found {
			continue
		}
		if home.Node != node || c.Backup.HoldsPerNode(*home) {
			continue // The plain name would select other data.
		}
		p.In.Only[i] = id + strings.TrimPrefix(part, fullName)
		p.requestedNodes[id] = node
	}
}

// wasReadOnRequestedNodes reports whether each source that -only names as NAME@NODE was read on that node, if b lists
// the source.
func (p *Finder) wasReadOnRequestedNodes(b *state.Backup) bool {
	for id, node := range p.requestedNodes {
		if held := b.Source(id); held != nil && held.Node != node {
			return false
		}
	}
	return true
}
