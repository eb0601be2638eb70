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

// finishedRestoresOf returns the finished restores that have filled a service's volume or directory, oldest first. It adds
// their hosts to hosts.
func (f *homeFinder) finishedRestoresOf(d serviceData, hosts *hostList) (list []binding.Restore) {
	place, ownKey := SourceFromID(d.sourceID), state.SourceKeyOnHost(d.sourceID)
	for _, n := range f.membership.Nodes {
		for _, r := range n.Host.DataRestores {
			id, key, _ := strings.Cut(r.ID, ".")
			isInPlace, isAround := restoreCoversPlace(n, r, place)
			isOfFiles := key == ownKey || strings.HasPrefix(key, place.Kind) && (isInPlace || isAround)
			if r.Phase != state.RestoreDone || r.IsPartial {
				continue
			}
			if !isOfFiles && !f.isDumpOf(d, n, key) {
				continue
			}
			restore := binding.Restore{ID: id, Host: hosts.addNode(n), IsOfHomeCopy: key == ownKey,
				ReplacedNodes:        append([]string{n.Declared.Name}, n.Declared.Replaces...),
				IsPendingOnOtherHost: f.isStillToRestore(place, id),
				IsBeforeRecovery:     !r.IsDoneSince(f.lastRecoveryAt())}
			isFile := state.ObservedPathKind(n.Host.Storage, place.Path) == state.PathFile
			if isInPlace && !isFile {
				restore.Directory = r.Directory
			}
			for _, h := range hosts.list {
				if key == state.SourceKeyOnHost(d.sourceID+"@"+h.Name) {
					restore.ReplacedNodes = append(restore.ReplacedNodes, h.Name)
				}
			}
			list = append(list, restore)
		}
	}
	slices.SortStableFunc(list, func(a, b binding.Restore) int { return cmp.Compare(a.ID, b.ID) })
	return list
}

// isStillToRestore reports whether the restore with an ID, or an earlier one, has yet to fill the volume or directory
// on some host.
func (f *homeFinder) isStillToRestore(place *Source, restoreID string) bool {
	return slices.ContainsFunc(f.Observed.Swarm.Restores, func(r state.RestoreRecord) bool {
		return r.ID <= restoreID && slices.ContainsFunc(r.Sources, func(source string) bool {
			onHost := HostRestoreOf(f.membership.Nodes, r.ID, source)
			isDone := onHost != nil && onHost.Phase == state.RestoreDone
			return !isDone && place.isWithin(cmp.Or(SourceFromID(source).Volume, SourceFromID(source).Path))
		})
	})
}

// isDumpOf reports whether the restored source with a key is a dump of the database in d. That is so if d is the
// service's only volume or directory, or if the database server is seen to keep its files in d.
func (f *homeFinder) isDumpOf(d serviceData, n *Node, key string) bool {
	isDump := func(o schema.Data) bool {
		return o.Dump != nil && o.Dump.Service == d.service.Name && state.SourceKeyOnHost(o.ID()) == key
	}
	if !strings.HasPrefix(key, state.DataDatabase) || !slices.ContainsFunc(declaredDataBlocks(f.Declared), isDump) {
		return false
	}
	place, storage := SourceFromID(d.sourceID), n.Host.Storage
	if storage == nil { // No database server was observed.
		return len(f.dataEligibleForHome(d.service)) == 1
	}
	directory := hostDirectoryOf(storage, place.Volume, place.Path)
	servers := lists.Filter(storage.Databases, func(db state.LocalDatabase) bool {
		return slices.ContainsFunc(storage.Containers, func(c state.LocalContainer) bool {
			return c.ID == db.Container && c.Service == d.service.Name
		})
	})
	if len(servers) == 0 {
		return len(f.dataEligibleForHome(d.service)) == 1
	}
	return directory != "" && slices.ContainsFunc(servers, func(db state.LocalDatabase) bool { return db.In(directory) != "" })
}

// restoreCoversPlace reports whether the directory that a restore has filled is the given volume or directory, and
// whether it contains that directory.
func restoreCoversPlace(n *Node, r state.HostRestore, place *Source) (isPlace, isAround bool) {
	storage := n.Host.Storage
	if place.Volume != "" {
		isDevice := false
		if storage != nil {
			v := storage.Volume(place.Volume)
			isDevice = v != nil && v.Device != "" && v.Device == r.Place
		}
		return strings.HasSuffix(r.Place, "/"+place.Volume+"/_data") || isDevice, false
	}
	paths := []string{place.Path, state.ResolveObservedLinks(storage, place.Path)}
	isRestored := func(path string) bool { return state.IsPathWithin(path, r.Place) }
	return slices.Contains(paths, r.Place), slices.ContainsFunc(paths, isRestored)
}
