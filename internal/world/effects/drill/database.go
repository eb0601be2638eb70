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
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/source"
)

// databaseDrillLimit is how long it may take to unpack a database and to start it.
const databaseDrillLimit = time.Hour

// CopyFailure is the failure of a database that was started from a backup, or of its tools.
type CopyFailure struct {
	Said    string // the last words, which may be of the data
	Untried bool   // its image lacks something, and Said names that
}

func (f *CopyFailure) Error() string { return f.Said }

// ErrNoImage is the error where no node that was asked has a database's image.
var ErrNoImage = errors.New("does not have its image, or can't be reached")

// DatabaseCopy is a database of a backup, to be started in isolation.
type DatabaseCopy struct {
	Source   state.BackupData
	Database state.Database
	Open     func(ctx context.Context, d state.BackupData) (io.ReadCloser, error)
	Nodes    []string // it runs on the first that has its image
}

// drillDatabases starts each database of a source from the backup. One that does not start casts no doubt on the
// backup: it may only lack a setting of its service.
func (room *Effects) drillDatabases(ctx context.Context, q dataDrill, s state.BackupData, node string) (list []state.DrillDatabase) {
	for _, db := range s.Databases {
		if db.Image == "" {
			continue
		}
		if db.Method == state.ByNothing {
			list = append(list, state.DrillDatabase{Kind: db.Kind, Name: db.Name, Untried: "it has no data to start from"})
			continue
		}
		command := database.Named(db.Kind).DrillCommand(db.Program, db.Libraries, trialDirectory)
		err := room.startDatabase(ctx, DatabaseCopy{Source: s, Database: db, Open: q.open, Nodes: []string{node, s.Node}}, databaseDrillLimit, io.Discard, command)
		out := state.DrillDatabase{Kind: db.Kind, Name: db.Name, Started: err == nil}
		var failure *CopyFailure
		if errors.As(err, &failure) && !failure.Untried {
			out.Said = failure.Said
		} else if err != nil {
			out.Untried = err.Error()
		}
		list = append(list, out)
	}
	return list
}

// DumpDatabase writes a dump of a server, or of one of its databases, or of one table of that. After an error what
// was written is incomplete.
func (room *Effects) DumpDatabase(ctx context.Context, c DatabaseCopy, name, table string, to io.Writer) error {
	const limit = 7 * 24 * time.Hour // whoever waits for it can interrupt it
	return room.startDatabase(ctx, c, limit, to, database.Named(c.Database.Kind).ExportCommand(c.Database.Program, c.Database.Libraries, trialDirectory, name, table))
}

// trialDirectory is where the container of startDatabase has the database's files.
const trialDirectory = engine.TrialVolume + "/data"

// startDatabase runs a command on a copy of the database's files.
func (room *Effects) startDatabase(ctx context.Context, c DatabaseCopy, limit time.Duration, stdout io.Writer, command []string) error {
	db, size := c.Database, c.Source.Bytes
	if database.Named(db.Kind).Name == "" {
		return &CopyFailure{Said: "this version of requeen does not know the kind " + db.Kind, Untried: true}
	}
	node, err := room.withImage(ctx, db.Image, c.Nodes...)
	if err != nil {
		return err
	}
	h, err := room.Reach.Host(node)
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
			err = sqliteCopies(sent, object)
		} else {
			err = databaseFiles(sent, object, db.Directory)
		}
		read <- err
		_ = sent.CloseWithError(err)
	}()
	if db.Kind == state.SQLite && db.Method == state.ByPause { // the rest of its source may be far larger
		size = min(size, source.MostPaused)
	}
	said := source.Tail{Max: source.LastWords}
	status := 0
	err = room.Reach.OnEngineFor(ctx, node, limit, func(ctx context.Context, client *engine.Client) error {
		info, err := client.Info(ctx)
		if err == nil {
			err = h.HasRoom(ctx, info.DataRoot, size+size/4+drillRoom)
		}
		if err != nil {
			return err
		}
		status, err = client.RunTrial(ctx, engine.Trial{Image: db.Image, User: cmp.Or(db.User, "0:0"), Files: files, Stdout: stdout, Stderr: &said,
			Command: command})
		return err
	})
	_ = files.Close()
	switch unread := <-read; {
	case unread != nil && !errors.Is(unread, io.ErrClosedPipe):
		return unread
	case errors.Is(err, engine.ErrNoShell):
		return &CopyFailure{Said: engine.ErrNoShell.Error(), Untried: true}
	case err != nil || status == 0:
		return err
	}
	words := strings.Join(strings.Fields(string(said.Kept)), " ")
	return &CopyFailure{Said: cmp.Or(words, fmt.Sprintf("its tools ended with status %d", status)), Untried: status == database.StatusUntried}
}

