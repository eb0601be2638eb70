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

// DurabilityRules decides which volumes and directories applications can't do without.
type DurabilityRules struct {
	Declared *schema.Config
	Observed *state.State

	stores func() *storeIndex // builds the index on first use
}

func newDurabilityRules(cfg *schema.Config, st *state.State) *DurabilityRules {
	dur := &DurabilityRules{Declared: cfg, Observed: st}
	dur.stores = sync.OnceValue(dur.indexStores)
	return dur
}

// IsDisposable reports whether applications can do without a source. See DurabilityRules.Of.
func (dur *DurabilityRules) IsDisposable(id string) bool { return dur.Of(id).IsDisposable() }

// Of decides whether the loss of a volume or directory matters. The answer is the same on all nodes, and needs no
// working swarm. Disposable data are backed up, but have no home and raise no alarm.
func (dur *DurabilityRules) Of(id string) state.Durability {
	place := PlaceNamed(id)
	if place.Volume == "" && place.Path == "" {
		return state.Durable
	}
	block := lists.Find(declaredData(dur.Declared), func(d schema.Data) bool {
		return d.ID() == id || d.Volume == place.Volume && d.Path == place.Path
	})
	if block.Kind != "" {
		place.Volume, place.Path = block.Volume, block.Path
	}
	isNamedBy := func(patterns []string) bool {
		return place.matches(patterns) || block.Kind != "" && state.NamedBy(patterns, block.ID())
	}
	subject := cmp.Or(place.Volume, place.Path)
	switch {
	case isNamedBy(dur.Declared.Cluster.Durable):
		return state.DeclaredDurable
	case isNamedBy(dur.Declared.Cluster.Disposable) && !dur.enclosesDurableMount(place.Path):
		return state.DeclaredDisposable
	case block.Kind != "", !state.IsLogOrCacheName(subject) && !dur.stores().cacheVolumes[subject]:
		return state.Durable
	case dur.stores().includes(place), dur.isNamedAfterStore(place):
		return state.DurableStore
	case dur.enclosesDurableMount(place.Path):
		return state.Durable
	}
	return state.LogOrCache
}

// matches reports whether a pattern names the place, a directory around it, or the anonymous volume that it replaces.
func (s *Source) matches(patterns []string) bool {
	id := s.Kind + "." + state.SourceName(cmp.Or(s.Volume, s.Path), "")
	return state.NamedBy(patterns, id) || slices.ContainsFunc(patterns, func(pattern string) bool {
		named := PlaceNamed(pattern)
		return s.liesIn(named.Path) || strings.Contains(named.Volume, ":") && state.FileName(named.Volume) == s.Volume
	})
}

// storeWord matches the names of volumes, paths and images whose "logs" are the data, or are needed to open the data.
var storeWord = regexp.MustCompile(`(?i)(^|[^a-z])(wal|redo|commit|transaction|txn?|raft|bin|audit|events?|` +
	`kafka|redpanda|zookeeper|bookkeeper|pulsar|loki|victoria|mssql)([^a-z]|$)`)

// isNamedAfterStore recognises such a place before a backup has seen its files.
func (dur *DurabilityRules) isNamedAfterStore(place *Source) bool {
	isStore := func(a state.Application) bool {
		tag, _ := state.SplitImage(a.Image)
		isUser := place.isMountedBy(&a) || strings.HasPrefix(place.Volume, a.Name+":")
		return isUser && storeWord.MatchString(path.Base(state.ImageRepository(tag)))
	}
	subject := cmp.Or(place.Volume, place.Path)
	if !state.IsLogOrCacheName(subject) {
		return false
	}
	return storeWord.MatchString(subject) || dur.Observed.Swarm != nil && slices.ContainsFunc(dur.Observed.Swarm.Applications, isStore)
}

// enclosesDurableMount reports whether an application has durable data below a directory, as on a disk at /mnt/cache.
func (dur *DurabilityRules) enclosesDurableMount(dir string) bool {
	return dir != "" && slices.ContainsFunc(dur.stores().mountedPaths, func(inner string) bool {
		isBelow := len(inner) > len(dir) && state.Within(inner, dir)
		return isBelow && !dur.IsDisposable(state.DataDirectory+"."+state.SourceName(inner, ""))
	})
}

// IsDisposableCopy is IsDisposable for a source of a backup. A directory that was durable then stays so unless it is
// declared otherwise: it may enclose the data of services that can't be seen now.
func (dur *DurabilityRules) IsDisposableCopy(held state.BackupData) bool {
	now := dur.Of(held.ID())
	return now == state.DeclaredDisposable || now.IsDisposable() && (held.Durability.IsDisposable() || held.Kind == state.DataVolume)
}

// HasOnlyDisposableVolumes reports whether a service mounts data, and can start on any node without them.
func (dur *DurabilityRules) HasOnlyDisposableVolumes(a *state.Application) bool {
	mounts := lists.Filter(a.Mounts, func(m state.DataMount) bool { return MayHoldData(m) || applications.IsData(m.Directory(), "") })
	return len(mounts) > 0 && !slices.ContainsFunc(mounts, func(m state.DataMount) bool {
		return m.Directory() != "" || !dur.IsDisposable(state.DataVolume+"."+state.SourceName(m.Source, ""))
	})
}

// UncoveredVolumes returns the IDs of the durable anonymous volumes that no backup can take.
func (ss *Sources) UncoveredVolumes() []string {
	return slices.DeleteFunc(ss.Inventory().Uncovered(), ss.durability.IsDisposable)
}
