package cluster

import "github.com/requeen/requeen/internal/state"

// IsDataRootLowOnSpace reports whether Docker's data root has too little free space for the next files of a raft log.
func IsDataRootLowOnSpace(d state.SwarmDir) bool {
	return d.RootTotalBytes > 0 && d.RootFreeBytes >= 0 && d.RootFreeBytes < ExtraRoom
}

// IsDataRootLowOnInodes reports whether Docker's data root has almost no free inodes.
func IsDataRootLowOnInodes(d state.SwarmDir) bool {
	return d.RootTotalInodes > 0 && d.RootFreeInodes < freeInodes
}

// IsStagingDiskLowOnInodes reports whether the file system on which the swarm directory is copied has almost no free inodes.
func IsStagingDiskLowOnInodes(d state.SwarmDir) bool {
	return d.TotalBytes > 0 && d.FreeInode >= 0 && d.FreeInode < freeInodes
}

// describeImminentManagerFailures returns a clause for each manager that works now, and will fail at its next write or start.
func (q *Quorum) describeImminentManagerFailures() (list []string) {
	for _, n := range q.membership.Managers() {
		if d := n.Host.SwarmDir; IsDataRootLowOnSpace(d) || IsDataRootLowOnInodes(d) {
			list = append(list, "Docker's disk on "+n.Declared.Name+" is nearly full")
		}
		if n.Host.HasLiveRestore() {
			list = append(list, "Docker on "+n.Declared.Name+" would fail to restart, because live-restore is enabled")
		}
	}
	return list
}
