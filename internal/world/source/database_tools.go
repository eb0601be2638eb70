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

var errKilled = errors.New("its container has ended, or its tools were killed, as when memory runs out")

// inDatabase runs a command in a database server's container, as the server's user. It returns the beginning of the
// command's standard error as one line.
func (r *Reader) inDatabase(
	ctx context.Context, node string, server state.LocalDatabase, e engine.Exec,
) (said string, err error) {
	var stderr Head
	e.Container = server.Container
	e.User = server.User
	e.Stderr = &stderr
	var failed error // This error bypasses OnEngine, so that its message does not name the node.
	err = r.doors.OnEngine(ctx, node, readLimit, func(ctx context.Context, c *engine.Client) error {
		status, err := c.Exec(ctx, e)
		said = strings.Join(strings.Fields(stderr.String()), " ")
		switch status {
		case 0:
		case 126, 127:
			failed = errors.New("the image has no shell")
		case 137:
			failed = errKilled
		default:
			failed = errors.New(cmp.Or(said, fmt.Sprintf("its tools ended with status %d", status)))
		}
		return err
	})
	return said, cmp.Or(err, failed)
}

// attempt returns the facts about the database's current copy method that determine the fallback after a failure.
func (db foundDatabase) attempt() database.Attempt {
	return database.Attempt{Method: db.Method, Containers: db.containers, IsSpread: db.server.Spread}
}

// toolCopy runs a database's own backup tool, and writes the resulting tar entries to out, under the database's
// directory in the source.
func (r *Reader) toolCopy(ctx context.Context, node string, db foundDatabase, out EntryWriter) error {
	kind := database.Named(db.Kind)
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	archive, sent := io.Pipe()
	defer func() { _ = archive.Close() }()
	go func() {
		said, err := r.inDatabase(call, node, db.server, engine.Exec{Stdout: sent, KeepsStdin: true, IsStreamed: true,
			Args: kind.CopyCommand(db.server.Directory)})
		if errors.Is(err, errKilled) && kind.Tool.UsesScratch {
			// The Docker daemon keeps the files of a container that has exited, so remove the tool's scratch files. A
			// failure to do so does not affect the backup.
			_ = r.doors.OnEngine(call, node, askLimit, func(ctx context.Context, c *engine.Client) error {
				return c.Discard(ctx, db.server.Container, database.Scratch, db.server.User)
			})
		}
		if err == nil && !strings.HasSuffix(said, database.WholeMark) {
			err = errors.New(cmp.Or(said, "the tool has failed"))
		}
		_ = sent.CloseWithError(err)
	}()
	adder := &linkAdder{EntryWriter: out, dir: db.paths[0], links: slices.Clone(db.survey.Links)}
	if err := copyArchive(kind.Tool, adder, archive, db.paths[0]); err != nil {
		return err
	}
	return adder.addLinks()
}

// copyArchive copies the entries of a tool's archive to out, under dir. It returns an error if the archive lacks a file
// that the server needs to start, even if the tool has reported success.
func copyArchive(tool database.Tool, out EntryWriter, archive io.Reader, dir string) error {
	lacks := slices.Clone(tool.Parts)
	err := CopyEntries(out, archive, func(name string) string {
		name = path.Clean(name)
		lacks = slices.DeleteFunc(lacks, func(pattern string) bool {
			matches, _ := path.Match(pattern, name)
			return matches
		})
		if name == "." || name == tool.Omits {
			return ""
		}
		return dir + "/" + name
	})
	if err == nil && len(lacks) > 0 {
		err = fmt.Errorf("its copy lacks %s", lacks[0])
	}
	return err
}

// EntryWriter receives the entries of a tar archive, as a tar.Writer does.
type EntryWriter interface {
	io.Writer
	WriteHeader(*tar.Header) error
}

// timeless is a tar writer that gives all entries the same modification time. A database's tool recreates its files for
// every backup, and each new timestamp would make restic store a new chunk.
type timeless struct{ *tar.Writer }

// WriteHeader writes an entry's header with the fixed modification time.
func (t timeless) WriteHeader(h *tar.Header) error {
	h.ModTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	return t.Writer.WriteHeader(h)
}

// CopyEntries copies the entries of a tar archive to out, under the names that rename returns. It skips an entry if
// rename returns "". It reads the archive to EOF, so that an error from the archive's producer is not missed.
func CopyEntries(out EntryWriter, archive io.Reader, rename func(string) string) error {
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

// snapshot makes a server write its in-memory data to disk, and returns the method by which the server's files are then
// copied.
func (r *Reader) snapshot(ctx context.Context, node string, db foundDatabase) (method string, err error) {
	var answer Head
	if db.isSaver() {
		e := engine.Exec{Args: database.Named(db.Kind).SaverCommand(db.targets), Stdout: &answer}
		_, err = r.inDatabase(ctx, node, db.server, e)
		return state.BySnapshot, err
	}
	login := r.login(ctx, node, db.server, db.started)
	e := engine.Exec{Args: login.SnapshotCommand(), Env: login.Env, Stdout: &answer}
	_, err = r.inDatabase(ctx, node, db.server, e)
	return database.MethodOfAnswer(answer.String()), err
}

// login finds a server's address and password in its container's command line, environment and configuration files.
func (r *Reader) login(
	ctx context.Context, node string, server state.LocalDatabase, started engine.Started,
) *database.Login {
	readFile := func(name string) string {
		var content strings.Builder
		_, _ = r.inDatabase(ctx, node, server, engine.Exec{Args: database.ReadCommand(name), Stdout: &content})
		return content.String()
	}
	return database.Named(server.Kind).Login(database.Container{Command: started.Command, Env: started.Env,
		Directory: server.Directory, Title: server.Title, Addresses: server.Addresses, ReadFile: readFile})
}
