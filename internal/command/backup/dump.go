package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	trial "github.com/requeen/requeen/internal/world/effects/drill"
	"github.com/requeen/requeen/internal/world/effects/wal"
	"github.com/requeen/requeen/internal/world/source"
)

// DumpOptions are the options of DumpDatabase.
type DumpOptions struct {
	OutputPath      string // a new file, or "-" for the standard output
	ServerNodeName  string // the node that starts the server; "" for the database's own
	Database, Table string // to dump only a part
}

// qualifiedTableNameRemedy returns a remedy that splits a -table value of the form DATABASE.TABLE, as backup rows prints it,
// into two flags. It returns "" for any other value. The name is not split automatically, because its first part may
// also be a schema.
func (o DumpOptions) qualifiedTableNameRemedy() string {
	db, table, _ := strings.Cut(o.Table, ".")
	namesOtherDatabase := o.Database != "" && o.Database != db
	if db == "" || table == "" || namesOtherDatabase {
		return ""
	}
	return fmt.Sprintf("name the database only in -database. If it is %s, use: -database %[1]s -table %s",
		words.Argument(db), words.Argument(table))
}

func dumpError(summary, detail, remedy string) error {
	return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
}

// DumpDatabase writes a dump of the named database in backup id to a file or the standard output.
func (s *Commands) DumpDatabase(ctx context.Context, opts DumpOptions, id, name string) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	switch {
	case opts.OutputPath == "":
		return dumpError("-out is missing", "requeen needs a new file for the dump.",
			"add -out FILE, or -out - for the standard output")
	case opts.Table != "" && opts.Database == "":
		return dumpError("-table needs -database", "A server may have several databases.",
			cmp.Or(opts.qualifiedTableNameRemedy(), "add -database NAME"))
	case opts.OutputPath != "-":
		if err := checkFileDoesNotExist(opts.OutputPath); err != nil {
			return err
		}
	}
	open, err := s.OpenRepositoriesWithSalvage(ctx, s.OnlyRepositoryName)
	if err != nil {
		return err
	}
	if opts.ServerNodeName != "" {
		if _, err := drill.Target(open.Config, opts.ServerNodeName); err != nil {
			return err
		}
	}
	open.ReplaysWAL = cluster.StoresWAL(open.Config)
	held, err := findDatabase(ctx, open, id, name)
	if err != nil {
		return err
	}
	if held, err = s.withWALUpToNamedTime(ctx, open, held, id); err != nil {
		return err
	}
	if held.db.IsFlawedOrCorrupt() {
		flaw, _ := held.db.Flaw(held.source.ID())
		fmt.Fprintf(s.Err, "Warning: backup %s has %s.\n", held.backupID, flaw)
	}
	if held.db.Lacks != "" {
		fmt.Fprintf(s.Err, "Warning: backup %s has %s without %s.\n", held.backupID, held.db.Words(), held.db.Lacks)
	}
	write := func(to io.Writer) error {
		switch { // one case for each form in which a backup stores a database
		case held.source.Dump != nil:
			return held.writeStoredDump(ctx, opts, to)
		case database.KindByName(held.db.Kind).IsDataFile != nil:
			return held.writeDataFile(ctx, opts, to)
		default:
			return s.dumpViaTemporaryServer(ctx, opts, held, to)
		}
	}
	if opts.OutputPath == "-" {
		err = write(s.Out)
	} else if err = writePrivateFileAtomically(opts.OutputPath, write); err == nil {
		fmt.Fprintf(s.Out, "Wrote %s from backup %s to %s.\n", held.describe(), held.backupID, opts.OutputPath)
	}
	if err != nil && ctx.Err() != nil {
		return dumpError("The dump was interrupted", "It is incomplete, so no file was kept.", "run the command again")
	}
	return err
}

// storedDatabase is a database in a backup, with the source that contains it.
type storedDatabase struct {
	repo     *repository.Repository
	backupID string
	source   state.BackupData
	db       state.Database
	replay   *wal.Replay // replay is nil unless the dump is of a time after the backup.
}

