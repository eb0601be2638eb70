//go:build lab && torture

package postgresql

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// nobody is the ID of the user and the group that run the servers.
const nobody = 65534

// machine is a directory for the servers of one version, and for their archive.
type machine struct {
	t        *testing.T
	dir, bin string
	version  int
	// initdbFlags are additional flags for the primary's initdb.
	initdbFlags []string
}

// forVersions runs a test with each of some major versions.
func forVersions(t *testing.T, test func(*machine), versions ...int) {
	for _, version := range versions {
		t.Run(strconv.Itoa(version), func(t *testing.T) {
			conda, err := lab.InstallPostgreSQL(t.Context(), strconv.Itoa(version))
			must(t, err)
			dir, err := os.MkdirTemp("", "requeen-postgresql") // a test's own directory is too long for a socket
			must(t, err)
			t.Cleanup(func() { _ = os.RemoveAll(dir) })
			must(t, os.Chown(dir, nobody, nobody))
			m := &machine{t: t, dir: dir, bin: fmt.Sprintf("%s/postgres%d/bin", conda, version), version: version}
			m.shell("mkdir archive")
			test(m)
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (m *machine) command(args ...string) *exec.Cmd {
	c := exec.Command("env", args...) // env searches the PATH below
	c.Dir, c.Env = m.dir, []string{"PATH=" + m.bin + ":/usr/bin:/bin", "PGUSER=postgres", "LC_ALL=C"}
	c.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
	return c
}

func (m *machine) run(args ...string) string {
	m.t.Helper()
	out, err := m.command(args...).CombinedOutput()
	if err != nil {
		m.t.Fatalf("%.200q: %v\n%s\n%s", args[len(args)-1], err, out, m.logs())
	}
	return strings.TrimSpace(string(out))
}

func (m *machine) shell(script string) string {
	m.t.Helper()
	return m.run("sh", "-ec", script)
}

func (m *machine) logs() []byte {
	out, _ := m.command("sh", "-c", "tail -n 15 *.log work/log").Output()
	return out
}

// server is a data directory in a machine, which also holds the server's socket.
type server struct {
	*machine
	name string
}

func (m *machine) server(name string) server {
	s := server{m, name}
	m.t.Cleanup(func() { _ = m.command("pg_ctl", "stop", "-D", s.data(), "-m", "immediate").Run() })
	return s
}

// newPrimary starts a server with a table "rows" and the given settings. It archives like PostgreSQL's manual.
func (m *machine) newPrimary(settings ...string) server {
	s := m.server("primary")
	args := []string{"initdb", "--no-sync", "--no-locale", "--auth=trust", "-U", "postgres", s.data()}
	if m.version > 10 {
		args = append(args, "--wal-segsize=1")
	}
	m.run(append(args, m.initdbFlags...)...)
	s.configure("fsync = off", "shared_buffers = 4MB", "listen_addresses = ''", "archive_mode = on",
		fmt.Sprintf("archive_command = 'test ! -f %[1]s/archive/%%f && cp %%p %[1]s/archive/%%f'", m.dir))
	s.configure(settings...)
	s.start()
	s.query("create table rows as select 1 as n")
	return s
}

func (s server) data() string { return filepath.Join(s.dir, s.name) }

func (s server) configure(settings ...string) {
	s.t.Helper()
	s.run(append([]string{"sh", "-c", `printf '%s\n' "$@" >>"$0/postgresql.conf"`, s.data()}, settings...)...)
}

func (s server) start() {
	s.t.Helper()
	s.shell("mkdir -p " + s.name + ".socket")
	s.run("pg_ctl", "start", "-w", "-D", s.data(), "-l", s.data()+".log", "-o", "-k "+s.data()+".socket")
}

func (s server) stop(mode string) {
	s.t.Helper()
	s.run("pg_ctl", "stop", "-w", "-D", s.data(), "-m", mode)
}

func (s server) query(statement string) string {
	s.t.Helper()
	return s.run("psql", "-XAtq", "-h", s.data()+".socket", "-c", statement)
}

func (s server) expect(statement, want string) {
	s.t.Helper()
	if got := s.query(statement); got != want {
		s.t.Errorf("%s: got %q, want %q\n%s", statement, got, want, s.logs())
	}
}

// await waits until a query returns true.
func (s server) await(condition string) {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); s.query(condition) != "t"; <-time.After(100 * time.Millisecond) {
		if time.Now().After(end) {
			s.t.Fatalf("%s has not become true\n%s", condition, s.logs())
		}
	}
}

// writeSegments adds rows in several WAL segments, with a checkpoint after each.
func (s server) writeSegments(count int) {
	s.t.Helper()
	args := []string{"psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-h", s.data() + ".socket"}
	for range count {
		args = append(args, "-c", "insert into rows values (0)", "-c", "select pg_switch_wal()", "-c", "checkpoint")
	}
	s.run(args...)
}

// awaitArchive expects the archiver to store all finished files without a failure.
func (s server) awaitArchive() {
	s.t.Helper()
	s.await("select failed_count > 0 or not exists (select from pg_ls_dir('pg_wal/archive_status') f where f like '%.ready') " +
		"from pg_stat_archiver")
	s.expect("select last_failed_wal from pg_stat_archiver", "")
}