// drillRoom is what the node's own applications are to have left on its disk.
const drillRoom = 1 << 30

// withImage returns the first of the nodes that has an image.
func (room *Effects) withImage(ctx context.Context, id string, nodes ...string) (string, error) {
	for _, node := range nodes {
		var image engine.Image
		_ = room.Reach.OnEngine(ctx, node, func(ctx context.Context, c *engine.Client) (err error) {
			image, err = c.Image(ctx, id)
			return err
		})
		if image.ID != "" {
			return node, nil
		}
	}
	return "", fmt.Errorf("%s %w", nodes[len(nodes)-1], ErrNoImage)
}

// databaseFiles writes what an archive has in a directory as an archive of the directory data.
func databaseFiles(to io.Writer, archive io.Reader, dir string) error {
	out, top, count := tar.NewWriter(to), path.Join("/", dir), 0
	err := source.CopyEntries(out, archive, func(name string) string {
		if name = path.Join("/", name); !state.Within(name, top) {
			return ""
		}
		count++
		return path.Join("data", strings.TrimPrefix(name, top))
	})
	if err == nil && count == 0 {
		err = errNoFiles
	}
	if err != nil {
		return err
	}
	return out.Close()
}

var errNoFiles = errors.New("the archive has none of its files")

// eachFile calls f with each regular file of an archive, and reads that to its end, where damage shows.
func eachFile(archive io.Reader, f func(name string, size int64, content *bufio.Reader) error) error {
	in, content := tar.NewReader(archive), bufio.NewReader(nil)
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

// headOf returns the beginning by which a file is recognised, and leaves it to be read.
func headOf(content *bufio.Reader) []byte {
	head, _ := content.Peek(database.HeadSize)
	return head
}

// sqliteCopies writes an archive of the directory data, which has each SQLite file as NUMBER.NAME.db, with its logs.
func sqliteCopies(to io.Writer, archive io.Reader) error {
	out, numbers := tar.NewWriter(to), map[string]int{}
	err := eachFile(archive, func(name string, size int64, content *bufio.Reader) error {
		suffix, is := database.SQLitePart(name, headOf(content))
		if !is {
			return nil
		}
		if name = strings.TrimSuffix(name, suffix); numbers[name] == 0 {
			numbers[name] = len(numbers) + 1
		}
		err := out.WriteHeader(&tar.Header{Name: fmt.Sprintf("data/%d.%.50s.db%s", numbers[name], path.Base(name), suffix), Mode: 0o600, Size: size})
		if err == nil {
			_, err = io.Copy(out, content)
		}
		return err
	})
	if err == nil && len(numbers) == 0 {
		err = errNoFiles
	}
	if err != nil {
		return err
	}
	return out.Close()
}

// DataFiles returns the names of the files in an archive that hold the data of a database whose kind has IsDataFile.
func DataFiles(archive io.Reader, db state.Database) (names []string, err error) {
	isDataFile := database.Named(db.Kind).IsDataFile
	err = eachFile(archive, func(name string, _ int64, content *bufio.Reader) error {
		if state.Within("/"+name, path.Join("/", db.Directory)) && isDataFile(name, headOf(content)) {
			names = append(names, name)
		}
		return nil
	})
	if err == nil && len(names) == 0 {
		err = errNoFiles
	}
	return names, err
}

// CopyFile writes the file of an archive that DataFiles has named.
func CopyFile(to io.Writer, archive io.Reader, file string) error {
	return eachFile(archive, func(name string, _ int64, content *bufio.Reader) (err error) {
		if name == file {
			_, err = io.Copy(to, content)
		}
		return err
	})
}
