package host

import (
	"slices"
	"strings"
	"testing"
)

func TestServersAreLocatedOnTheHost(t *testing.T) {
	const hosts = "mount 1 0 8:1 / / rw - ext4 /dev/sda1 rw\nmount 2 1 8:17 /docker /var/lib/docker rw - ext4 /dev/sdb1 rw\n"
	const server = "server postgresql 999:999 no /var/lib/postgresql/18/docker\ncontainer abc\nmount 9 0 0:50 / / rw - overlay overlay rw\n" +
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
	const log = "mount 11 10 8:17 /docker/volumes/wal/_data /var/lib/postgresql/18/docker/pg_wal rw - ext4 /dev/sdb1 rw\n"
	if found, _ = parseDatabases(hosts + server + log + "end\n"); !found.Servers[0].Spread {
		t.Error("a log on another volume would be missing from the copy")
	}
	if found, _ = parseDatabases(hosts + strings.Replace(server, "abc", "", 1) + "end\n"); len(found.Servers) > 0 {
		t.Error("a server outside of containers is listed")
	}
	if _, err = parseDatabases(hosts); err == nil {
		t.Error("half an answer counts as no database")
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
