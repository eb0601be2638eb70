package host

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/host/scripts"
)

func TestServersAreLocatedOnTheHost(t *testing.T) {
	const hosts = "mount 1 0 8:1 / / rw - ext4 /dev/sda1 rw\nmount 2 1 8:17 /docker /var/lib/docker rw - ext4 /dev/sdb1 rw\n"
	const server = "process postgres 999:999 /var/lib/postgresql/18/docker\ncontainer abc\nentry -f PG_VERSION\nmount 9 0 0:50 / / rw - overlay overlay rw\n" +
		"mount 10 9 8:17 /docker/volumes/pg/_data /var/lib/postgresql rw - ext4 /dev/sdb1 rw\n"
	found, err := parseDatabases(hosts + server + "end\n")
	if err != nil || len(found.Servers) != 1 || found.Servers[0].Spread {
		t.Fatalf("%+v, %v", found, err)
	}
	for dir, want := range map[string]string{"/var/lib/docker/volumes/pg/_data": "./18/docker", "/var/lib/docker/volumes/pg/_data/18/docker": ".",
		"/var/lib/docker/volumes/p": "", "/docker/volumes/pg/_data": ""} {
		if have := found.Servers[0].In(dir); have != want {
			t.Errorf("in %s it lies at %q, want %q", dir, have, want)
		}
	}
	for file, isData := range map[string]bool{"pg_wal/000000010000000000000001": true, "base/5/1259": true, "backups/base/1": false, "pg_hba.conf": false, "pg_log/a": false} {
		if found, _ = parseDatabases(hosts + server + "mounted ./" + file + "\nend\n"); found.Servers[0].Spread != isData {
			t.Errorf("another mount with %s holds data: %v", file, !isData)
		}
	}
	if found, _ = parseDatabases(hosts + strings.Replace(server, "abc", "", 1) + "end\n"); len(found.Servers) > 0 {
		t.Error("a server outside of containers is listed")
	}
	if _, err = parseDatabases(hosts); err == nil {
		t.Error("half an answer counts as no database")
	}
}

func TestTheVersionOfAServerIsRead(t *testing.T) {
	for text, want := range map[string]int{"17": 17, "9.6": 9, "": 0} {
		found, err := parseDatabases("process postgres 999:999 /data\ncontainer abc\nentry -f PG_VERSION\nversion " + text + "\nend\n")
		if err != nil || len(found.Servers) != 1 || found.Servers[0].MajorVersion != want {
			t.Errorf("%q: found %+v, %v", text, found.Servers, err)
		}
	}
}

func TestAddressesOfAServer(t *testing.T) {
	const rest = " 0A 00000000:00000000 00:00000000 00000000   999        0 "
	found, err := parseDatabases("process redis-server 999:999 /data\ncontainer abc\n" +
		"open socket:[1]\nopen socket:[2]\nopen socket:[3]\nopen socket:[4]\nopen socket:[5]\n" +
		"listener    0: 00000000:3FFB 00000000:0000" + rest + "1 1\n" +
		"listener    1: 0500000A:18EB 00000000:0000" + rest + "2 1\n" +
		"listener    2: 0100007F:0050 00000000:0000" + rest + "77 1\n" + // another process's
		"listener    0: 00000000000000000000000000000000:18EB 00000000000000000000000000000000:0000" + rest + "3 1\n" +
		"listener 0000000000000000: 00000002 00000000 00010000 0001 01     4 /run/redis.sock\n" +
		"listener 0000000000000000: 00000002 00000000 00010000 0001 01     5 near.sock\nend\n")
	want := []string{"/run/redis.sock", "/data/near.sock", "10.0.0.5:6379", "::1:6379", "127.0.0.1:16379"}
	if err != nil || !slices.Equal(found.Servers[0].Addresses, want) {
		t.Errorf("%+v, %v", found, err)
	}
}

