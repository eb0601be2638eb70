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

// DatabaseReport lists the database processes on a host, and the database files in one of its directories.
type DatabaseReport struct {
	// Servers are the database servers that run in containers.
	Servers []state.LocalDatabase
	// SaveOnRequestProcesses are the processes in containers, such as Mosquitto, that are only asked to save their data
	// before their files are read. Only Kind and Container are set.
	SaveOnRequestProcesses []state.LocalDatabase
	// SearchedDirectory is the directory that was searched, with symbolic links resolved.
	SearchedDirectory string
	// SQLiteFiles lists the SQLite files in Directory, such as ./app/main.db. It contains "." if the searched path is itself
	// an SQLite file.
	SQLiteFiles []string
	// DataDirMarkerFiles lists the files in Directory that identify a database's data directory, whether or not its server runs.
	DataDirMarkerFiles []string
	// SearchedAt is the time at which Directory was searched, by the host's clock.
	SearchedAt time.Time
}

// FindDatabases finds the database servers among the host's processes, and the database files in directory. If directory is
// "", it searches no files.
func (h *Host) FindDatabases(ctx context.Context, directory string) (DatabaseReport, error) {
	var out strings.Builder
	command := ssh.Command{Script: scripts.FindDatabases, Args: databasesScriptArgs(directory), Stdout: &out, Root: true}
	if err := h.Run(ctx, command); err != nil {
		return DatabaseReport{}, h.refused(err)
	}
	return parseDatabases(out.String())
}

// databasesScriptArgs returns the arguments for the script databases.sh. They pass all process and file names, because
// the script itself knows no kind of database.
func databasesScriptArgs(directory string) []string {
	var processes, tests []string
	probes := ""
	for _, p := range database.ProcessFactsRequests() {
		address := "-"
		if p.NeedsListenAddresses {
			address = "address"
		}
		processes = append(processes, p.Process)
		fields := []string{p.Process, cmp.Or(p.OpenFileInDataDirectory, "-"), cmp.Or(p.AppendOnlyLogPattern, "-"), address}
		fields = append(fields, p.EntriesToInspect...)
		probes += ";" + strings.Join(fields, " ")
	}
	markers := database.StoreMarkerPatterns()
	for _, pattern := range markers {
		tests = append(tests, "-o", "-name", path.Base(pattern))
	}
	for _, extension := range database.SQLiteExtensions {
		tests = append(tests, "-o", "-iname", "*"+extension)
	}
	for _, suffix := range database.SQLiteLogSuffixes {
		tests = append(tests, "-o", "-name", "*"+suffix)
	}
	return append([]string{
		directory, strings.Join(processes, "\n"), probes, strings.Join(markers, " "),
		strings.Join(database.SQLiteLogSuffixes, " "), database.SQLiteHeader,
	}, tests[1:]...)
}

// databaseServerProcess holds the facts about a process whose name matches a known database server.
type databaseServerProcess struct {
	// LocalDatabase has no Kind until the process is recognised as a server.
	state.LocalDatabase
	name           string
	dataDirEntries database.FileTypesByName
	mounts         []mountEntry
	// openSockets are the sockets that the process has open, in the form socket:[INODE].
	openSockets []string
	// nestedMountFileSample lists a sample of the files in each mount below the process's data directory, relative to that
	// directory.
	nestedMountFileSample []string
	listeners             []listeningSocket
}

func parseDatabases(text string) (found DatabaseReport, err error) {
	if !strings.HasSuffix(text, "end\n") {
		return found, errors.New("the host's list of databases is incomplete")
	}
	var processes []*databaseServerProcess
	// host receives the lines before the first process, which list the host's own mounts.
	host := &databaseServerProcess{dataDirEntries: database.FileTypesByName{}}
	last := host
	for line := range strings.Lines(text) {
		switch word, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); word {
		case "process":
			fields := append(strings.SplitN(rest, " ", 3), "", "")
			last = &databaseServerProcess{
				name: fields[0], dataDirEntries: database.FileTypesByName{},
				LocalDatabase: state.LocalDatabase{User: fields[1], Directory: fields[2]},
			}
			processes = append(processes, last)
		case "top":
			found.SearchedDirectory = rest
		case "time":
			nanoseconds, _ := strconv.ParseInt(rest, 10, 64) // Without a time, every database counts as changed.
			found.SearchedAt = time.Unix(0, nanoseconds)
		case "marker":
			found.DataDirMarkerFiles = append(found.DataDirMarkerFiles, rest)
		case "sqlite":
			found.SQLiteFiles = lists.AppendIfAbsent(found.SQLiteFiles, rest)
		default:
			last.addFact(word, rest)
		}
	}
	for _, p := range processes {
		if kind, isServer := database.RecogniseServerProcess(p.name, p.Title, p.dataDirEntries); isServer && p.Container != "" {
			p.Kind = kind.Name
			p.Spread = kind.HasFilesOutsideDataDirectory(p.dataDirEntries, p.nestedMountFileSample)
			p.Addresses = p.listenAddresses()
			p.HasWALSlot = p.dataDirEntries[database.WALSlotEntry].IsDirectory
			p.LinkedLog = kind.HasOnlySymlinkedLogOutside(p.dataDirEntries, p.nestedMountFileSample)
			found.Servers = append(found.Servers, withDataDirHostPaths(p.LocalDatabase, p.mounts, host.mounts))
		} else if kind, isSaver := database.KindForSaveOnlyProcess(p.name); isSaver && p.Container != "" {
			saver := state.LocalDatabase{Kind: kind.Name, Container: p.Container}
			found.SaveOnRequestProcesses = append(found.SaveOnRequestProcesses, saver)
		}
	}
	return found, nil
}

