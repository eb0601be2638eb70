package source

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// The archive of a source that contains databases begins with a consistent copy of each database. The rest of the
// source follows, as the host's tar reads it. Such an archive is therefore restored like any other.

const (
	// databasePauseLimit is how long containers may stay paused while a database's files are copied.
	databasePauseLimit = 30 * time.Second
	// MaxPausedCopyBytes is the largest number of bytes that requeen tries to copy while containers are paused.
	MaxPausedCopyBytes = 8 << 30
	// maxIndividuallyCopiedSQLiteFiles is the largest number of SQLite files that are copied individually during a
	// pause. If a source has more, the whole source is copied during the pause.
	maxIndividuallyCopiedSQLiteFiles = 200
)

// foundDatabase describes a database that was detected in a source during a backup, with what is needed to copy it.
type foundDatabase struct {
	state.Database
	server        state.LocalDatabase // server is the running server. It is empty for SQLite.
	containerInfo engine.ContainerLaunchInfo
	survey        database.Survey
	pageSettings  database.PageSettings
	// pathsInSource lists the database's files and directories, relative to the source.
	pathsInSource   []string
	sqliteMainFiles []string // sqliteMainFiles lists the main SQLite files, without their journals.
	// writerContainers lists the containers that write to the database's files.
	writerContainers []string
	// mountTargets lists the source's mount points in the container of a server that saves on request.
	mountTargets []string
	// individuallyMountedSQLite is set for a SQLite file that is mounted on its own into one running container.
	individuallyMountedSQLite changes.MountedSQLiteFile
}

// databaseCopyError reports that one method of copying a database has failed. A fallback method may still work.
type databaseCopyError struct {
	db  foundDatabase
	err error
}

func (e *databaseCopyError) Error() string {
	return fmt.Sprintf("%s can't be copied %s: %s", e.db.DisplayName(),
		database.DescribeCopyMethod(e.db.Method), messageOrGuardRefusalDetail(e.err))
}

// messageOrGuardRefusalDetail returns an error's message. If a guard on the host has refused,
// messageOrGuardRefusalDetail returns only the detail, because the title and the remedy assume an outdated plan.
func messageOrGuardRefusalDetail(err error) string {
	var refusal *ssh.Error
	if errors.Is(err, host.ErrGuard) && errors.As(err, &refusal) {
		return refusal.Diagnostic.Detail
	}
	return err.Error()
}

// storeFullArchiveWithDatabases stores a volume or directory as a full archive, with a consistent copy of each database in it.
func (r *Reader) storeFullArchiveWithDatabases(
	ctx context.Context, req ports.DataRequest, place dataLocation, progress func(ports.StoreProgress),
) (out ports.StoredData, err error) {
	var foundStores fileBasedDatabases
	var began time.Time
	var markers []string
	tries := 0
	find := func() ([]foundDatabase, bool, error) {
		found, err := r.scanForDatabases(ctx, req.Source, place)
		if err != nil {
			return nil, false, err
		}
		list, isIdle, err := r.databasesFromScan(ctx, req, place, found)
		markers = found.DataDirMarkerFiles
		foundStores = findFileBasedDatabases(found, list, req.Source.Exclude)
		began = cmp.Or(began, found.SearchedAt)
		if err == nil {
			list, err = r.appendBusyFileStores(ctx, req, place, list, foundStores, began)
		}
		return list, isIdle, err
	}
	out.Data = req.Source
	err = r.storeWithCopyMethodFallback(ctx, req.Source.Node, &out, find, func(list []foundDatabase, isIdle bool) (err error) {
		if out, err = r.tryStoreArchiveWithDatabases(ctx, req, place, list, progress); err == nil && isIdle {
			err = r.checkNoDatabaseStarted(ctx, req, place)
		}
		tries++
		if err != nil {
			return err
		}
		isTorn := r.markDisturbedIfFileStoreChanged(ctx, &out, list, foundStores)
		if isTorn && tries == 1 {
			return errFileStoreChanged
		}
		r.markIfChangedWithoutCatchUp(ctx, req, &out, list, foundStores)
		r.recordRowCounts(ctx, &out, place.path, list)
		out.Data.Member = r.detectReplicatedStoreMembership(ctx, req, list, markers)
		return nil
	})
	return out, err
}