func (h storedDatabase) openSource(ctx context.Context, d state.BackupData) (io.ReadCloser, error) {
	return h.repo.OpenSource(ctx, h.backupID, d)
}

// databasesNamed returns the databases in a backup that match a name, or all databases for "". The label of a dump
// takes precedence over a service name, and a service name over a source name. A copy that its service has left behind
// on another node matches only its full name.
func databasesNamed(b state.Backup, name string) []storedDatabase {
	var byLabel, byService, bySource []storedDatabase
	sources := catalog.SourcesNamed(&b, name)
	for i, d := range b.Data {
		if d.Dump != nil && !d.Missing {
			held := storedDatabase{backupID: b.ID, source: d, db: state.Database{Kind: d.Dump.Kind, Name: d.Name}}
			switch strings.TrimPrefix(name, state.DatabaseIDPrefix+".") {
			case d.Name:
				byLabel = append(byLabel, held)
			case "":
				byService = append(byService, held)
			case d.Dump.Service:
				bySource = append(bySource, held)
			}
		}
		for _, db := range d.Databases {
			held := storedDatabase{backupID: b.ID, source: d, db: db}
			isFullName := slices.Contains([]string{d.ID(), d.Name, held.fullName()}, name)
			switch {
			case d.Missing, d.IsLeftBehind && name != "" && !isFullName:
			case slices.Contains([]string{"", db.Name, state.DatabaseIDPrefix + "." + db.Name, held.fullName()}, name):
				byService = append(byService, held)
			case slices.Contains(sources, &b.Data[i]):
				bySource = append(bySource, held)
			}
		}
	}
	if len(byLabel) > 0 {
		return byLabel
	}
	if len(byService) > 0 {
		return byService
	}
	return bySource
}

// fullName returns a name that identifies the database even if it shares both its service and its source with another
// database.
func (h storedDatabase) fullName() string { return h.source.ID() + ":" + h.db.Kind + ":" + h.db.Name }

// shortestUniqueNames returns, for each database in list, the shortest name that matches no other database in the
// backup.
func shortestUniqueNames(b state.Backup, list []storedDatabase) (names []string) {
	for _, h := range list {
		choices := []string{h.db.Name, h.source.ID(), h.fullName()}
		isUnique := func(name string) bool { return len(databasesNamed(b, name)) == 1 }
		names = append(names, choices[max(0, slices.IndexFunc(choices, isUnique))])
	}
	return names
}

// findDatabase returns the single database that matches name in backup id, or an error. The ID "latest" means the
// newest backup that holds that database.
func findDatabase(ctx context.Context, o catalog.Catalog, id, name string) (storedDatabase, error) {
	findBackupWith := func(name string) (*repository.Repository, state.Backup, error) {
		return o.FindSource(ctx, id, name, func(b *state.Backup) string {
			if found := databasesNamed(*b, name); len(found) > 0 {
				return found[0].source.ID()
			}
			return ""
		})
	}
	repo, b, err := findBackupWith(name)
	var diagnostic diag.Diagnostic
	if id == "latest" && errors.As(err, &diagnostic) && diagnostic.Code == "" {
		// No backup holds the database, so find a backup whose databases the error can list.
		if repo, b, _ = findBackupWith(""); repo == nil {
			repo, b, err = o.FindWhole(ctx, id, catalog.AnyBackup)
		} else if len(databasesNamed(b, name)) == 0 {
			err = nil
		}
	}
	if err != nil {
		return storedDatabase{}, err
	}
	found, all := databasesNamed(b, name), databasesNamed(b, "")
	stopped := sourceIDsWithStoppedDatabase(b, name)
	switch {
	case len(found) == 0 && len(stopped) > 0:
		remedy := "use a backup that was made while the server was running, such as latest. " +
			"To see all backups: requeen backup list"
		if id == "latest" {
			remedy = "start the server, then make a new backup: requeen apply -backup"
		}
		return storedDatabase{}, dumpError("The database server was stopped when backup "+b.ID+" was made",
			"The files in "+words.Some(stopped)+" can be restored, but the backup does not record how to start "+
				"their server for a dump.", remedy)
	case len(all) == 0:
		return storedDatabase{}, dumpError("Backup "+b.ID+" holds no database that requeen has recognised",
			"requeen recognises only running databases in the data that applications {} finds.",
			"to see what the backup holds: requeen backup show "+b.ID)
	case len(found) == 0:
		names := shortestUniqueNames(b, all)
		return storedDatabase{}, dumpError(fmt.Sprintf("Backup %s holds no database %q", b.ID, name),
			"It holds "+words.List(names)+".", words.DidYouMean(name, names, "name one of them"))
	case len(found) > 1:
		return storedDatabase{}, dumpError("More than one database in backup "+b.ID+" matches that name",
			"They are "+words.List(shortestUniqueNames(b, found))+".",
			"name one of them: requeen backup dump "+b.ID+" DATABASE -out FILE")
	}
	found[0].repo = repo
	return found[0], nil
}

