package drill

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/wal"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/source"
)

// databaseDrillTimeout is the timeout for unpacking and starting one database in a drill.
const databaseDrillTimeout = time.Hour

// DatabaseError is the error of a database server that was started from a backup, or of the tools that were run against
// it.
type DatabaseError struct {
	ErrorOutputTail string // the end of the error output, which may quote the database's data
	CouldNotRun     bool   // whether the database could not be tried at all; the message then names what is lacking
}

func (f *DatabaseError) Error() string { return f.ErrorOutputTail }

// ErrNoNodeWithImage means that none of the candidate nodes could be reached and had the database's image.
var ErrNoNodeWithImage = errors.New("does not have its image, or can't be reached")

// BackedUpDatabase describes a database in a backup that is to be started in an isolated container.
type BackedUpDatabase struct {
	Source         state.BackupData
	Database       state.Database
	Open           func(ctx context.Context, d state.BackupData) (io.ReadCloser, error)
	CandidateNodes []string    // the candidate nodes; the first that has the database's image is used
	Replay         *wal.Replay // Replay is added to the database's files, unless it is nil.
}

// startDatabasesFromBackup starts each database in a source from the backup, and returns the results. A database that fails to
// start does not make the backup suspect, because it may only lack a setting from its service.
func (e *Effects) startDatabasesFromBackup(
	ctx context.Context, q dataDrill, s state.BackupData, node string,
) (list []state.DrillDatabase) {
	for _, db := range s.Databases {
		if db.Image == "" {
			continue
		}
		if db.Method == state.ByNothing {
			list = append(list,
				state.DrillDatabase{Kind: db.Kind, Name: db.Name, Untried: "it has no data to start from"})
			continue
		}
		command := database.KindByName(db.Kind).StartAndTestCopyCommand(db.Program, db.Libraries, containerDataDirectory)
		backedUp := BackedUpDatabase{Source: s, Database: db, Open: q.open, CandidateNodes: []string{node, s.Node}}
		replay, err := e.storedWALAfter(ctx, q.walRepository, q.backup, s, db)
		if err == nil && replay != nil {
			backedUp.Replay, command = replay, replayIn(db, replay).CommandWithTest()
		}
		if err == nil {
			err = e.runOnDatabaseCopy(ctx, backedUp, databaseDrillTimeout, io.Discard, command)
		}
		out := state.DrillDatabase{Kind: db.Kind, Name: db.Name, Started: err == nil}
		if out.Started && replay != nil {
			out.ReplayedUntil = replay.Until()
		}
		var failure *DatabaseError
		if errors.As(err, &failure) && !failure.CouldNotRun {
			out.Said = failure.ErrorOutputTail
		} else if replay != nil && reach.MatchesAnyError(err, []error{repoerr.ErrDigest, repoerr.ErrManifest}) {
			out.Said = err.Error()
		} else if err != nil {
			out.Untried = err.Error()
		}
		list = append(list, out)
	}
	return list
}

// DumpDatabase starts a backed-up database server and writes a dump of it. A non-empty name limits the dump to one
// database, and a non-empty table to one table. After an error the output is incomplete.
func (e *Effects) DumpDatabase(ctx context.Context, c BackedUpDatabase, name, table string, to io.Writer) error {
	const limit = 7 * 24 * time.Hour // practically unlimited, because the user can interrupt the dump
	db := c.Database
	command := database.KindByName(db.Kind).StartAndDumpCopyCommand(db.Program, db.Libraries, containerDataDirectory, name, table)
	if c.Replay != nil {
		command = replayIn(db, c.Replay).CommandWithDump(name, table)
	}
	return e.runOnDatabaseCopy(ctx, c, limit, to, command)
}

// containerDataDirectory is the path of the database's files inside the temporary container that runs a backed-up
// database.
const containerDataDirectory = engine.IsolatedCommandFilesPath + "/data"

