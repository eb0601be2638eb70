package host

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host/scripts"
	"github.com/requeen/requeen/internal/world/host/ssh"
)

// Databases are the databases of a host, and those in one of its directories.
type Databases struct {
	Servers []state.LocalDatabase // that run in containers
	// Savers are the processes in containers that have a database.Kind's Saver as their name. Only Kind and Container are set.
	Savers []state.LocalDatabase
	// Directory is the one that was asked for, without links.
	Directory string
	SQLite    []string  // files in it, such as ./app/main.db; "." where it is such a file itself
	Markers   []string  // files in it that mark a store, whether or not that runs
	At        time.Time // when the directory was searched, by the host's clock
}

// Databases finds the servers by their processes and their files. directory may be "".
func (h *Host) Databases(ctx context.Context, directory string) (Databases, error) {
	var out strings.Builder
	if err := h.Run(ctx, ssh.Command{Script: scripts.Databases, Args: databasesArgs(directory), Stdout: &out, Root: true}); err != nil {
		return Databases{}, h.refused(err)
	}
	return parseDatabases(out.String())
}

// databasesArgs returns the arguments of scripts.Databases, which has no names of its own.
func databasesArgs(directory string) []string {
	var processes, tests []string
	probes := ""
	for _, p := range database.Probes() {
		address := "-"
		if p.NeedsAddress {
			address = "address"
		}
		processes = append(processes, p.Process)
		probes += ";" + strings.Join(append([]string{p.Process, cmp.Or(p.Lock, "-"), cmp.Or(p.Log, "-"), address}, p.Entries...), " ")
	}
	markers := database.Markers()
	for _, pattern := range markers {
		tests = append(tests, "-o", "-name", path.Base(pattern))
	}
	for _, extension := range database.SQLiteExtensions {
		tests = append(tests, "-o", "-iname", "*"+extension)
	}
	for _, suffix := range database.SQLiteLogs {
		tests = append(tests, "-o", "-name", "*"+suffix)
	}
	return append([]string{directory, strings.Join(processes, "\n"), probes, strings.Join(markers, " "), strings.Join(database.SQLiteLogs, " "),
		database.SQLiteHeader}, tests[1:]...)
}

// serverProcess is a process that has the name of a database's server.
type serverProcess struct {
	state.LocalDatabase // without its kind
	name                string
	entries             database.Directory
	mounts              []mountEntry
	sockets             []string // that it has open, as socket:[INODE]
	mounted             []string // some files of each mount below its directory, relative to that
	listeners           []listener
}

func parseDatabases(text string) (found Databases, err error) {
	if !strings.HasSuffix(text, "end\n") {
		return found, errors.New("the host's list of databases is incomplete")
	}
	var processes []*serverProcess
	host := &serverProcess{entries: database.Directory{}} // takes the lines before the first process: the host's own mounts
	last := host
	for line := range strings.Lines(text) {
		switch word, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); word {
		case "process":
			fields := append(strings.SplitN(rest, " ", 3), "", "")
			last = &serverProcess{name: fields[0], entries: database.Directory{}, LocalDatabase: state.LocalDatabase{User: fields[1], Directory: fields[2]}}
			processes = append(processes, last)
		case "top":
			found.Directory = rest
		case "time":
			nanoseconds, _ := strconv.ParseInt(rest, 10, 64) // without a time every store counts as changed
			found.At = time.Unix(0, nanoseconds)
		case "marker":
			found.Markers = append(found.Markers, rest)
		case "sqlite":
			found.SQLite = lists.AppendNew(found.SQLite, rest)
		default:
			last.addFact(word, rest)
		}
	}
	for _, p := range processes {
		if kind, isServer := database.Recognise(p.name, p.Title, p.entries); isServer && p.Container != "" {
			p.Kind, p.Spread, p.Addresses = kind.Name, kind.IsSpread(p.entries, p.mounted), p.addresses()
			p.LinkedLog = kind.HasOnlyLinkedLog(p.entries, p.mounted)
			found.Servers = append(found.Servers, located(p.LocalDatabase, p.mounts, host.mounts))
		} else if kind, isSaver := database.SaverNamed(p.name); isSaver && p.Container != "" {
			found.Savers = append(found.Savers, state.LocalDatabase{Kind: kind.Name, Container: p.Container})
		}
	}
	return found, nil
}

