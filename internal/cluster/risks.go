package cluster

import "github.com/requeen/requeen/internal/state"

// LacksRootBytes reports whether Docker's data root has too little room for the next files of a raft log.
func LacksRootBytes(d state.SwarmDir) bool {
	return d.RootTotalBytes > 0 && d.RootFreeBytes >= 0 && d.RootFreeBytes < ExtraRoom
}

// LacksRootInodes reports whether hardly any file can be created in Docker's data root.
func LacksRootInodes(d state.SwarmDir) bool {
	return d.RootTotalInodes > 0 && d.RootFreeInodes < freeInodes
}

// LacksInodes reports whether hardly any file can be created where copies are made.
func LacksInodes(d state.SwarmDir) bool {
	return d.TotalBytes > 0 && d.FreeInode >= 0 && d.FreeInode < freeInodes
}

// managerRisks returns a clause for each manager that works now, and will fail at its next write or start.
func (q *Quorum) managerRisks() (list []string) {
	for _, n := range q.membership.Managers() {
		if d := n.Host.SwarmDir; LacksRootBytes(d) || LacksRootInodes(d) {
			list = append(list, "Docker's disk on "+n.Declared.Name+" is nearly full")
		}
		if n.Host.HasLiveRestore() {
			list = append(list, "Docker on "+n.Declared.Name+" would not start again (live-restore)")
		}
	}
	return list
}