// runOnDatabaseCopy runs a command in a temporary container that has the database's image and a copy of its files from
// the backup. It returns a *DatabaseError if the command fails or can't be run in that image.
func (e *Effects) runOnDatabaseCopy(
	ctx context.Context, c BackedUpDatabase, limit time.Duration, stdout io.Writer, command []string,
) error {
	db := c.Database
	size := c.Source.Bytes
	if c.Replay != nil {
		size += c.Replay.UsedBytes
	}
	if database.KindByName(db.Kind).Name == "" {
		return &DatabaseError{ErrorOutputTail: "this version of requeen does not know the kind " + db.Kind, CouldNotRun: true}
	}
	node, err := e.firstNodeWithImage(ctx, db.Image, c.CandidateNodes...)
	if err != nil {
		return err
	}
	h, err := e.Reach.Host(node)
	if err != nil {
		return err
	}
	object, err := c.Open(ctx, c.Source)
	if err != nil {
		return err
	}
	defer func() { _ = object.Close() }()
	files, sent := io.Pipe()
	read := make(chan error, 1)
	go func() {
		var err error
		if db.Kind == state.SQLite {
			err = repackSQLiteFiles(sent, object)
		} else {
			err = c.repack(ctx, sent, object)
		}
		read <- err
		_ = sent.CloseWithError(err)
	}()
	if db.Kind == state.SQLite && db.Method == state.ByPause { // the rest of the source may be far larger
		size = min(size, source.MaxPausedCopyBytes)
	}
	stderr := source.TailBuffer{MaxBytes: source.MaxOutputTailBytes}
	status := 0
	err = e.Reach.OnEngineFor(ctx, node, limit, func(ctx context.Context, client *engine.Client) error {
		info, err := client.Info(ctx)
		if err == nil {
			err = h.CheckFreeSpace(ctx, info.DataRoot, size+size/4+reservedFreeDiskBytes)
		}
		if err != nil {
			return err
		}
		status, err = client.RunIsolatedCommand(ctx, engine.IsolatedCommand{
			Image: db.Image, UIDAndGID: cmp.Or(db.User, "0:0"), FilesArchive: files,
			Stdout: stdout, Stderr: &stderr, Command: command, EmptyDirectories: c.tablespaces,
		})
		return err
	})
	_ = files.Close()
	switch readErr := <-read; {
	case readErr != nil && !errors.Is(readErr, io.ErrClosedPipe):
		return readErr
	case errors.Is(err, engine.ErrNoShell):
		return &DatabaseError{ErrorOutputTail: engine.ErrNoShell.Error(), CouldNotRun: true}
	case err != nil || status == 0:
		return err
	}
	message := strings.Join(strings.Fields(string(stderr.Kept)), " ")
	return &DatabaseError{
		ErrorOutputTail: cmp.Or(message, fmt.Sprintf("its tools ended with status %d", status)),
		CouldNotRun:     status == database.ExitStatusMissingTool,
	}
}

// tablespaces returns the directories that the replay needs. They are known once the files have been read.
func (c BackedUpDatabase) tablespaces() []string {
	if c.Replay == nil {
		return nil
	}
	return c.Replay.Tablespaces
}

// reservedFreeDiskBytes is the disk space in bytes that a drill must leave free for the node's own applications.
const reservedFreeDiskBytes = 1 << 30

// firstNodeWithImage returns the first of the nodes that has the image with the given ID, or ErrNoNodeWithImage.
func (e *Effects) firstNodeWithImage(ctx context.Context, id string, nodes ...string) (string, error) {
	for _, node := range nodes {
		var image engine.Image
		_ = e.Reach.OnEngine(ctx, node, func(ctx context.Context, c *engine.Client) (err error) {
			image, err = c.InspectImage(ctx, id)
			return err
		})
		if image.ID != "" {
			return node, nil
		}
	}
	return "", fmt.Errorf("%s %w", nodes[len(nodes)-1], ErrNoNodeWithImage)
}

