package cluster

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
)

// dumpObstacle returns why a source's database service can't be dumped now, or the zero value.
func (ss *Sources) dumpObstacle(d *Source) Obstacle {
	name := d.Dump.Service
	unusable := func(text string) Obstacle { return Obstacle{Code: diag.DataUnusable, Text: text} }
	switch a, n := ss.workloads.ServiceByName(name), ss.workloads.nodeOfOnlyTask(name); {
	case !ss.quorum.IsSwarmUsable():
		return unusable("no manager reports where " + name + " runs")
	case a == nil:
		return Obstacle{Code: diag.NoSuchService, Text: fmt.Sprintf("service %q does not exist, but %s refers to it", name,
			d.ID())}
	case IsRestorePending(ss.Observed, d.ID()):
		return unusable(pendingRestoreText)
	case len(a.Tasks) > 1:
		return unusable(fmt.Sprintf("%s has %d tasks, and a dump needs a service with exactly one", name, len(a.Tasks)))
	case a.OnlyNode() == "":
		return unusable(name + " has no running task")
	case n == nil || n.Declared.Connection.None:
		return unusable(fmt.Sprintf("%s runs on %s, which needs a node block with a connection",
			name, ss.membership.DescribeEntries([]string{a.OnlyNode()})))
	}
	return Obstacle{}
}

// PossibleDatabaseMounts returns the mounts in which a service may keep a database. It returns nil if the database is
// known to be outside the service's named volumes and bind mounts.
func (ss *Sources) PossibleDatabaseMounts(service string) []state.DataMount {
	a := ss.workloads.ServiceByName(service)
	isHomeless := slices.ContainsFunc(ss.DatabasesOutsideAnyMount(), func(db state.Database) bool { return db.Name == service })
	if a == nil || isHomeless || ss.workloads.AnonymousDatabaseOf(service) != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(a.Mounts), func(m state.DataMount) bool {
		return m.ReadOnly || m.Type == state.MountBind && !applications.MayHoldApplicationData(m.Source, "")
	})
}

// DumpedFilesPresence reports whether the files from which a dump was made are still there. They are Present if the
// dump's node has all of its mounts, and Absent if no host has any of them.
func (loc *BackupDataLocator) DumpedFilesPresence(held state.BackupData) state.Presence {
	own, mounts := loc.membership.Successor(held.Node, held.NodeID), held.Dump.Mounts
	isSameMachine := own != nil && held.Machine == state.MachineMark(own.Host.MachineID)
	isLacking := func(m state.DataMount) bool { return !m.Shared && (!isSameMachine || !own.mayHaveMountSource(m, held)) }
	mayRunOn := len(mounts) == 0 && isSameMachine && !own.Fresh() // the data may be in a container that still runs
	switch {
	case own != nil && own.Host.Looked != state.Present, mayRunOn && !loc.quorum.IsSwarmUsable():
		return state.Unknown
	case own != nil && len(mounts) > 0 && !slices.ContainsFunc(mounts, isLacking):
		return state.Present
	}
	for _, n := range loc.membership.Nodes {
		if slices.ContainsFunc(mounts, func(m state.DataMount) bool { return n.mayHaveMountSource(m, held) }) {
			return state.Unknown
		}
	}
	return state.Absent
}

// mayHaveMountSource reports whether the node may have the volume or path of a mount. If that was not observed, it is
// true for the machine that made the backup, and for any node that may have run tasks.
func (n *Node) mayHaveMountSource(m state.DataMount, held state.BackupData) bool {
	switch s := n.Host.Storage; {
	case m.Shared:
		return true
	case s != nil && m.Type == state.MountVolume:
		isMountSource := func(v state.LocalVolume) bool { return state.MountSourceMatches(m.Source, v.Name) }
		return slices.ContainsFunc(s.Volumes, isMountSource)
	case s != nil && s.Path(m.Source) != nil:
		return !n.ContentAt(&Source{Kind: state.DataDirectory, Path: m.Source}).IsMissingOrEmpty()
	}
	return held.Machine == state.MachineMark(n.Host.MachineID) || n.Host.Storage == nil && n.Host.NodeID() != ""
}
