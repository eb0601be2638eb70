package cluster

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// anonymousVolumePathPattern matches a host path inside an anonymous volume, and captures the volume's generated name.
var anonymousVolumePathPattern = regexp.MustCompile(`/volumes/([0-9a-f]{64})/_data(/|$)`)

// AnonymousVolumeDatabase is a service's database in an anonymous volume. The engine deletes that volume when the
// service is scaled to 0, and the next task starts with an empty one.
type AnonymousVolumeDatabase struct {
	Service, Node, Volume string
	Server                state.LocalDatabase
	// HasFailedDatabaseSearch reports that the search for databases has failed on the node. Server is empty then.
	HasFailedDatabaseSearch bool
}

// ReasonNotToStop returns why the service must not be scaled to 0, as a clause.
func (d *AnonymousVolumeDatabase) ReasonNotToStop() string {
	if d.HasFailedDatabaseSearch {
		return fmt.Sprintf("%s might lose a database if it were scaled to 0: "+
			"it has the anonymous volume %s on %s, and requeen could not search that node for databases", d.Service, d.Volume,
			d.Node)
	}
	return fmt.Sprintf("%s would lose its database if it were scaled to 0: the files are in the anonymous volume %s on %s",
		d.Service, d.Volume, d.Node)
}

// RemedyBeforeStop returns what the operator has to do before the service can be scaled to 0.
func (d *AnonymousVolumeDatabase) RemedyBeforeStop() string {
	if d.HasFailedDatabaseSearch {
		return "Check that " + d.Node + " is reachable, then plan again"
	}
	return fmt.Sprintf("Dump the database, mount a named volume at %s, and load the dump. "+
		"If none of its data needs a backup, give the service the label %s=false",
		d.Server.Directory, state.BackupOptOutLabel)
}

// AnonymousDatabaseOf returns a database that the service keeps in an anonymous volume, or nil. Caches and
// services that opt out of backups are meant to start empty.
func (w *Workloads) AnonymousDatabaseOf(service string) *AnonymousVolumeDatabase {
	if a := w.ServiceByName(service); a != nil && a.Excluded {
		return nil
	}
	for _, h := range w.Observed.Hosts {
		if h.Storage == nil {
			continue
		}
		for _, server := range h.Storage.Databases {
			runsServer := func(task state.LocalContainer) bool {
				return task.ID == server.Container && task.Service == service
			}
			if server.IsCache() || !slices.ContainsFunc(h.Storage.Containers, runsServer) {
				continue
			}
			for _, path := range server.Paths {
				match := anonymousVolumePathPattern.FindStringSubmatch(path)
				if match != nil && !w.durability.isDisposableAnonymousVolume(h.Storage, match[1]) {
					return &AnonymousVolumeDatabase{Service: service, Node: h.Name, Volume: match[1], Server: server}
				}
			}
		}
	}
	return nil
}

// isDisposableAnonymousVolume reports whether a task's anonymous volume, given by its generated name, holds only
// disposable data.
func (dur *DurabilityRules) isDisposableAnonymousVolume(storage *state.Storage, volume string) bool {
	for _, task := range storage.Containers {
		for _, m := range task.Mounts {
			if m.Source == volume && task.Service != "" {
				return dur.IsDisposable(state.DataVolume + "." + state.DiscoveredSourceName(task.Service+":"+m.AnonymousAt, ""))
			}
		}
	}
	return false
}

// AnonymousVolumeName returns the generated name of the anonymous volume that a service's task has on the node, or "" if
// there is none.
func (n *Node) AnonymousVolumeName(v state.ServiceVolume) string {
	if n.Host.Storage == nil {
		return ""
	}
	for _, c := range n.Host.Storage.Containers {
		for _, m := range c.Mounts {
			if c.Service == v.Service && m.AnonymousAt == v.Target {
				return m.Source
			}
		}
	}
	return ""
}