// repack copies the entries of the database's directory from a tar archive into a new tar archive, in which they lie
// below "data". It fails if there are no such entries.
func (c BackedUpDatabase) repack(ctx context.Context, to io.Writer, archive io.Reader) error {
	out := tar.NewWriter(to)
	top := path.Join("/", c.Database.Directory)
	count := 0
	err := source.CopyTarEntries(out, archive, func(name string) string {
		if name = path.Join("/", name); !state.IsPathWithin(name, top) {
			return ""
		}
		count++
		return path.Join("data", strings.TrimPrefix(name, top))
	})
	if err == nil && count == 0 {
		err = errNoDatabaseFiles
	}
	if err == nil && c.Replay != nil {
		err = appendWAL(ctx, out, c.Database, c.Replay)
	}
	if err != nil {
		return err
	}
	return out.Close()
}

var errNoDatabaseFiles = errors.New("the archive has none of its files")

// forEachRegularFile calls f for each regular file in a tar archive. It reads the archive to its very end, because
// damage is only detected there.
func forEachRegularFile(archive io.Reader, f func(name string, size int64, content *bufio.Reader) error) error {
	in := tar.NewReader(archive)
	content := bufio.NewReader(nil)
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, archive)
			return err
		}
		if err == nil && (header.Typeflag == tar.TypeReg || header.Typeflag == tar.TypeGNUSparse) {
			content.Reset(in)
			err = f(path.Clean(header.Name), header.Size, content)
		}
		if err != nil {
			return err
		}
	}
}

// peekFileHeader returns the first bytes of a file, by which its type is recognised, without consuming them.
func peekFileHeader(content *bufio.Reader) []byte {
	head, _ := content.Peek(database.FileHeaderSize)
	return head
}

// repackSQLiteFiles copies the SQLite databases and their log files from a tar archive into a new tar archive, where
// each database is named data/NUMBER.NAME.db. It fails if there are none.
func repackSQLiteFiles(to io.Writer, archive io.Reader) error {
	out := tar.NewWriter(to)
	numbers := map[string]int{}
	err := forEachRegularFile(archive, func(name string, size int64, content *bufio.Reader) error {
		suffix, is := database.IsSQLiteDatabaseOrLog(name, peekFileHeader(content))
		if !is {
			return nil
		}
		name = strings.TrimSuffix(name, suffix)
		if numbers[name] == 0 {
			numbers[name] = len(numbers) + 1
		}
		newName := fmt.Sprintf("data/%d.%.50s.db%s", numbers[name], path.Base(name), suffix)
		err := out.WriteHeader(&tar.Header{Name: newName, Mode: 0o600, Size: size})
		if err == nil {
			_, err = io.Copy(out, content)
		}
		return err
	})
	if err == nil && len(numbers) == 0 {
		err = errNoDatabaseFiles
	}
	if err != nil {
		return err
	}
	return out.Close()
}

// ListDatabaseFiles returns the names of the files in a tar archive that hold the data of db, and fails if there are none. The
// database's kind must define IsDataFile.
func ListDatabaseFiles(archive io.Reader, db state.Database) (names []string, err error) {
	isDataFile := database.KindByName(db.Kind).IsDataFile
	err = forEachRegularFile(archive, func(name string, _ int64, content *bufio.Reader) error {
		if state.IsPathWithin("/"+name, path.Join("/", db.Directory)) && isDataFile(name, peekFileHeader(content)) {
			names = append(names, name)
		}
		return nil
	})
	if err == nil && len(names) == 0 {
		err = errNoDatabaseFiles
	}
	return names, err
}

// ExtractFile writes the content of one file in a tar archive to a writer. It writes nothing if the archive has no such
// file.
func ExtractFile(to io.Writer, archive io.Reader, file string) error {
	return forEachRegularFile(archive, func(name string, _ int64, content *bufio.Reader) (err error) {
		if name == file {
			_, err = io.Copy(to, content)
		}
		return err
	})
}