func (p *serverProcess) addFact(word, value string) {
	switch word {
	case "mount":
		p.mounts = append(p.mounts, parseMount(value))
	case "container":
		p.Container = value
	case "program":
		p.Program = value
	case "title":
		p.Title = value
	case "mounted":
		p.mounted = append(p.mounted, strings.TrimPrefix(value, "./"))
	case "open":
		p.sockets = append(p.sockets, value)
	case "listener":
		if l, ok := parseListener(value); ok {
			p.listeners = append(p.listeners, l)
		}
	case "log":
		p.AppendOnly = true
	case "entry":
		letters, name, _ := strings.Cut(value, " ")
		has := func(letter string) bool { return strings.Contains(letters, letter) }
		p.entries[name] = database.Entry{IsFile: has("f"), IsDirectory: has("d"), IsLink: has("l"), HasEntries: has("e")}
	}
}

// located adds the paths at which the host sees a server's directory. Both mount tables say where in which
// file system their mounts begin.
func located(s state.LocalDatabase, own, hosts []mountEntry) state.LocalDatabase {
	on := mountOf(s.Directory, own)
	inside := path.Join(on.root, strings.TrimPrefix(s.Directory, on.point))
	for _, m := range hosts {
		if m.device == on.device && state.Within(inside, m.root) {
			s.Paths = append(s.Paths, path.Join(m.point, strings.TrimPrefix(inside, m.root)))
		}
	}
	return s
}

// ChangedFiles returns the entries of dirs that have changed after a time of the host's clock. All paths are relative
// to top, and begin with a dot.
func (h *Host) ChangedFiles(ctx context.Context, top string, dirs []string, after time.Time) ([]string, error) {
	const script = `cd -- "$1" && after=$2 && shift 2 && find "$@" -xdev -name '*.requeen-*' -prune -o -newerct "$after" -print0`
	var out strings.Builder
	err := h.Run(ctx, ssh.Command{Script: script, Args: append([]string{top, after.UTC().Format(time.RFC3339Nano)}, dirs...), Stdout: &out, Root: true})
	return strings.FieldsFunc(out.String(), func(r rune) bool { return r == 0 }), h.refused(err)
}

// PausedCopy is files of a directory that are copied while containers are paused.
type PausedCopy struct {
	Directory  string
	Paths      []string // relative to it, such as ./mysql
	Exclude    []string // as in a DataSource
	Containers []string
	Limit      time.Duration // of the pause
	MostBytes  int64         // for which it is tried
}

// OpenPaused streams the files as a tar archive. The pause is over before the first byte comes.
func (h *Host) OpenPaused(ctx context.Context, machineID string, c PausedCopy) (io.ReadCloser, error) {
	args := []string{machineID, h.pool.stateDir(), c.Directory, h.knownSocket(), strconv.Itoa(int(c.Limit.Seconds())), strconv.FormatInt(c.MostBytes, 10),
		strings.Join(c.Containers, " "), strings.Join(c.Paths, "\n")}
	return h.openStream(ctx, ssh.Command{Script: scripts.DataPaused, Args: append(args, excludeOptions(c.Exclude)...), Root: true})
}

// HasRoom is an error where a directory's disk has not so many bytes free.
func (h *Host) HasRoom(ctx context.Context, dir string, bytes int64) error {
	return h.refused(h.Run(ctx, ssh.Command{Script: scripts.Guard + `need_room "$1" "$2" 1`, Args: []string{dir, strconv.FormatInt(bytes, 10)}, Root: true}))
}
