package cluster

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// DurabilityRules decides which volumes and directories are durable, which means that their loss matters, and which are
// disposable.
type DurabilityRules struct {
	Declared *schema.Config
	Observed *state.State

	dataStores func() *dataStoreIndex // builds the index on first use
}

func newDurabilityRules(cfg *schema.Config, st *state.State) *DurabilityRules {
	dur := &DurabilityRules{Declared: cfg, Observed: st}
	dur.dataStores = sync.OnceValue(dur.indexDataStores)
	return dur
}

// IsDisposable reports whether the source with an ID is declared as data whose loss does not matter.
func (dur *DurabilityRules) IsDisposable(id string) bool { return dur.Of(id).IsDisposable() }

// Of returns whether the loss of a volume or directory matters. The result is the same on all nodes, and needs no
// working swarm. Disposable data is backed up, but has no data home and raises no alarm.
func (dur *DurabilityRules) Of(id string) state.Durability {
	place := SourceFromID(id)
	if place.Volume == "" && place.Path == "" {
		return state.Durable
	}
	block := findDeclaredData(dur.Declared, func(d *schema.Data) bool {
		return d.Kind == place.Kind && d.Name == place.Name || d.Volume == place.Volume && d.Path == place.Path
	})
	if block.Kind != "" {
		place.Volume, place.Path = block.Volume, block.Path
	}
	isNamedBy := func(patterns []string) bool {
		return place.matchesAnyPattern(patterns) || block.Kind != "" && state.AnyPatternMatchesID(patterns, block.ID())
	}
	subject := cmp.Or(place.Volume, place.Path)
	switch {
	case isNamedBy(dur.Declared.Cluster.Durable):
		return state.DeclaredDurable
	case isNamedBy(dur.Declared.Cluster.Disposable) && !dur.enclosesDurableMount(place.Path):
		return state.DeclaredDisposable
	case block.Kind != "", !state.IsLogOrCacheName(subject) && !dur.dataStores().redisCacheVolumes[subject]:
		return state.Durable
	case dur.dataStores().hasDataStoreIn(place), dur.isNamedLikeDataStore(place):
		return state.DurableStore
	case dur.enclosesDurableMount(place.Path):
		return state.Durable
	}
	return state.LogOrCache
}

// matchesAnyPattern reports whether a pattern names the source, a directory that contains it, or the anonymous volume
// that it replaces.
func (s *Source) matchesAnyPattern(patterns []string) bool {
	id := s.Kind + "." + state.DiscoveredSourceName(cmp.Or(s.Volume, s.Path), "")
	return state.AnyPatternMatchesID(patterns, id) || slices.ContainsFunc(patterns, func(pattern string) bool {
		named := SourceFromID(pattern)
		return s.isWithin(named.Path) || strings.Contains(named.Volume, ":") && state.SafeFileName(named.Volume) == s.Volume
	})
}

// dataStoreNamePattern matches the names of volumes, paths and images of data stores whose "logs" are the data, or are
// needed to open the data.
var dataStoreNamePattern = regexp.MustCompile(`(?i)(^|[^a-z])(wal|redo|commit|transaction|txn?|raft|bin|audit|events?|` +
	`kafka|redpanda|zookeeper|bookkeeper|pulsar|loki|victoria|mssql)([^a-z]|$)`)

// isNamedLikeDataStore reports whether a volume or path that is named like a log or cache belongs to a data store,
// judging by its name or its service's image. This works before any backup has seen its files.
func (dur *DurabilityRules) isNamedLikeDataStore(place *Source) bool {
	isStore := func(a state.Application) bool {
		tag, _ := state.SplitImage(a.Image)
		isUser := place.isMountedBy(&a) || strings.HasPrefix(place.Volume, a.Name+":")
		return isUser && dataStoreNamePattern.MatchString(path.Base(state.ImageRepository(tag)))
	}
	subject := cmp.Or(place.Volume, place.Path)
	if !state.IsLogOrCacheName(subject) {
		return false
	}
	if dataStoreNamePattern.MatchString(subject) {
		return true
	}
	return dur.Observed.Swarm != nil && slices.ContainsFunc(dur.Observed.Swarm.Applications, isStore)
}

// enclosesDurableMount reports whether an application has durable data below a directory, as on a disk at /mnt/cache.
func (dur *DurabilityRules) enclosesDurableMount(dir string) bool {
	return dir != "" && slices.ContainsFunc(dur.dataStores().mountedPaths, func(inner string) bool {
		isBelow := len(inner) > len(dir) && state.IsPathWithin(inner, dir)
		if !isBelow {
			return false
		}
		durability := dur.Of(state.DataDirectory + "." + state.DiscoveredSourceName(inner, ""))
		return !durability.IsDisposable() && durability != state.LogOrCache
	})
}

// IsDisposableInBackup reports whether a source in a backup is disposable now.
func (dur *DurabilityRules) IsDisposableInBackup(held state.BackupData) bool {
	return dur.IsDisposable(held.ID())
}

// HasOnlyDisposableVolumes reports whether a service mounts data, and all of it is in disposable volumes, so that the
// service can start on any node.
func (dur *DurabilityRules) HasOnlyDisposableVolumes(a *state.Application) bool {
	mounts := lists.Filter(a.Mounts, func(m state.DataMount) bool {
		return MayHoldNodeLocalData(m) || applications.MayHoldApplicationData(m.Directory(), "")
	})
	return len(mounts) > 0 && !slices.ContainsFunc(mounts, func(m state.DataMount) bool {
		return m.Directory() != "" || !dur.IsDisposable(state.DataVolume+"."+state.DiscoveredSourceName(m.Source, ""))
	})
}

// UncoveredAnonymousVolumes returns the durable anonymous volumes that can't be backed up.
func (ss *Sources) UncoveredAnonymousVolumes() []applications.PerTaskVolume {
	return lists.Filter(ss.Inventory().PerTaskAnonymousVolumes(), func(v applications.PerTaskVolume) bool {
		return !ss.durability.IsDisposable(v.ID())
	})
}

// UncoveredAnonymousVolumeIDs returns the IDs of UncoveredAnonymousVolumes.
func (ss *Sources) UncoveredAnonymousVolumeIDs() []string {
	return lists.Map(ss.UncoveredAnonymousVolumes(), applications.PerTaskVolume.ID)
}

// LogAndCacheIDs returns the IDs, without nodes, of the data in use that look like logs or caches.
func (ss *Sources) LogAndCacheIDs() []string {
	ids := ss.UncoveredAnonymousVolumeIDs()
	for _, s := range ss.Inventory().Sources {
		if !s.IsIdle && !s.IsFile {
			id, _, _ := strings.Cut(s.ID(), "@")
			ids = append(ids, id)
		}
	}
	return lists.SortedUnique(lists.Filter(ids, func(id string) bool { return ss.durability.Of(id) == state.LogOrCache }))
}
