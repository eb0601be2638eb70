package cluster

import (
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// ExcludedPathsOf returns the bind mounts that a backup block excludes on purpose. The paths that its newest backup
// excluded stay listed while their node can't be checked.
func (ss *Sources) ExcludedPathsOf(block schema.Backup) (list []state.ExcludedPath) {
	if block.Applications == nil {
		return nil
	}
	for _, e := range ss.Inventory().LocalMountPathsExcludedBy(block) {
		n := ss.membership.Node(e.Node)
		e.NodeID, e.Machine = n.NodeID(), state.MachineMark(n.Host.MachineID)
		list = append(list, e)
	}
	if newest := ss.history.newestOfBlock(block.Name); newest != nil {
		for _, e := range newest.Excluded {
			if n := ss.membership.Successor(e.Node, e.NodeID); n != nil && n.cannotProveDataRemoved() {
				list = append(list, e)
			}
		}
	}
	return list
}
