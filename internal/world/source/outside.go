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

// keptOutside returns the databases that keep writes for a place outside their mounts: in memory, or in the log of
// a SQLite file that is mounted alone.
func (r *Reader) keptOutside(ctx context.Context, req ports.DataRequest, place dataPlace, found host.Databases) (list []foundDatabase, err error) {
	d := req.Source
	hasFiles := len(found.SQLite) > 0 && d.Kind == state.DataDirectory
	if !hasFiles && len(found.Savers) == 0 {
		return nil, nil
	}
	isSQLite := func(source string) bool {
		return slices.ContainsFunc(found.SQLite, func(file string) bool {
			return (source == path.Join(place.path, file) || source == path.Join(found.Directory, file)) && !host.IsExcluded(file, d.Exclude)
		})
	}
	err = r.doors.OnEngine(ctx, d.Node, askLimit, func(ctx context.Context, c *engine.Client) (err error) {
		if len(found.Savers) > 0 {
			if list, err = r.saversOf(ctx, c, req, place, found.Savers); err != nil {
				return err
			}
		}
		if !hasFiles {
			return nil
		}
		logs, err := c.FileLogs(ctx, isSQLite, "-wal")
		logs = lists.Filter(logs, func(l engine.FileLog) bool { return l.IsUp || slices.Contains(d.Containers, l.Name) })
		var mounted changes.Mounted
		if len(logs) == 1 && logs[0].IsUp {
			started, err := c.Started(ctx, logs[0].Container)
			if err != nil {
				return err
			}
			mounted = changes.Mounted{Root: fmt.Sprintf("/proc/%d/root", started.PID), Path: strings.TrimSuffix(logs[0].Path[1:], "-wal")}
		}
		for _, name := range lists.Set(lists.Map(logs, func(l engine.FileLog) string { return cmp.Or(l.Service, l.Name) })) {
			list = append(list, foundDatabase{Database: state.Database{Kind: state.SQLite, Name: name, Method: state.ByFileAlone}, mounted: mounted})
		}
		return err
	})
	return list, err
}

// saversOf returns those of the savers that may write to a place.
func (r *Reader) saversOf(ctx context.Context, c *engine.Client, req ports.DataRequest, place dataPlace, savers []state.LocalDatabase) (list []foundDatabase, _ error) {
	writers, err := c.Writers(ctx, req.Source.Volume, place.path, r.beside(req))
	for _, w := range writers {
		if saver := lists.Pointer(savers, func(s *state.LocalDatabase) bool { return s.Container == w.ID }); saver != nil {
			started, err := c.Started(ctx, w.ID)
			if err != nil {
				return nil, err
			}
			list = append(list, foundDatabase{Database: state.Database{Kind: saver.Kind, Name: cmp.Or(started.Service, started.Name), Method: state.BySnapshot},
				server: *saver, targets: w.Targets, containers: []string{w.ID}})
		}
	}
	return list, err
}

func (db foundDatabase) isSaver() bool { return database.Named(db.Kind).Saver != "" }

// isUnlisted reports whether no manifest lists the database: nothing can count its rows, or start it alone.
func (db foundDatabase) isUnlisted() bool { return db.isStore() || db.isSaver() && !db.IsFlawed() }