// sourceIDsWithStoppedDatabase returns the IDs of the sources that match name and contain a database whose server was stopped
// during the backup.
func sourceIDsWithStoppedDatabase(b state.Backup, name string) []string {
	stopped := drill.SourceIDsWithStoppedDatabase(b)
	server, sources := strings.TrimPrefix(name, state.DatabaseIDPrefix+"."), catalog.SourcesNamed(&b, name)
	if name == "" || slices.Contains(b.StoppedServers, server) {
		return stopped
	}
	return slices.DeleteFunc(stopped, func(id string) bool {
		d := b.Source(id)
		return !slices.Contains(sources, d) && !slices.Contains(d.Containers, server)
	})
}

// extractFilesCommand returns the backup files command that extracts the named files from the database's source, or all files
// if no names are given.
func (h storedDatabase) extractFilesCommand(names ...string) string {
	command := []string{"requeen backup files", h.backupID, words.Argument(h.source.ID())}
	for _, name := range names {
		command = append(command, words.Argument(name))
	}
	return strings.Join(command, " ") + " -out DIR"
}

// remedyWithoutDump returns the way to get at a database that can't be dumped. The backup's files lack the WAL up to a
// requested time, so that needs a restore into a new volume or directory.
func (h storedDatabase) remedyWithoutDump() string {
	if h.replay == nil {
		return "extract its files: " + h.extractFilesCommand()
	}
	newLocation := cmp.Or(h.source.Location(), "/srv/"+h.source.Name) + "_copy"
	if h.source.Kind == state.DataVolume {
		newLocation = path.Base(newLocation)
	}
	restore := cmdline.PlanRestore(state.TimeArgument(h.replay.Target), h.source.ID()+"="+newLocation)
	return "restore a copy of its files as of that time: " + restore.String()
}

func (h storedDatabase) describe() string {
	if h.source.Dump != nil {
		return h.source.ID()
	}
	return h.db.Words()
}

// writeStoredDump writes the stored output of a database block's dump command, unchanged.
func (h storedDatabase) writeStoredDump(ctx context.Context, opts DumpOptions, to io.Writer) error {
	if opts.Database != "" {
		return dumpError("-database and -table do not apply to "+h.describe(), "Its dump is written as it is.",
			"remove those flags")
	}
	archive, err := h.openSource(ctx, h.source)
	if err != nil {
		return err
	}
	return errors.Join(source.ExtractDump(to, archive), archive.Close())
}

// writeDataFile writes the single file that contains all data of a SQLite, Redis or Valkey database.
func (h storedDatabase) writeDataFile(ctx context.Context, opts DumpOptions, to io.Writer) error {
	if opts.Database != "" {
		return dumpError("-database and -table do not apply to "+h.db.Words(), "Its data file is written as it is.",
			"remove those flags")
	}
	read := func(use func(io.Reader) error) error {
		archive, err := h.openSource(ctx, h.source)
		if err != nil {
			return err
		}
		defer func() { _ = archive.Close() }()
		return use(archive)
	}
	var names []string
	err := read(func(archive io.Reader) (err error) {
		names, err = trial.ListDatabaseFiles(archive, h.db)
		return err
	})
	if err != nil {
		return fmt.Errorf("%s: %w", h.db.Words(), err)
	}
	if count := len(names); count > 1 {
		if count > 6 {
			names = []string{path.Clean(h.db.Directory)}
		}
		return dumpError(fmt.Sprintf("The data of %s is in %d files", h.db.Words(), count),
			"None of them is complete on its own.", "extract them all: "+h.extractFilesCommand(names...))
	}
	return read(func(archive io.Reader) error { return trial.ExtractFile(to, archive, names[0]) })
}

