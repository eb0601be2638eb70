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

// A database's rows are counted after its copy is made, so a table that is emptied in between is never recorded as
// full.

// rowCountTimeout limits the time for counting the rows of one database.
const rowCountTimeout = 30 * time.Second

// CountLiveRows returns the row counts of the tables in the databases that are running now on a source's volume or
// directory, or in a dump's service.
func (r *Reader) CountLiveRows(ctx context.Context, req ports.DataRequest) (contents []state.Contents, err error) {
	if req.Source.Dump != nil {
		return r.countRows(ctx, req.Source, "", nil)
	}
	v, err := r.inspectVolume(ctx, req)
	if err != nil {
		return nil, err
	}
	err = r.withDataLocation(ctx, req, v, func(req ports.DataRequest, place dataLocation) error {
		list, _, err := r.findWritableDatabases(ctx, req, place)
		if err == nil {
			contents, err = r.countRows(ctx, req.Source, place.path, list)
		}
		return err
	})
	return contents, err
}

// recordRowCounts counts the rows of the databases in a source that was copied, and adds the counts to out. A failure
// only adds a note, and does not fail the backup.
func (r *Reader) recordRowCounts(ctx context.Context, out *ports.StoredData, dir string, list []foundDatabase) {
	if os.Getenv("RQ_COUNT_ROWS") == "off" {
		return
	}
	var err error
	if out.Data.Contents, err = r.countRows(ctx, out.Data, dir, list); err != nil {
		out.Fallbacks = append(out.Fallbacks, strings.Split(err.Error(), "\n")...)
	}
}

// countRows returns the row counts for a dump's database, or for the listed databases in dir. It continues after a
// failure, and returns the errors together with the other counts.
func (r *Reader) countRows(
	ctx context.Context, d state.BackupData, dir string, list []foundDatabase,
) (contents []state.Contents, failed error) {
	// A user's own dump command may cover any part of a server, so only the built-in commands get counts.
	if d.Dump != nil && d.Dump.Kind != "" {
		list = []foundDatabase{{Database: state.Database{Kind: d.Dump.Kind, Name: d.Dump.Service}}}
	}
	for _, db := range list {
		hasReplica := slices.ContainsFunc(list, func(o foundDatabase) bool {
			return o.DisplayName() == db.DisplayName() && o.Directory < db.Directory
		})
		if !db.hasCountableRows() || hasReplica {
			continue
		}
		counts, err := r.countRowsOfDatabase(ctx, d, dir, db)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("the rows of %s are not counted: %w", db.DisplayName(), err))
			continue
		}
		var tables []state.Table
		for name, count := range counts {
			t := state.NewTable(name, count.Rows)
			t.Estimated, t.Unknown = count.Estimated, count.Unknown
			if file, _, _ := strings.Cut(strings.ToLower(name), ":"); db.Kind == state.SQLite && !t.Transient {
				base := strings.TrimSuffix(path.Base(file), path.Ext(file))
				t.Transient = isLogOrCacheFile(file) || state.NewTable(base, 0).Transient
			}
			tables = append(tables, t)
		}
		contents = append(contents, state.NewContents(db.Kind, db.Name, tables))
	}
	return contents, failed
}

// hasCountableRows reports whether the manifest lists the database with a current copy, for which row counts make sense.
func (db foundDatabase) hasCountableRows() bool {
	if db.isOmittedFromManifest() {
		return false
	}
	return db.Method != state.ByNothing && !db.IsStale()
}

func (r *Reader) countRowsOfDatabase(
	ctx context.Context, d state.BackupData, dir string, db foundDatabase,
) (_ database.Counts, err error) {
	ctx, cancel := context.WithTimeout(ctx, rowCountTimeout)
	defer cancel()
	var output strings.Builder
	kind := database.KindByName(db.Kind)
	e := engine.ExecRequest{
		Args:                     kind.RowCountCommand(state.ExactRowCountLimit, db.server.Directory),
		Stdout:                   &output,
		GuaranteesCompleteOutput: true,
	}
	if kind.IsInMemory() {
		login := r.findDatabaseLogin(ctx, d.Node, db.server, db.containerInfo)
		e.Args, e.Env = login.CountPersistentKeysCommand(), login.Env
	}
	// A SQLite file with any other extension is detected only while it has a journal, so its tables would appear in
	// some backups and not in others.
	files := lists.Filter(db.sqliteMainFiles, func(file string) bool {
		return slices.Contains(database.SQLiteExtensions, strings.ToLower(path.Ext(file)))
	})
	switch {
	case db.Kind == state.SQLite && (len(files) == 0 || len(files) > maxIndividuallyCopiedSQLiteFiles):
		return nil, fmt.Errorf("counting needs 1 to %d files with a common extension, such as .db",
			maxIndividuallyCopiedSQLiteFiles)
	case db.Kind == state.SQLite:
		h, err := r.access.Host(d.Node)
		if err != nil {
			return nil, err
		}
		return h.CountSQLite(ctx, dir, files)
	case d.Dump != nil:
		_, err = r.ExecInService(ctx, d.Node, db.Name, e)
	default:
		_, err = r.execInDatabaseContainer(ctx, d.Node, db.server, e)
	}
	if err != nil {
		return nil, err
	}
	return database.ParseRowCounts(output.String(), state.ExactRowCountLimit)
}
