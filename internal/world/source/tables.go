package source

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

// Rows are counted after their copy is made. So a table that is emptied in between never passes for a full one.

// countTime bounds the count of one database.
const countTime = 30 * time.Second

// CountRunning counts the tables of the databases that run now on a source's volume or path, or in a dump's service.
func (r *Reader) CountRunning(ctx context.Context, req ports.DataRequest) (contents []state.Contents, err error) {
	if req.Source.Dump != nil {
		return r.count(ctx, req.Source, "", nil)
	}
	v, err := r.volumeOf(ctx, req)
	if err != nil {
		return nil, err
	}
	err = r.inPlace(ctx, req, v, func(req ports.DataRequest, place dataPlace) error {
		list, _, err := r.databasesIn(ctx, req, place)
		if err == nil {
			contents, err = r.count(ctx, req.Source, place.path, list)
		}
		return err
	})
	return contents, err
}

// recordContents counts the tables of a source that was copied. A failure is only noted.
func (r *Reader) recordContents(ctx context.Context, out *ports.StoredData, dir string, list []foundDatabase) {
	if os.Getenv("RQ_COUNT_ROWS") == "off" {
		return
	}
	var err error
	if out.Data.Contents, err = r.count(ctx, out.Data, dir, list); err != nil {
		out.Fallbacks = append(out.Fallbacks, strings.Split(err.Error(), "\n")...)
	}
}

// count returns the contents of a dump or of the databases in a directory, as far as they can be counted.
func (r *Reader) count(ctx context.Context, d state.BackupData, dir string, list []foundDatabase) (contents []state.Contents, failed error) {
	if d.Dump != nil && d.Dump.Kind != "" { // a block's own command may dump any part of a server
		list = []foundDatabase{{Database: state.Database{Kind: d.Dump.Kind, Name: d.Dump.Service}}}
	}
	for _, db := range list {
		hasReplica := slices.ContainsFunc(list, func(o foundDatabase) bool { return o.Words() == db.Words() && o.Directory < db.Directory })
		if db.isUnlisted() || db.Method == state.ByNothing || db.IsStale() || hasReplica {
			continue
		}
		counts, err := r.countDatabase(ctx, d, dir, db)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("the rows of %s are not counted: %w", db.Words(), err))
			continue
		}
		var tables []state.Table
		for name, count := range counts {
			t := state.NewTable(name, count.Rows)
			t.Estimated, t.Unknown = count.Estimated, count.Unknown
			if file, _, _ := strings.Cut(strings.ToLower(name), ":"); db.Kind == state.SQLite && !t.Transient {
				t.Transient = isTransient(file) || state.NewTable(strings.TrimSuffix(path.Base(file), path.Ext(file)), 0).Transient
			}
			tables = append(tables, t)
		}
		contents = append(contents, state.NewContents(db.Kind, db.Name, tables))
	}
	return contents, failed
}

func (r *Reader) countDatabase(ctx context.Context, d state.BackupData, dir string, db foundDatabase) (_ database.Counts, err error) {
	ctx, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()
	var output strings.Builder
	kind := database.Named(db.Kind)
	e := engine.Exec{Args: kind.CountCommand(state.CountLimit, db.server.Directory), Stdout: &output, IsStreamed: true}
	if kind.IsInMemory() {
		login := r.login(ctx, d.Node, db.server, db.started)
		e.Args, e.Env = login.CountCommand(), login.Env
	}
	// A file of another name is found only while it has a log, so its tables would come and go.
	files := lists.Filter(db.sqlite, func(file string) bool {
		return slices.Contains(database.SQLiteExtensions, strings.ToLower(path.Ext(file)))
	})
	switch {
	case db.Kind == state.SQLite && (len(files) == 0 || len(files) > mostSQLite):
		return nil, fmt.Errorf("that needs 1 to %d files with a usual ending, such as .db", mostSQLite)
	case db.Kind == state.SQLite:
		h, err := r.doors.Host(d.Node)
		if err != nil {
			return nil, err
		}
		return h.CountSQLite(ctx, dir, files)
	case d.Dump != nil:
		_, err = r.InService(ctx, d.Node, db.Name, e)
	default:
		_, err = r.inDatabase(ctx, d.Node, db.server, e)
	}
	if err != nil {
		return nil, err
	}
	return database.ParseCounts(output.String(), state.CountLimit)
}
