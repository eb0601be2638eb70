package cluster

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/binding"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// restoresOf returns the finished restores that have filled the place of some data, the oldest first. It lists their hosts.
func (f *homeFinder) restoresOf(d serviceData, hosts *hostList) (list []binding.Restore) {
	place, ownKey := PlaceNamed(d.id), state.SourceKey(d.id)
	for _, n := range f.membership.Nodes {
		for _, r := range n.Host.DataRestores {
			id, key, _ := strings.Cut(r.ID, ".")
			isInPlace, isAround := liesAt(n, r, place)
			isOfFiles := key == ownKey || strings.HasPrefix(key, place.Kind) && (isInPlace || isAround)
			if r.Phase != state.RestoreDone || r.IsPartial || !isOfFiles && !f.isDumpOf(d, n, key) {
				continue
			}
			restore := binding.Restore{ID: id, Host: hosts.addNode(n), IsOfHome: key == ownKey,
				Replaces:         append([]string{n.Declared.Name}, n.Declared.Replaces...),
				IsUnfinished:     f.isStillToRestore(place, id),
				IsBeforeRecovery: !r.IsDoneSince(f.lastRecoveryAt())}
			isFile := cmp.Or(cmp.Or(n.Host.Storage, &state.Storage{}).Path(place.Path), &state.LocalPath{}).Kind == state.PathFile
			if isInPlace && !isFile {
				restore.Directory = r.Directory
			}
			for _, h := range hosts.list {
				if key == state.SourceKey(d.id+"@"+h.Name) {
					restore.Replaces = append(restore.Replaces, h.Name)
				}
			}
			list = append(list, restore)
		}
	}
	slices.SortStableFunc(list, func(a, b binding.Restore) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// isStillToRestore reports whether a restore, or an earlier one, has yet to fill a place on some host.
func (f *homeFinder) isStillToRestore(place *Source, restoreID string) bool {
	return slices.ContainsFunc(f.Observed.Swarm.Restores, func(r state.RestoreRecord) bool {
		return r.ID <= restoreID && slices.ContainsFunc(r.Sources, func(source string) bool {
			isDone := cmp.Or(HostRestoreOf(f.membership.Nodes, r.ID, source), &state.HostRestore{}).Phase == state.RestoreDone
			return !isDone && place.liesIn(cmp.Or(PlaceNamed(source).Volume, PlaceNamed(source).Path))
		})
	})
}

// isDumpOf reports whether a source that a node has restored is the dump of the database in some data. They are
// the service's only data, or its server is seen to run on them.
func (f *homeFinder) isDumpOf(d serviceData, n *Node, key string) bool {
	isDump := func(o schema.Data) bool {
		return o.Dump != nil && o.Dump.Service == d.service.Name && state.SourceKey(o.ID()) == key
	}
	if !strings.HasPrefix(key, state.DataDatabase) || !slices.ContainsFunc(declaredData(f.Declared), isDump) {
		return false
	}
	place, storage := PlaceNamed(d.id), cmp.Or(n.Host.Storage, &state.Storage{})
	v := cmp.Or(storage.Volume(place.Volume), &state.LocalVolume{})
	directory := cmp.Or(v.Device, v.Mountpoint, cmp.Or(storage.Path(place.Path), &state.LocalPath{}).Real, place.Path)
	servers := lists.Filter(storage.Databases, func(db state.LocalDatabase) bool {
		return slices.ContainsFunc(storage.Containers, func(c state.LocalContainer) bool { return c.ID == db.Container && c.Service == d.service.Name })
	})
	return len(servers) == 0 && len(f.dataOf(d.service)) == 1 || directory != "" && slices.ContainsFunc(servers, func(db state.LocalDatabase) bool { return db.In(directory) != "" })
}

// liesAt reports whether the directory of a restore is a place itself, or lies around it.
func liesAt(n *Node, r state.HostRestore, place *Source) (isPlace, isAround bool) {
	storage := cmp.Or(n.Host.Storage, &state.Storage{})
	if place.Volume != "" {
		v := cmp.Or(storage.Volume(place.Volume), &state.LocalVolume{})
		return strings.HasSuffix(r.Place, "/"+place.Volume+"/_data") || v.Device != "" && v.Device == r.Place, false
	}
	paths := []string{place.Path, cmp.Or(storage.Path(place.Path), &state.LocalPath{}).Real}
	return slices.Contains(paths, r.Place), slices.ContainsFunc(paths, func(path string) bool { return state.Within(path, r.Place) })
}