// dumpViaTemporaryServer starts a temporary database server from the backup, and dumps it with the server's own tools.
func (s *Commands) dumpViaTemporaryServer(ctx context.Context, opts DumpOptions, h storedDatabase, to io.Writer) error {
	err := s.Open()
	if err != nil {
		return err
	}
	node := cmp.Or(opts.ServerNodeName, h.source.Node)
	out := &errorRecordingWriter{target: to}
	fmt.Fprintf(s.Err, "Starting %s from backup %s on %s …\n", h.db.Words(), h.backupID, node)
	stored := trial.BackedUpDatabase{Source: h.source, Database: h.db, Open: h.openSource, CandidateNodes: []string{node},
		Replay: h.replay}
	err = effects.New(s.EffectsOptions()).Drills.DumpDatabase(ctx, stored, opts.Database, opts.Table, out)
	summary := h.db.Words() + " could not be dumped"
	remedy := h.remedyWithoutDump()
	var failure *trial.DatabaseError
	var repoErr *repoerr.Error
	switch {
	case err == nil || errors.As(err, &repoErr):
		return err
	case out.err != nil:
		return dumpWriteError(out.err)
	case errors.Is(err, trial.ErrNoNodeWithImage):
		return dumpError(summary, fmt.Sprintf("Node %v. The image is %s.", err, h.db.Image),
			"use -on NODE to choose a node that has the image, or "+remedy)
	case !errors.As(err, &failure):
		return dumpError(summary, err.Error()+".", "try again, or use -on NODE to choose another node that has the image")
	case opts.Database != "" && !failure.CouldNotRun:
		remedy = cmp.Or(opts.qualifiedTableNameRemedy(), "check the names in -database and -table, or "+remedy)
	}
	return dumpError(summary, words.Sentence(diag.Hide(failure.ErrorOutputTail)), remedy)
}

// errorRecordingWriter remembers the error of its last write, so that a local write error is not mistaken for a failure
// on the node.
type errorRecordingWriter struct {
	target io.Writer
	err    error
}

func (w *errorRecordingWriter) Write(p []byte) (n int, err error) {
	n, w.err = w.target.Write(p)
	return n, w.err
}

func dumpWriteError(err error) error {
	return dumpError("The dump can't be written", words.Sentence(err.Error()),
		"choose a writable location with enough free space for -out")
}

// checkFileDoesNotExist returns an error if the file already exists.
func checkFileDoesNotExist(name string) error {
	if _, err := os.Lstat(name); err != nil {
		return nil //nolint:nilerr // the attempt to write the file reports any other problem //
	}
	return dumpError(fmt.Sprintf("%q already exists", name), "requeen does not overwrite files.",
		"name a new file in -out")
}

// writePrivateFileAtomically creates a file with mode 0600. It writes to a temporary file, which gets the final name
// only once it is complete.
func writePrivateFileAtomically(name string, write func(io.Writer) error) error {
	file, err := os.CreateTemp(filepath.Dir(name), filepath.Base(name)+".incomplete-*")
	if err != nil {
		return dumpWriteError(fmt.Errorf("can't create a file in %s: %w", filepath.Dir(name), errors.Unwrap(err)))
	}
	defer func() { _, _ = file.Close(), os.Remove(file.Name()) }()
	if err := write(file); err != nil {
		return err
	}
	if err := cmp.Or(file.Sync(), file.Close()); err != nil {
		return dumpWriteError(err)
	}
	if os.Link(file.Name(), name) == nil {
		return atomicfile.SyncName(name)
	}
	if err := checkFileDoesNotExist(name); err != nil {
		return err
	}
	if err := os.Rename(file.Name(), name); err != nil { // the file system does not support hard links
		return dumpWriteError(err)
	}
	return atomicfile.SyncName(name)
}
