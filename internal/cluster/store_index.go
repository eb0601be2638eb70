package cluster

import (
	"cmp"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// dataStoreIndex records which volumes and directories hold a database or another data store, according to the hosts and
// the backups. Its keys are volume names, SERVICE:PATH for anonymous volumes, and paths. The inventory can't provide
// this, since it depends on the data homes.
type dataStoreIndex struct {
	// storeVolumesAndPaths is the set of volumes and paths that have, or once had, the files of a database or another data store.
	storeVolumesAndPaths map[string]bool
	// redisCacheVolumes are the volumes of Redis services that declare no mount, also under the name that a restore gives them.
	redisCacheVolumes map[string]bool
	// mountedPaths are the directories that services and containers mount.
	mountedPaths []string
}

func (dur *DurabilityRules) indexDataStores() *dataStoreIndex {
	index := &dataStoreIndex{storeVolumesAndPaths: map[string]bool{}, redisCacheVolumes: map[string]bool{}}
	if dur.Observed.Swarm != nil {
		for _, a := range dur.Observed.Swarm.Applications {
			index.addMounts(a.Mounts)
		}
	}
	for _, h := range dur.Observed.Hosts {
		if h.Storage != nil {
			index.addHost(h.Storage)
		}
	}
	for _, r := range dur.Observed.OwnRepositories() {
		for i := range r.Backups {
			if b := &r.Backups[i]; b.Cluster == dur.Declared.Cluster.Name {
				for k := range b.Data {
					index.addBackedUpSource(&b.Data[k])
				}
			}
		}
	}
	index.mountedPaths = lists.SortedUnique(index.mountedPaths)
	return index
}

// hasDataStoreIn reports whether a data store has files in a volume or directory.
func (x *dataStoreIndex) hasDataStoreIn(place *Source) bool {
	for subject := range x.storeVolumesAndPaths {
		if subject == place.Volume || place.Path != "" && state.IsPathWithin(subject, place.Path) {
			return true
		}
	}
	return false
}

func (x *dataStoreIndex) addMounts(mounts []state.DataMount) {
	x.mountedPaths = append(x.mountedPaths, lists.Map(mounts, state.DataMount.Directory)...)
}

func (x *dataStoreIndex) addHost(storage *state.Storage) {
	for _, container := range storage.Containers {
		x.addMounts(container.Mounts)
		for _, server := range storage.Databases {
			if server.Container == container.ID {
				x.addDatabaseServer(storage, container, server)
			}
		}
	}
}

func (x *dataStoreIndex) addDatabaseServer(storage *state.Storage, container state.LocalContainer,
	server state.LocalDatabase) {
	if server.IsCache() {
		if container.Service != "" {
			x.addCacheVolume(state.ServiceVolume{Service: container.Service, Target: server.Directory})
		}
		return
	}
	for _, m := range container.Mounts {
		dir := hostDirectoryOf(storage, m.Source, m.Source)
		// a server with files in several mounts may have its write-ahead log in any of them
		if !server.Spread && server.In(dir) == "" {
			continue
		}
		x.storeVolumesAndPaths[m.Source] = true
		if m.AnonymousAt != "" {
			x.storeVolumesAndPaths[cmp.Or(container.Service, container.Name)+":"+m.AnonymousAt] = true
		}
	}
}

func (x *dataStoreIndex) addCacheVolume(v state.ServiceVolume) {
	x.redisCacheVolumes[v.String()], x.redisCacheVolumes[v.Named()] = true, true
}

func (x *dataStoreIndex) addBackedUpSource(d *state.BackupData) {
	isOrdinary := d.Durability == state.Durable && len(d.Databases) == 0 && len(d.Instances) == 0
	if !d.Found || d.Image != nil || isOrdinary {
		return
	}
	subject := state.UnescapeSourceNameWithoutNode(d.Name)
	isCache := func(db state.Database) bool { // a server with an append-only file is paused
		return database.KindByName(db.Kind).IsCache && db.Method != state.ByPause && path.Clean(db.Directory) == "."
	}
	hasCache := slices.ContainsFunc(d.Databases, isCache)
	hasDatabase := len(d.Instances) > 0 || lists.Count(d.Databases, isCache) < len(d.Databases)
	v, isOfService := d.ServiceVolume()
	switch {
	case d.Durability == state.DurableStore, hasDatabase:
		x.storeVolumesAndPaths[subject] = true
		for _, instance := range d.Instances {
			x.storeVolumesAndPaths[path.Join(subject, instance.Directory)] = true
		}
	case isOfService && (hasCache || d.Durability == state.LogOrCache):
		x.addCacheVolume(v)
	case d.Kind == state.DataVolume && d.Durability == state.LogOrCache:
		x.redisCacheVolumes[subject] = true
	}
}

// hostDirectoryOf returns the directory behind a volume. If the host has no such volume, it returns path with its
// observed links resolved.
func hostDirectoryOf(storage *state.Storage, volume, path string) string {
	resolved := state.ResolveObservedLinks(storage, path)
	if v := storage.Volume(volume); v != nil {
		return cmp.Or(v.Device, v.Mountpoint, resolved)
	}
	return resolved
}
