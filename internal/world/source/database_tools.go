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

// inDatabase runs a script in a server's container, as the server's user. It returns what that wrote to its
// standard error.
func (r *Reader) inDatabase(ctx context.Context, node string, server state.LocalDatabase, e engine.Exec) (said string, err error) {
	var stderr Head
	e.Container, e.User, e.Stderr = server.Container, server.User, &stderr
	var failed error // names no node
	err = r.doors.OnEngine(ctx, node, readLimit, func(ctx context.Context, c *engine.Client) error {
		status, err := c.Exec(ctx, e)
		if said = strings.Join(strings.Fields(stderr.String()), " "); status == 126 || status == 127 {
			failed = errors.New("the image has no shell")
		} else if status == 137 {
			failed = errKilled
		} else if status != 0 {
			failed = errors.New(cmp.Or(said, fmt.Sprintf("its tools ended with status %d", status)))
		}
		return err
	})
	return said, cmp.Or(err, failed)
}

// attempt returns what decides on the method that follows a failure.
func (db foundDatabase) attempt() database.Attempt {
	return database.Attempt{Method: db.Method, Containers: db.containers, IsSpread: db.server.Spread}
}

// toolCopy writes the entries of the copy that a database's own tool makes, below its directory in the source.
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
			// The engine keeps the files of a container that has ended. A failure changes nothing about the backup.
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

// copyArchive refuses an archive from which no server could start, whatever the tool has said.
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

// EntryWriter takes the entries of a tar archive.
type EntryWriter interface {
	io.Writer
	WriteHeader(*tar.Header) error
}

// timeless gives all entries one time. A tool makes its files anew each night, and each new time costs restic a chunk.
type timeless struct{ *tar.Writer }

// WriteHeader begins an entry.
func (t timeless) WriteHeader(h *tar.Header) error {
	h.ModTime = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	return t.Writer.WriteHeader(h)
}

// CopyEntries writes the entries of an archive under the names that rename returns, and none for "". It reads
// the archive to its end, where the error of its maker is.
func CopyEntries(out EntryWriter, archive io.Reader, rename func(string) string) error {
	in, buffer := tar.NewReader(archive), make([]byte, 256<<10)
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
		header.Format, header.AccessTime, header.ChangeTime = tar.FormatPAX, time.Time{}, time.Time{} // no restore sets them
		if err := out.WriteHeader(header); err != nil {
			return err
		}
		if _, err := io.CopyBuffer(out, in, buffer); err != nil {
			return err
		}
	}
}

// snapshot has a server write its data, and returns the method by which its files are then copied.
func (r *Reader) snapshot(ctx context.Context, node string, db foundDatabase) (method string, err error) {
	var answer Head
	if db.isSaver() {
		_, err = r.inDatabase(ctx, node, db.server, engine.Exec{Args: database.Named(db.Kind).SaverCommand(db.targets), Stdout: &answer})
		return state.BySnapshot, err
	}
	login := r.login(ctx, node, db.server, db.started)
	_, err = r.inDatabase(ctx, node, db.server, engine.Exec{Args: login.SnapshotCommand(), Env: login.Env, Stdout: &answer})
	return database.MethodOfAnswer(answer.String()), err
}

// login searches a server's container for its address and password.
func (r *Reader) login(ctx context.Context, node string, server state.LocalDatabase, started engine.Started) *database.Login {
	readFile := func(name string) string {
		var content strings.Builder
		_, _ = r.inDatabase(ctx, node, server, engine.Exec{Args: database.ReadCommand(name), Stdout: &content})
		return content.String()
	}
	return database.Named(server.Kind).Login(database.Container{Command: started.Command, Env: started.Env,
		Directory: server.Directory, Title: server.Title, Addresses: server.Addresses, ReadFile: readFile})
}