// storeWithCopyMethodFallback finds the databases of a source and calls store with them, retrying with a fallback method
// whenever one can't be copied. If a database's own tool fails, its containers are paused instead. If that fails too,
// its files are read as they are, and the copy is marked as disturbed. The databases and the failures are recorded in
// out.
func (r *Reader) storeWithCopyMethodFallback(
	ctx context.Context, node string, out *ports.StoredData,
	find func() (_ []foundDatabase, isIdle bool, _ error),
	store func(_ []foundDatabase, isIdle bool) error,
) error {
	var failures []*databaseCopyError
	hasStarted := false
	for {
		list, isIdle, err := find()
		if err != nil {
			return err
		}
		for i := range list {
			for _, failure := range failures {
				list[i].fallBackIfSameDatabase(failure.db)
			}
		}
		if err = r.prepareDatabasesForCopy(ctx, node, list); err == nil {
			err = store(list, isIdle)
		}
		var failure *databaseCopyError
		mayRetry := ctx.Err() == nil && len(failures) <= 2*len(list)
		if mayRetry && errors.As(err, &failure) {
			failures = append(failures, failure)
			continue
		}
		if errors.Is(err, errFileStoreChanged) { // The store now counts as busy, so the next try pauses it.
			continue
		}
		// A server has started, for example after a crash. The next try can copy it with its own method.
		if errors.Is(err, errDatabaseStarted) && !hasStarted {
			hasStarted = true
			continue
		}
		recordDatabaseResults(out, list, failures)
		return err
	}
}

// fallBackIfSameDatabase switches db to its fallback method if failed is the same database.
func (db *foundDatabase) fallBackIfSameDatabase(failed foundDatabase) {
	if db.Kind == failed.Kind && db.Name == failed.Name {
		db.Method = db.copyAttempt().FallbackMethod(failed.copyAttempt())
	}
}

// recordDatabaseResults adds the databases, their omissions and the failed methods to the result of a source.
func recordDatabaseResults(out *ports.StoredData, list []foundDatabase, failures []*databaseCopyError) {
	for _, failure := range failures {
		out.Fallbacks = append(out.Fallbacks, failure.Error())
	}
	for _, db := range lists.Filter(list, foundDatabase.hasFailedBestEffortSave) {
		out.Data.UnsafeStores = lists.AppendIfAbsent(slices.Clip(out.Data.UnsafeStores), db.asUnsafeStore(out.Data))
	}
	for _, db := range slices.DeleteFunc(slices.Clone(list), foundDatabase.isOmittedFromManifest) {
		out.Fallbacks = append(out.Fallbacks, db.omissionMessages()...)
		out.Data.Databases = append(out.Data.Databases, db.Database)
		if db.IsFlawed() {
			out.Data.Disturbed = true
		}
	}
}

var errDatabaseStarted = errors.New("a database has started")

// checkNoDatabaseStarted returns an error if a server has started on files that were read as those of a stopped
// database.
func (r *Reader) checkNoDatabaseStarted(ctx context.Context, req ports.DataRequest, place dataLocation) error {
	_, isIdle, err := r.findWritableDatabases(ctx, req, place)
	if err == nil && !isIdle {
		err = fmt.Errorf("%s: %w in %s while that was read", req.Source.Node, errDatabaseStarted, req.Source.ID())
	}
	return err
}

// findWritableDatabases returns the databases in a volume or directory that a running container may write to. isIdle reports
// that the source contains database files on which no recognised server is running.
func (r *Reader) findWritableDatabases(
	ctx context.Context, req ports.DataRequest, place dataLocation,
) (list []foundDatabase, isIdle bool, err error) {
	found, err := r.scanForDatabases(ctx, req.Source, place)
	if err != nil {
		return nil, false, err
	}
	return r.databasesFromScan(ctx, req, place, found)
}

// scanForDatabases asks the host for the database servers and database files in a volume or directory.
func (r *Reader) scanForDatabases(
	ctx context.Context, d state.BackupData, place dataLocation,
) (found host.DatabaseReport, _ error) {
	h, err := r.access.Host(d.Node)
	if err != nil {
		return found, err
	}
	if found, err = h.FindDatabases(ctx, place.path); err != nil {
		err = fmt.Errorf("%s: it is not known whether %s holds a database: %w", d.Node, d.ID(), err)
	}
	return found, err
}

