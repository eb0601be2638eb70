package source

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
)

var errDatabaseToolKilled = errors.New("its container has ended, or its tools were killed, as when memory runs out")

// execInDatabaseContainer runs a command in a database server's container, as the server's user. It returns the
// beginning of the command's standard error as one line.
func (r *Reader) execInDatabaseContainer(
	ctx context.Context, node string, server state.LocalDatabase, e engine.ExecRequest,
) (stderrText string, err error) {
	if isShort := e.Stdin == nil && !e.KeepsStdinOpen; isShort && r.runningHelper != nil {
		return r.execThroughHelper(ctx, node, server, e)
	}
	var stderr HeadBuffer
	e.Container = server.Container
	e.User = server.User
	e.Stderr = &stderr
	var failed error // This error bypasses WithEngineClient, so that its message does not name the node.
	err = r.access.WithEngineClient(ctx, node, engineDataReadTimeout, func(ctx context.Context, c *engine.Client) error {
		status, err := c.Exec(ctx, e)
		stderrText = strings.Join(strings.Fields(stderr.String()), " ")
		switch status {
		case 0:
		case 126, 127:
			failed = errors.New("the image has no shell")
		case 137:
			failed = errDatabaseToolKilled
		default:
			failed = errors.New(cmp.Or(stderrText, fmt.Sprintf("its tools ended with status %d", status)))
		}
		return err
	})
	return stderrText, cmp.Or(err, failed)
}

// copyAttempt returns the facts about the database's current copy method that determine the fallback after a failure.
func (db foundDatabase) copyAttempt() database.CopyAttempt {
	return database.CopyAttempt{
		Method: db.Method, WriterContainers: db.writerContainers, HasFilesOutsideDataDirectory: db.server.Spread,
	}
}

// copyWithDatabaseTool runs a database's own backup tool, and writes the resulting tar entries to out, under the
// database's directory in the source.
func (r *Reader) copyWithDatabaseTool(ctx context.Context, node string, db foundDatabase, out TarEntryWriter) error {
	kind := database.KindByName(db.Kind)
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	archive, sent := io.Pipe()
	defer func() { _ = archive.Close() }()
	go func() {
		stderrText, err := r.execInDatabaseContainer(call, node, db.server, engine.ExecRequest{
			Stdout: sent, KeepsStdinOpen: true, GuaranteesCompleteOutput: true,
			Args: kind.BackupToolTarCommand(db.server.Directory),
		})
		if errors.Is(err, errDatabaseToolKilled) && kind.NativeBackupTool.UsesScratchDirectory {
			// The Docker daemon keeps the files of a container that has exited, so remove the tool's scratch files. A
			// failure to do so does not affect the backup.
			_ = r.access.WithEngineClient(call, node, engineQueryTimeout, func(ctx context.Context, c *engine.Client) error {
				return c.ReplaceDirectoryWithEmptyFile(ctx, db.server.Container, database.ScratchDirectory, db.server.User)
			})
		}
		if err == nil && !strings.HasSuffix(stderrText, database.CopyCompleteMarker) {
			err = errors.New(cmp.Or(stderrText, "the tool has failed"))
		}
		_ = sent.CloseWithError(err)
	}()
	out = withWALBase(db, r.withPageCheck(call, node, db, out))
	adder := &symlinkAppender{TarEntryWriter: out, dir: db.pathsInSource[0], pendingLinks: slices.Clone(db.survey.Links)}
	if err := copyToolArchive(kind.NativeBackupTool, adder, archive, db.pathsInSource[0]); err != nil {
		return err
	}
	return adder.addLinks()
}

// copyToolArchive copies the entries of a tool's archive to out, under dir. It returns an error if the archive lacks a
// file that the server needs to start, even if the tool has reported success.
func copyToolArchive(tool database.BackupTool, out TarEntryWriter, archive io.Reader, dir string) error {
	missing := slices.Clone(tool.RequiredFilePatterns)
	err := CopyTarEntries(out, archive, func(name string) string {
		name = path.Clean(name)
		missing = slices.DeleteFunc(missing, func(pattern string) bool {
			matches, _ := path.Match(pattern, name)
			return matches
		})
		if name == "." || name == tool.FileToDropFromOutput {
			return ""
		}
		return dir + "/" + name
	})
	if err == nil && len(missing) > 0 {
		err = fmt.Errorf("its copy lacks %s", missing[0])
	}
	return err
}

// TarEntryWriter receives the entries of a tar archive, as a tar.Writer does.
type TarEntryWriter interface {
	io.Writer
	WriteHeader(*tar.Header) error
}

// fixedTimeTarWriter is a tar writer that gives all entries the same modification time. A database's tool recreates its
// files for every backup, and each new timestamp would make restic store a new chunk.
type fixedTimeTarWriter struct{ *tar.Writer }

// WriteHeader writes an entry's header with the fixed modification time.
func (t fixedTimeTarWriter) WriteHeader(h *tar.Header) error {
	h.ModTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	return t.Writer.WriteHeader(h)
}

// CopyTarEntries copies the entries of a tar archive to out, under the names that rename returns. It skips an entry if
// rename returns "". It reads the archive to EOF, so that an error from the archive's producer is not missed.
func CopyTarEntries(out TarEntryWriter, archive io.Reader, rename func(string) string) error {
	in := tar.NewReader(archive)
	buffer := make([]byte, 256<<10)
	for {
		header, err := in.Next()
		if errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, archive)
			return err
		}
		if err != nil {
			return err
		}
		if header.Name = rename(header.Name); header.Name == "" {
			continue
		}
		header.Format = tar.FormatPAX
		header.AccessTime, header.ChangeTime = time.Time{}, time.Time{} // No restore sets these times.
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		if _, err := io.CopyBuffer(out, in, buffer); err != nil {
			return err
		}
	}
}

// saveMemoryToDisk makes a server write its in-memory data to disk, and returns the method by which the server's files
// are then copied.
func (r *Reader) saveMemoryToDisk(ctx context.Context, node string, db foundDatabase) (method string, err error) {
	var answer HeadBuffer
	if db.onlySavesOnRequest() {
		e := engine.ExecRequest{Args: database.KindByName(db.Kind).SaveToFileCommand(db.mountTargets), Stdout: &answer}
		_, err = r.execInDatabaseContainer(ctx, node, db.server, e)
		return state.BySnapshot, err
	}
	login := r.findDatabaseLogin(ctx, node, db.server, db.containerInfo)
	e := engine.ExecRequest{Args: login.SnapshotCommand(), Env: login.Env, Stdout: &answer}
	_, err = r.execInDatabaseContainer(ctx, node, db.server, e)
	return database.CopyMethodFromSnapshotOutput(answer.String()), err
}

// findDatabaseLogin finds a server's address and password in its container's command line, environment and configuration files.
func (r *Reader) findDatabaseLogin(
	ctx context.Context, node string, server state.LocalDatabase, started engine.ContainerLaunchInfo,
) *database.ServerCommandBuilder {
	readFile := func(name string) string {
		var content strings.Builder
		e := engine.ExecRequest{Args: database.ReadFileCommand(name), Stdout: &content}
		_, _ = r.execInDatabaseContainer(ctx, node, server, e)
		return content.String()
	}
	return database.KindByName(server.Kind).NewCommandBuilder(database.ServerContainerInfo{Command: started.Command,
		Env:           started.Env,
		DataDirectory: server.Directory, ProcessTitle: server.Title, ListenAddresses: server.Addresses, ReadFile: readFile})
}
