package source

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
)

// databasesWithWritesOutsideSource returns the databases whose latest writes are not in the source's files. These writes
// are either in a server's memory, or in the write-ahead log of a SQLite file that is mounted on its own, which is
// inside the container.
func (r *Reader) databasesWithWritesOutsideSource(
	ctx context.Context, req ports.DataRequest, place dataLocation, found host.DatabaseReport,
) (list []foundDatabase, err error) {
	d := req.Source
	hasFiles := len(found.SQLiteFiles) > 0 && d.Kind == state.DataDirectory
	if !hasFiles && len(found.SaveOnRequestProcesses) == 0 {
		return nil, nil
	}
	isSQLite := func(source string) bool {
		return slices.ContainsFunc(found.SQLiteFiles, func(file string) bool {
			isSameFile := source == path.Join(place.path, file) || source == path.Join(found.SearchedDirectory, file)
			return isSameFile && !host.IsExcluded(file, d.Exclude)
		})
	}
	err = r.access.WithEngineClient(ctx, d.Node, engineQueryTimeout, func(ctx context.Context, c *engine.Client) (err error) {
		if len(found.SaveOnRequestProcesses) > 0 {
			if list, err = r.findSaveOnRequestServers(ctx, c, req, place, found.SaveOnRequestProcesses); err != nil {
				return err
			}
		}
		if !hasFiles {
			return nil
		}
		logs, err := c.FindContainerLayerLogs(ctx, isSQLite, "-wal")
		logs = lists.Filter(logs, func(l engine.ContainerLayerDatabaseLog) bool {
			return l.IsContainerRunningOrPaused || slices.Contains(d.Containers, l.Name)
		})
		var mounted changes.MountedSQLiteFile
		if len(logs) == 1 && logs[0].IsContainerRunningOrPaused {
			started, err := c.InspectLaunchInfo(ctx, logs[0].Container)
			if err != nil {
				return err
			}
			mounted = changes.MountedSQLiteFile{
				Root: fmt.Sprintf("/proc/%d/root", started.HostPID),
				Path: strings.TrimSuffix(logs[0].Path[1:], "-wal"),
			}
		}
		names := lists.Map(logs, func(l engine.ContainerLayerDatabaseLog) string { return cmp.Or(l.Service, l.Name) })
		for _, name := range lists.SortedUnique(names) {
			db := state.Database{Kind: state.SQLite, Name: name, Method: state.ByFileAlone}
			list = append(list, foundDatabase{Database: db, individuallyMountedSQLite: mounted})
		}
		return err
	})
	return list, err
}

// findSaveOnRequestServers returns the servers among savers whose containers may write to a source. A saver is a
// server, such as Mosquitto, that is only asked to save its memory to disk before its files are read.
func (r *Reader) findSaveOnRequestServers(
	ctx context.Context, c *engine.Client, req ports.DataRequest, place dataLocation, savers []state.LocalDatabase,
) (list []foundDatabase, _ error) {
	writers, err := c.Writers(ctx, req.Source.Volume, place.path, r.pathNormaliser(req))
	for _, w := range writers {
		saver := lists.FindPointer(savers, func(s *state.LocalDatabase) bool { return s.Container == w.ID })
		if saver == nil {
			continue
		}
		started, err := c.InspectLaunchInfo(ctx, w.ID)
		if err != nil {
			return nil, err
		}
		db := state.Database{Kind: saver.Kind, Name: cmp.Or(started.Service, started.Name), Method: state.BySnapshot}
		list = append(list, foundDatabase{
			Database: db, server: *saver, mountTargets: w.Targets, writerContainers: []string{w.ID},
		})
	}
	return list, err
}

func (db foundDatabase) onlySavesOnRequest() bool {
	return database.KindByName(db.Kind).SaveOnlyProcessName != ""
}

// hasFailedBestEffortSave reports whether the server wrote no snapshot, and the backup succeeds regardless.
func (db foundDatabase) hasFailedBestEffortSave() bool {
	return db.Method == state.ByOldSnapshot && database.KindByName(db.Kind).Snapshot.IsBestEffort
}

// asUnsafeStore returns the manifest's record of a server on the source d that has failed to save.
func (db foundDatabase) asUnsafeStore(d state.BackupData) state.UnsafeStore {
	source := d.ID()
	if !d.Found {
		source = d.Kind + "." + state.DiscoveredSourceName(cmp.Or(d.Volume, d.Path), "")
	}
	return state.UnsafeStore{
		Title: database.KindByName(db.Kind).DisplayName, Workload: db.Name, Source: source, UnsavedKind: db.Kind,
	}
}

// isOmittedFromManifest reports whether the database is left out of the backup's manifest, because requeen can neither
// count its rows nor start it on its own. A server that only saves on request is listed only if its copy is flawed.
func (db foundDatabase) isOmittedFromManifest() bool {
	if db.isFileStore() || db.hasFailedBestEffortSave() {
		return true
	}
	return db.onlySavesOnRequest() && !db.IsFlawed()
}