// databasesFromScan turns the servers and SQLite files that a host has found into the list of databases to copy, with
// the containers that write to them. isIdle reports that the source contains database files on which no recognised
// server is running.
func (r *Reader) databasesFromScan(
	ctx context.Context, req ports.DataRequest, place dataLocation, found host.DatabaseReport,
) (list []foundDatabase, isIdle bool, err error) {
	d := req.Source
	servers := slices.DeleteFunc(slices.Clone(found.Servers), func(s state.LocalDatabase) bool {
		return s.In(found.SearchedDirectory) == "" || host.IsExcluded(s.In(found.SearchedDirectory), d.Exclude)
	})
	files := slices.DeleteFunc(slices.Clone(found.SQLiteFiles), func(file string) bool {
		return file == "." || host.IsExcluded(file, d.Exclude)
	})
	isIdle = len(found.DataDirMarkerFiles) > 0 && len(servers) == 0
	outside, err := r.databasesWithWritesOutsideSource(ctx, req, place, found)
	if err != nil || len(servers)+len(files) == 0 {
		return outside, isIdle, err
	}
	err = r.access.WithEngineClient(ctx, d.Node, engineQueryTimeout, func(ctx context.Context, c *engine.Client) error {
		for _, s := range servers {
			started, err := c.InspectLaunchInfo(ctx, s.Container)
			if err != nil {
				return err
			}
			db := state.Database{Kind: s.Kind, Name: cmp.Or(started.Service, started.Name), Method: s.Method(),
				Image: started.ImageID, Program: s.Program, User: s.User, Directory: s.In(found.SearchedDirectory),
				MajorVersion: s.MajorVersion}
			list = append(list, foundDatabase{Database: db, server: s, containerInfo: started,
				pathsInSource: []string{s.In(found.SearchedDirectory)}, writerContainers: []string{s.Container}})
		}
		if len(files) == 0 {
			return nil
		}
		users, err := c.Users(ctx, d.Volume, place.path, r.pathNormaliser(req))
		if d.HasPathsOfOthers() && err == nil {
			var writers []engine.Writer
			writers, err = c.Writers(ctx, d.Volume, place.path, r.pathNormaliser(req))
			users = containersWritingFilesOrAll(users, writers, place.path, files)
		}
		if len(users) > 0 {
			db := newSQLiteDatabase(files, users, len(servers) == 0)
			started, _ := c.InspectLaunchInfo(ctx, users[0].Name) // Only a drill needs the image.
			db.Image = started.ImageID
			list = append(list, db)
		}
		isIdle = isIdle || len(list) == 0
		return err
	})
	return append(list, outside...), isIdle, err
}

// newSQLiteDatabase returns the SQLite files of a source as a single database that is copied during a pause. isAlone
// reports that the source contains no other database.
func newSQLiteDatabase(files []string, users []engine.User, isAlone bool) foundDatabase {
	name := cmp.Or(users[0].Service, users[0].Name)
	db := foundDatabase{
		Database:        state.Database{Kind: state.SQLite, Name: name, Method: state.ByPause},
		sqliteMainFiles: files,
	}
	db.writerContainers = lists.Map(users, func(u engine.User) string { return u.Name })
	if len(files) > maxIndividuallyCopiedSQLiteFiles && isAlone {
		db.pathsInSource = []string{"."}
		return db
	}
	for _, file := range files {
		db.pathsInSource = append(db.pathsInSource, file, file+"-wal", file+"-shm", file+"-journal")
	}
	return db
}

// prepareDatabasesForCopy prepares each database for its copy method: it checks that the method applies, records what
// the copy will lack, and makes in-memory servers save their data.
func (r *Reader) prepareDatabasesForCopy(ctx context.Context, node string, list []foundDatabase) error {
	for i := range list {
		db := &list[i]
		if !db.server.CanBeCopiedBy(db.Method) {
			return &databaseCopyError{*db, errors.New("some of its files lie outside of its data directory, " +
				"such as its log or a tablespace")}
		}
		if err := r.queryDatabaseCopyOmissions(ctx, node, db); err != nil {
			return &databaseCopyError{*db, err}
		}
		if err := r.preparePageCheck(ctx, node, db); err != nil {
			return &databaseCopyError{*db, err}
		}
		// A standby's copy does not end with a switch. The copy method fills the record in, for all copies of db.
		if db.WAL = nil; db.Method == state.ByBaseBackup && db.Role == database.Primary {
			db.WAL = &state.WALBase{}
		}
		if db.Method == state.BySnapshot {
			method, err := r.saveMemoryToDisk(ctx, node, *db)
			if err != nil {
				return &databaseCopyError{*db, err}
			}
			db.Method = method
		}
	}
	return nil
}

