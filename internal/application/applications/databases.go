package applications

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// assignDatabasesToSources records each database server on a node in the sources that hold its files. It returns the
// servers whose files are in no source, except for caches and for those that a label excludes.
func (f *sourceFinder) assignDatabasesToSources(n *Node) (withoutSource []state.Database) {
	storage := n.observedStorage()
	for _, server := range storage.Databases {
		at := slices.IndexFunc(storage.Containers, func(c state.LocalContainer) bool { return c.ID == server.Container })
		if at < 0 {
			continue
		}
		c, isHeld := &storage.Containers[at], false
		db := state.Database{Kind: server.Kind, Name: cmp.Or(c.Service, c.Name), Method: server.Method()}
		if !server.CanBeCopiedBy(db.Method) {
			db.Method = state.ByReading
		}
		for _, s := range f.sources {
			if s.ReadFromNodeName == n.Name && server.In(s.hostDirectoryOfFiles(storage)) != "" {
				s.Databases = append(s.Databases, db)
				isHeld = true
			}
		}
		if !isHeld && !server.IsCache() && !f.userForContainer(c).isExcludedByLabel {
			withoutSource = append(withoutSource, db)
		}
	}
	return withoutSource
}

// hostDirectoryOfFiles returns the host directory that contains the source's files.
func (s *Source) hostDirectoryOfFiles(storage *state.Storage) string {
	if s.Kind == state.DataVolume {
		return cmp.Or(s.bindDevicePath, storage.Volume(s.VolumePathOrImageReference).Mountpoint)
	}
	return cmp.Or(s.realPath, s.VolumePathOrImageReference)
}

// addDatabasesFromBackups adds what the newest backups found out about each source's databases: the copy methods that
// work, and the SQLite files. Finding SQLite files again would take a walk through the whole source.
func (f *sourceFinder) addDatabasesFromBackups() {
	for _, d := range f.PreviouslyDiscoveredSources {
		s := f.sources[sourceKey{kind: d.Kind, node: d.Node, subject: d.Subject()}]
		if s == nil {
			continue
		}
		for i, db := range s.Databases {
			s.Databases[i] = db.Expected(d)
		}
		for _, db := range d.Databases {
			if db.Kind == state.SQLite && !db.IsStale() {
				s.Databases = append(s.Databases, state.Database{Kind: db.Kind, Name: db.Name, Method: state.ByPause})
			}
		}
	}
}
