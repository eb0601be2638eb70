package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// configWithCurrentDataNodes returns a copy of the configuration in which each volume and directory block names the
// node that has its current data.
func (dh *DataHomes) configWithCurrentDataNodes() *schema.Config {
	cfg := *dh.Declared
	cfg.Backups = slices.Clone(cfg.Backups)
	for i := range cfg.Backups {
		b := &cfg.Backups[i]
		b.Data = slices.Clone(b.Data)
		for k, d := range b.Data {
			if d.Found || d.Dump != nil {
				continue
			}
			node := dh.currentNodeOfBlock(b.Name, d)
			isDeclaredThere := func(o schema.Data) bool { return o.Node == node && o.Volume == d.Volume && o.Path == d.Path }
			if !slices.ContainsFunc(b.Data, isDeclaredThere) {
				b.Data[k].Node = node
			}
		}
	}
	return &cfg
}

// currentNodeOfBlock returns the name of the node that has the current data of a volume or directory block. That is the
// block's own node until its service's data home has left that node. If there is no home, as while the swarm is down,
// the newest backup shows where it was.
func (dh *DataHomes) currentNodeOfBlock(backup string, d schema.Data) string {
	declared := dh.membership.Node(d.Node)
	id := d.Kind + "." + state.DiscoveredSourceName(cmp.Or(d.Volume, d.Path), "")
	if declared == nil || declared.networkShareOf(id) != "" || declared.hasStandaloneUserOf(SourceFromID(id)) {
		return d.Node
	}
	last := dh.history.newestEntryOfDeclaredSource(backup, d.ID())
	isEdited := last != nil && dh.membership.Successor(cmp.Or(last.DeclaredNode, last.Node), "") != declared
	hadLeftAtBackup := last != nil && last.DeclaredNode != "" && !isEdited
	nameOf := func(n *Node) string { return cmp.Or(n, declared).Declared.Name }

	homes, misplaced := dh.homeAndMisplacedHosts(id)
	if len(homes) == 0 && hadLeftAtBackup {
		return nameOf(dh.membership.Successor(last.Node, last.NodeID))
	}
	if len(homes) != 1 {
		return d.Node
	}
	home := dh.membership.Successor(homes[0].Name, homes[0].NodeID)
	hasLeft := hadLeftAtBackup || slices.ContainsFunc(dh.All(), func(h Home) bool {
		return h.ID == id && (h.IsAccepted || dh.membership.isOneOfHosts(declared, h.Others))
	})
	// An edit may choose the node for a restore, in place of a home that is lost or that the service has left.
	isHomeInDoubt := home == nil || home.Host.Looked != state.Present || dh.membership.isOneOfHosts(declared, misplaced)
	if !hasLeft || isEdited && isHomeInDoubt {
		return d.Node
	}
	return nameOf(home)
}

// hasStandaloneUserOf reports whether a container outside the swarm mounts a volume or directory on the node.
func (n *Node) hasStandaloneUserOf(place *Source) bool {
	return n.Host.Storage != nil && slices.ContainsFunc(n.Host.Storage.Containers, func(c state.LocalContainer) bool {
		return c.IsStandalone() && place.isMountedBy(&state.Application{Mounts: c.Mounts})
	})
}

// newestEntryOfDeclaredSource returns the entry for a source in the newest backup of a block, or else in that of any
// other block, since the backup block may have been renamed. It returns nil if there is none.
func (bh *BackupHistory) newestEntryOfDeclaredSource(backup, id string) *state.BackupData {
	if b := bh.newestOfBlock(backup); b != nil && b.Source(id) != nil {
		return b.Source(id)
	}
	listed := applications.NewestBackupSources(bh.Declared.Cluster.Name, bh.Observed.OwnRepositories())
	return lists.FindPointer(listed, func(d *state.BackupData) bool { return d.ID() == id })
}