func TestIsExcluded(t *testing.T) {
	patterns := []string{"*.tmp", "cache", "/app/old.db"}
	for _, p := range []string{"./a.tmp", "./x/cache/main.db", "./app/old.db", "./app/main.db", "./x/app/old.db", "."} {
		if want := slices.Contains([]string{"./a.tmp", "./x/cache/main.db", "./app/old.db"}, p); IsExcluded(p, patterns) != want {
			t.Errorf("%s is excluded: %v", p, !want)
		}
	}
}

// TestServersAreRecognised runs the script on processes that have only a server's name and files.
func TestServersAreRecognised(t *testing.T) {
	top, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	// The script makes the files, in the process's working directory. What it opens stays open.
	cases := map[string]struct{ process, script, want string }{
		"postgres":   {"postgres", ": >PG_VERSION; mkdir pg_wal pg_tblspc", "postgresql"},
		"tablespace": {"postmaster", ": >PG_VERSION; mkdir pg_tblspc; ln -s /gone pg_tblspc/1", "postgresql spread"},
		"linked log": {"postgres", ": >PG_VERSION; ln -s . pg_wal", "postgresql spread"},
		"wrapped":    {".postgres-wrapped", ": >PG_VERSION", "postgresql"},
		"keydb":      {"keydb-server", ":", "redis titled"},
		"exporter":   {"postgres", ":", ""},
		"mysql":      {"mysqld", "mkdir mysql '#innodb_redo'; : >ibdata1", "mysql"},
		"mariadb":    {"mysqld", "mkdir mysql; touch ibdata1 ib_logfile0 aria_log_control", "mariadb"},
		"no log":     {"mariadbd", "mkdir mysql; touch ibdata1 aria_log_control", "mariadb spread"},
		"mongodb":    {"mongod", ": >WiredTiger; exec 3>WiredTiger.lock; cd /", "mongodb"},
		"redis":      {"redis-server", ":", "redis titled"},
		"sentinel":   {"redis-server", ": '[sentinel]'", ""},
		"valkey":     {"valkey-server", "exec 3>1.aof", "valkey log titled"},
	}
	for name, c := range cases {
		dir := filepath.Join(top, name)
		if err := errors.Join(os.Mkdir(dir, 0o700), os.Symlink("/bin/sh", filepath.Join(dir, c.process))); err != nil {
			t.Fatal(err)
		}
		server := exec.CommandContext(t.Context(), filepath.Join(dir, c.process), "-ec", c.script+"; echo; read -r _")
		server.Dir = dir
		_, noInput := server.StdinPipe()
		ready, noOutput := server.StdoutPipe()
		if err := errors.Join(noInput, noOutput, server.Start()); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = server.Wait() })
		if _, err := ready.Read(make([]byte, 1)); err != nil {
			t.Fatal(name, err)
		}
	}
	for name, text := range map[string]string{"a b.DB": "SQLite format 3\x00", "app": "SQLite format 3\x00", "app-wal": "", "other.db": "text", "unnamed": "SQLite format 3\x00"} {
		if err := os.WriteFile(filepath.Join(top, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	out, err := exec.Command("sh", append([]string{"-c", scripts.FindDatabases, "sh"}, databasesScriptArgs(top)...)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	found, err := parseDatabases(strings.ReplaceAll(string(out), "\ncontainer ", "\ncontainer any"))
	if slices.Sort(found.SQLiteFiles); err != nil || !slices.Contains(found.DataDirMarkerFiles, "./postgres/PG_VERSION") || found.SearchedAt.Unix() <= 0 || !slices.Equal(found.SQLiteFiles, []string{"./a b.DB", "./app"}) {
		t.Errorf("%+v, %v", found, err)
	}
	have := map[string]string{}
	for _, s := range found.Servers {
		have[s.Directory] = s.Kind + map[bool]string{true: " spread"}[s.Spread] + map[bool]string{true: " log"}[s.AppendOnly] + map[bool]string{true: " titled"}[s.Title != ""]
	}
	for name, c := range cases {
		if kind := have[filepath.Join(top, name)]; kind != c.want {
			t.Errorf("%s is %q, want %q", name, kind, c.want)
		}
	}
}