// separatelyCopiedDatabases returns the databases that are copied separately from the rest of their source, by a tool
// or during a pause. It also returns the patterns that exclude their files from the rest.
func separatelyCopiedDatabases(list []foundDatabase) (copied []foundDatabase, patterns []string) {
	for _, db := range list {
		if db.IsByTool() || db.Method == state.ByPause {
			copied = append(copied, db)
			patterns = append(patterns, db.excludePatterns()...)
		}
	}
	return copied, patterns
}

// tryStoreArchiveWithDatabases makes one attempt to store a volume or directory as a full archive, with each database copied
// by its current method.
func (r *Reader) tryStoreArchiveWithDatabases(
	ctx context.Context, req ports.DataRequest, place dataLocation, list []foundDatabase,
	progress func(ports.StoreProgress),
) (ports.StoredData, error) {
	copied, patterns := separatelyCopiedDatabases(list)
	place.patternsReplacedByArchiveHead = patterns
	if len(copied) == 0 {
		return r.storeTarArchive(ctx, req, place, progress)
	}
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	head, sent := io.Pipe()
	ended := make(chan error, 1)
	go func() {
		err := r.writeDatabasesAsArchiveHead(call, req, place, copied, sent)
		ended <- err
		_ = sent.CloseWithError(err)
	}()
	place.databaseCopiesArchiveHead = head
	out, err := r.storeTarArchive(ctx, req, place, progress)
	select {
	case failed := <-ended:
		return out, cmp.Or(failed, err)
	default: // The repository failed before all databases were written.
		cancel()
		_ = head.Close()
		return out, cmp.Or(err, <-ended)
	}
}

// excludePatterns returns the patterns that exclude the database's files when the rest of its source is read.
func (db foundDatabase) excludePatterns() (list []string) {
	for _, p := range db.pathsInSource {
		pattern := host.EscapeGlob(path.Join("/", p))
		if isDirectory := db.Kind != state.SQLite || p == "."; isDirectory {
			pattern = path.Join(pattern, "*")
		}
		list = append(list, pattern)
	}
	return list
}

// writeDatabasesAsArchiveHead writes consistent copies of the databases as the beginning of a tar archive, without an end marker.
func (r *Reader) writeDatabasesAsArchiveHead(
	ctx context.Context, req ports.DataRequest, place dataLocation, list []foundDatabase, to io.Writer,
) error {
	buffered := bufio.NewWriterSize(to, 256<<10)
	out := tar.NewWriter(buffered)
	for _, db := range list {
		var entries TarEntryWriter = out
		if tool, _ := database.BackupToolForMethod(db.Method); req.Incremental && tool.UsesScratchDirectory {
			entries = fixedTimeTarWriter{out}
		}
		var err error
		if db.IsByTool() {
			err = r.copyWithDatabaseTool(ctx, req.Source.Node, db, entries)
		} else {
			own := req
			if db.isFileStore() { // The file stores come last, and may contain the other databases.
				_, others := separatelyCopiedDatabases(list[:len(list)-1])
				own.Source.Exclude = slices.Concat(req.Source.Exclude, others)
			}
			err = r.copyWhilePaused(ctx, own, place, db, entries)
		}
		if err != nil {
			return &databaseCopyError{db, err}
		}
	}
	return cmp.Or(out.Flush(), buffered.Flush())
}

// copyWhilePaused writes a database's files to out while the containers that write to them are paused.
func (r *Reader) copyWhilePaused(
	ctx context.Context, req ports.DataRequest, place dataLocation, db foundDatabase, out TarEntryWriter,
) error {
	h, err := r.access.Host(req.Source.Node)
	if err != nil {
		return err
	}
	archive, err := h.OpenPausedCopy(ctx, req.Host.MachineID, host.PausedCopyRequest{
		Directory: place.path, RelativePaths: db.pathsInSource, ExcludePatterns: req.Source.Exclude,
		Containers: db.writerContainers, MaxPause: databasePauseLimit, MaxBytes: MaxPausedCopyBytes,
	})
	if err != nil {
		return err
	}
	empty := errors.New("none of its files was copied")
	err = CopyTarEntries(out, archive, func(name string) string {
		empty = nil
		return name
	})
	return cmp.Or(err, archive.Close(), empty)
}
