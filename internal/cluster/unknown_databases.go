package cluster

import (
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// DatabaseLostByStop returns the database that a service loses if it is scaled to 0, or nil. On a host where the search
// for databases has failed, each anonymous volume of the service may hold one.
func (w *Workloads) DatabaseLostByStop(service string) *AnonymousVolumeDatabase {
	if a := w.ServiceByName(service); a != nil && a.Excluded {
		return nil
	}
	if db := w.AnonymousDatabaseOf(service); db != nil {
		return db
	}
	for _, h := range w.Observed.Hosts {
		for _, task := range containersIfDatabaseSearchFailed(h, service) {
			for _, m := range task.Mounts {
				if m.AnonymousAt != "" && !w.durability.isDisposableAnonymousVolume(h.Storage, m.Source) {
					return &AnonymousVolumeDatabase{
						Service: service, Node: h.Name, Volume: m.Source, HasFailedDatabaseSearch: true,
					}
				}
			}
		}
	}
	return nil
}

// DatabasesOutsideAnyMount returns the databases whose files are in no volume or directory that could be backed up. For a
// host where the search for databases has failed, it uses the findings of the newest backups.
func (ss *Sources) DatabasesOutsideAnyMount() []state.Database {
	list := slices.Clone(ss.Inventory().DatabasesWithoutVolume)
	for _, h := range lists.Filter(ss.Observed.Hosts, hasFailedDatabaseSearch) {
		newest := applications.NewestValidBackupByBlock(ss.Observed.Cluster, ss.Observed.OwnRepositories())
		runsHere := func(db state.Database) bool { return len(containersIfDatabaseSearchFailed(h, db.Name)) > 0 }
		for _, block := range slices.Sorted(maps.Keys(newest)) {
			list = lists.AppendIfAbsent(list, lists.Filter(newest[block].Homeless, runsHere)...)
		}
	}
	return list
}

func hasFailedDatabaseSearch(h state.Host) bool {
	return h.Storage != nil && h.Storage.AreDatabasesUnknown
}

// containersIfDatabaseSearchFailed returns the running containers of a service, or with a name, if the search for databases has
// failed on the host. It returns nil otherwise.
func containersIfDatabaseSearchFailed(h state.Host, name string) []state.LocalContainer {
	if !hasFailedDatabaseSearch(h) {
		return nil
	}
	return lists.Filter(h.Storage.Containers, func(o state.LocalContainer) bool {
		return o.Running && (o.Service == name || o.Name == name)
	})
}
