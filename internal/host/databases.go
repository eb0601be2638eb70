package host

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/host/scripts"
	"github.com/requeen/requeen/internal/host/ssh"
	"github.com/requeen/requeen/internal/state"
)

// Databases are the databases of a host, and those in one of its directories.
type Databases struct {
	Servers []state.LocalDatabase // that run in containers
	// Directory is the one that was asked for, without links.
	Directory string
	SQLite    []string // files in it, such as ./app/main.db
	// HasServerFiles reports that it holds the files of a server, whether or not that runs.
	HasServerFiles bool
}

// Databases finds the servers by their processes and their files. directory may be "".
func (h *Host) Databases(ctx context.Context, directory string) (Databases, error) {
	var out strings.Builder
	if err := h.Run(ctx, ssh.Command{Script: scripts.Databases, Args: []string{directory}, Stdout: &out, Root: true}); err != nil {
		return Databases{}, h.refused(err)
	}
	return parseDatabases(out.String())
}

// Servers returns the servers for a plan to show, none where the host does not answer. A backup asks again.
func (h *Host) Servers(ctx context.Context) []state.LocalDatabase {
	found, _ := h.Databases(ctx, "")
	return found.Servers
}

func parseDatabases(text string) (found Databases, err error) {
	if !strings.HasSuffix(text, "end\n") {
		return found, errors.New("the host's list of databases is incomplete")
	}
	var servers []state.LocalDatabase
	tables := [][]mountEntry{nil} // the host's own, then each server's
	for line := range strings.Lines(text) {
		word, rest, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		switch last := len(servers) - 1; {
		case word == "mount":
			tables[last+1] = append(tables[last+1], parseMount(rest))
		case word == "server":
			fields := append(strings.SplitN(rest, " ", 4), "", "", "")
			servers = append(servers, state.LocalDatabase{Kind: fields[0], User: fields[1], Spread: fields[2] == "yes", Directory: fields[3]})
			tables = append(tables, nil)
		case word == "container" && last >= 0:
			servers[last].Container = rest
		case word == "program" && last >= 0:
			servers[last].Program = rest
		case word == "title" && last >= 0:
			servers[last].Title = rest
		case word == "appendonly" && last >= 0:
			servers[last].AppendOnly = true
		case word == "top":
			found.Directory = rest
		case word == "files":
			found.HasServerFiles = true
		case word == "sqlite" && !slices.Contains(found.SQLite, rest):
			found.SQLite = append(found.SQLite, rest)
		}
	}
	for i, s := range servers {
		if s.Container != "" {
			found.Servers = append(found.Servers, located(s, tables[i+1], tables[0]))
		}
	}
	return found, nil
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
	// A single file of settings may be mounted into it.
	isPart := func(m mountEntry) bool {
		return m.point != s.Directory && state.Within(m.point, s.Directory) && path.Ext(m.point) == ""
	}
	isKeyValueStore := s.Kind == state.Redis || s.Kind == state.Valkey
	s.Spread = s.Spread || !isKeyValueStore && slices.ContainsFunc(own, isPart)
	return s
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
