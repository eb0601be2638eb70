package source

import (
	"archive/tar"
	"cmp"
	"context"
	_ "embed" // the scripts
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/state"
)

var (
	//go:embed database_login.sh
	loginScript string
	//go:embed database_postgres.sh
	postgresScript string
	//go:embed database_mysql.sh
	mysqlScript string
	//go:embed database_redis.sh
	redisScript string
)

var errKilled = errors.New("its container has ended, or its tools were killed")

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

// scratchDirectory is where, in a server's container, a tool makes its copy.
const scratchDirectory = "/var/tmp/requeen-copy"

// serverTool is a database's own way to a data directory from which a server can start.
type serverTool struct {
	script string   // writes that directory as a tar archive
	parts  []string // patterns of files without which no server starts
	omits  string   // a file that the server would keep for ever
}

// serverTools are the tools by their methods.
var serverTools = map[string]serverTool{
	state.ByBaseBackup:    {script: postgresScript, parts: []string{"PG_VERSION", "backup_label", "global/pg_control", "pg_wal/0*"}, omits: "backup_manifest"},
	state.ByMariaDBBackup: {script: mysqlScript, parts: []string{"ibdata1", "mysql/*.frm"}},
	state.ByClone:         {script: mysqlScript, parts: []string{"ibdata1", "mysql.ibd"}},
}

// toolCopy writes the entries of the copy that a database's own tool makes, below its directory in the source.
func (r *Reader) toolCopy(ctx context.Context, node string, db foundDatabase, out EntryWriter) error {
	tool := serverTools[db.Method]
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	archive, sent := io.Pipe()
	defer func() { _ = archive.Close() }()
	go func() {
		said, err := r.inDatabase(call, node, db.server, engine.Exec{Stdout: sent, KeepsStdin: true, IsStreamed: true,
			Args: []string{"sh", "-c", loginScript + tool.script, "requeen", db.server.Directory, db.Kind, scratchDirectory}})
		if errors.Is(err, errKilled) && db.Method != state.ByBaseBackup {
			// The engine keeps the files of a container that has ended. A failure changes nothing about the backup.
			_ = r.doors.OnEngine(call, node, askLimit, func(ctx context.Context, c *engine.Client) error {
				return c.Discard(ctx, db.server.Container, scratchDirectory, db.server.User)
			})
		}
		if err == nil && !strings.HasSuffix(said, "requeen-whole") {
			err = errors.New(cmp.Or(said, "the tool has failed"))
		}
		_ = sent.CloseWithError(err)
	}()
	return tool.copyArchive(out, archive, db.paths[0])
}

// copyArchive refuses an archive from which no server could start, whatever the tool has said.
func (t serverTool) copyArchive(out EntryWriter, archive io.Reader, dir string) error {
	lacks := slices.Clone(t.parts)
	err := CopyEntries(out, archive, func(name string) string {
		name = path.Clean(name)
		lacks = slices.DeleteFunc(lacks, func(pattern string) bool {
			matches, _ := path.Match(pattern, name)
			return matches
		})
		if name == "." || name == t.omits {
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

// snapshot has Redis or Valkey write its data. usesLog reports that it would start from its append-only
// file instead, which a snapshot does not replace.
func (r *Reader) snapshot(ctx context.Context, node string, db foundDatabase) (usesLog bool, err error) {
	port := "6379"
	if found := redisPort.FindStringSubmatch(db.server.Title); found != nil {
		port = found[1]
	}
	var answer Head
	_, err = r.inDatabase(ctx, node, db.server, engine.Exec{Args: []string{"sh", "-c", redisScript, "requeen", port}, Env: redisLogin(db.started), Stdout: &answer})
	return strings.TrimSpace(answer.String()) == "log", err
}

var (
	redisPort     = regexp.MustCompile(`^\S+ \S*:(\d+)`)
	redisConfig   = regexp.MustCompile(`/\S+\.conf\b`)
	redisPassword = regexp.MustCompile(`--requirepass\s+(?:"?\$\((?:cat |< ?)([^)]+)\)|'([^']*)'|"([^"]*)"|(\S+))`)
)

// redisLogin returns what a container's command says of the password, as variables for the script. The
// command may be one for a shell.
func redisLogin(s engine.Started) (env []string) {
	command := strings.Join(s.Args, " ")
	env = []string{"RQ_CONFIG=" + redisConfig.FindString(command)}
	if at := slices.Index(s.Args, "--requirepass"); at >= 0 && at+1 < len(s.Args) {
		return append(env, "RQ_PASSWORD="+s.Args[at+1])
	}
	found := redisPassword.FindStringSubmatch(command)
	if found == nil {
		return env
	}
	variable := func(name string) string {
		if at := slices.IndexFunc(s.Env, func(v string) bool { return strings.HasPrefix(v, name+"=") }); at >= 0 {
			return s.Env[at][len(name)+1:]
		}
		return ""
	}
	return append(env, "RQ_PASSWORD_FILE="+os.Expand(strings.Trim(found[1], `" `), variable), "RQ_PASSWORD="+found[2]+os.Expand(found[3]+found[4], variable))
}