func (p *databaseServerProcess) addFact(word, value string) {
	switch word {
	case "mount":
		p.mounts = append(p.mounts, parseMount(value))
	case "container":
		p.Container = value
	case "program":
		p.Program = value
	case "version":
		major, _, _ := strings.Cut(value, ".")
		p.MajorVersion, _ = strconv.Atoi(major) // A file without a number leaves the version unknown.
	case "title":
		p.Title = value
	case "mounted":
		p.nestedMountFileSample = append(p.nestedMountFileSample, strings.TrimPrefix(value, "./"))
	case "open":
		p.openSockets = append(p.openSockets, value)
	case "listener":
		if l, ok := parseListener(value); ok {
			p.listeners = append(p.listeners, l)
		}
	case "log":
		p.AppendOnly = true
	case "entry":
		letters, name, _ := strings.Cut(value, " ")
		has := func(letter string) bool { return strings.Contains(letters, letter) }
		p.dataDirEntries[name] = database.EntryFileType{
			IsFile: has("f"), IsDirectory: has("d"), IsLink: has("l"), HasEntries: has("e"),
		}
	}
}

// withDataDirHostPaths returns s with the host paths of its data directory added to Paths. It matches the server's mount table
// against the host's: both show which directory of which file system each mount starts at.
func withDataDirHostPaths(s state.LocalDatabase, serverMounts, hostMounts []mountEntry) state.LocalDatabase {
	on := mountContaining(s.Directory, serverMounts)
	inside := path.Join(on.rootInFileSystem, strings.TrimPrefix(s.Directory, on.mountPoint))
	for _, m := range hostMounts {
		if m.device == on.device && state.IsPathWithin(inside, m.rootInFileSystem) {
			s.Paths = append(s.Paths, path.Join(m.mountPoint, strings.TrimPrefix(inside, m.rootInFileSystem)))
		}
	}
	return s
}

// ChangedFiles returns the files and directories in dirs that have changed after the given time, by the host's clock.
// Both dirs and the returned paths are relative to top, and begin with a dot.
func (h *Host) ChangedFiles(ctx context.Context, top string, dirs []string, after time.Time) ([]string, error) {
	const script = `cd -- "$1" && after=$2 && shift 2 && find "$@" -xdev -name '*.requeen-*' -prune -o -newerct "$after" -print0`
	var out strings.Builder
	args := append([]string{top, after.UTC().Format(time.RFC3339Nano)}, dirs...)
	err := h.Run(ctx, ssh.Command{Script: script, Args: args, Stdout: &out, Root: true})
	return strings.FieldsFunc(out.String(), func(r rune) bool { return r == 0 }), h.refused(err)
}

// PausedCopyRequest describes files to copy from a directory while the containers that write to them are paused.
type PausedCopyRequest struct {
	Directory string
	// RelativePaths are the files and directories to copy, relative to Directory, such as ./mysql.
	RelativePaths []string
	// ExcludePatterns holds the patterns of the files that are not copied.
	ExcludePatterns []string
	Containers      []string
	// MaxPause is the longest time for which the containers may be paused.
	MaxPause time.Duration
	// MaxBytes is the largest total size for which the copy is attempted.
	MaxBytes int64
}

// OpenPausedCopy copies files on the host while their containers are paused, and streams the copy as a tar archive. The
// containers run again before the first byte arrives.
func (h *Host) OpenPausedCopy(ctx context.Context, machineID string, c PausedCopyRequest) (io.ReadCloser, error) {
	args := []string{
		machineID, h.pool.stateDir(), c.Directory, h.knownSocket(),
		strconv.Itoa(int(c.MaxPause.Seconds())), strconv.FormatInt(c.MaxBytes, 10),
		strings.Join(c.Containers, " "), strings.Join(c.RelativePaths, "\n"),
	}
	args = append(args, tarExcludeOptions(c.ExcludePatterns)...)
	return h.openStream(ctx, ssh.Command{Script: scripts.ArchiveWhilePaused, Args: args, Root: true})
}

// CheckFreeSpace returns an error if the file system of dir has fewer than the given number of bytes free.
func (h *Host) CheckFreeSpace(ctx context.Context, dir string, bytes int64) error {
	return h.refused(h.Run(ctx, ssh.Command{
		Script: scripts.GuardPrelude + `need_room "$1" "$2" 1`, Args: []string{dir, strconv.FormatInt(bytes, 10)}, Root: true,
	}))
}
