package cluster

import (
	"cmp"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// renamedRestoreTarget returns the target of a source that is restored under another name, as OLD=NEW. Its node is the
// one that NEW names, else the one on which NEW is declared or used, else that of OLD.
func (loc *BackupDataLocator) renamedRestoreTarget(held state.BackupData, into string) *Source {
	_, node, _ := strings.Cut(into, "@")
	subject := state.UnescapeSourceNameWithoutNode(into)
	place := newDiscoveredSource(held.Kind, held.Name, subject, cmp.Or(node, loc.onlyNodeWithVolume(subject), held.Node))
	place.IsInsideSharedDirectory = held.Inside != nil
	for _, s := range loc.sources.All {
		isOnNode := s.Node == node || node == "" && !s.IsDiscovered
		isNamed := s.Name == into || cmp.Or(s.Volume, s.Path) == subject && isOnNode
		if s.Kind == held.Kind && isNamed {
			place.Node, place.Volume, place.Path = s.Node, s.Volume, s.Path
			place.IsShared, place.Quiesce = s.IsShared, s.Quiesce
		}
	}
	return place
}

// onlyNodeWithVolume returns the name of the node that has a volume, or "" unless exactly one node has it.
func (loc *BackupDataLocator) onlyNodeWithVolume(name string) string {
	nodes := lists.Filter(loc.membership.Nodes, func(n *Node) bool {
		return n.Host.Storage != nil && n.Host.Storage.Volume(name) != nil
	})
	if len(nodes) != 1 {
		return ""
	}
	return nodes[0].Declared.Name
}
