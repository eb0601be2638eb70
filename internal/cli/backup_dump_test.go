package cli

import (
	"archive/tar"
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

const sqliteHeader = "SQLite format 3\x00"

// withDatabases is withData with a backup of databases, which is not the newest.
func withDatabases(t *testing.T) {
	t.Helper()
	check := func(err error) {
		if t.Helper(); err != nil {
			t.Fatal(err)
		}
	}
	withData(t)
	dir, err := os.Getwd()
	check(err)
	repo, err := repository.Open(t.Context(), repository.Options{Name: "nas", URL: "file://" + filepath.Join(dir, "repository"), Cluster: "prod", Recipients: []string{recipientOf(t, dir)}})
	check(err)
	defer repo.Close()
	taken := time.Now().Add(-4 * time.Hour).UTC()
	b := state.Backup{ID: taken.Format("20060102T150405Z") + "-bbbbbb", FormatVersion: 1, Kind: state.KindRegular, Cluster: "prod", Backup: "state", SwarmID: swarmIn(t, repo), TakenAt: taken, Verified: "raft"}
	into, err := repo.Create(t.Context(), b.ID)
	check(err)
	add := func(volume, kind, service string, files ...string) {
		var archive bytes.Buffer
		w := tar.NewWriter(&archive)
		for _, file := range files {
			name, text, _ := strings.Cut(file, "=")
			check(w.WriteHeader(&tar.Header{Name: "./" + name, Size: int64(len(text)), Mode: 0o644}))
			_, err := w.Write([]byte(text))
			check(err)
		}
		check(w.Close())
		o, err := into.Put(t.Context(), state.DataArchive(state.DataVolume, volume), &archive, nil)
		check(err)
		b.Stored = append(b.Stored, o)
		b.Data = append(b.Data, state.BackupData{Kind: state.DataVolume, Name: volume, Node: "m1", Object: o.Name,
			Databases: []state.Database{{Kind: kind, Name: service, Method: state.DefaultCopyMethod(kind), Image: "sha256:1", Directory: "."}}})
	}
	add("cache", database.Redis, "shop_cache", "dump.rdb=keys", "temp-7.rdb=half")
	add("queue", database.Valkey, "shop_queue", "dump.rdb=old", "appendonly.aof=new")
	add("notes", state.SQLite, "wiki", "a/main.db="+sqliteHeader, "a/main.db-wal=", "Thumbs.db=picture")
	add("index", state.SQLite, "wiki", "my index="+sqliteHeader, "my index-wal=\x37\x7f\x06\x82")
	add("pgdata", state.PostgreSQL, "shop_db", "PG_VERSION=17")
	add("olddata", state.PostgreSQL, "old_db", "PG_VERSION=17")
	stopped := &b.Data[len(b.Data)-1]
	stopped.Found, stopped.Databases, b.StoppedServers = true, nil, []string{"old_db"}
	stopped.Instances = []state.Instance{{Kind: state.PostgreSQL, Directory: ".", Mark: "1"}}
	check(into.Commit(t.Context(), b))
}

func TestBackupDump(t *testing.T) {
	withDatabases(t)
	for args, want := range map[string]struct{ out, err string }{
		"shop_cache":          {out: "keys"},
		"database.shop_cache": {out: "keys"},
		"volume.cache":        {out: "keys"},
		"notes":               {out: sqliteHeader},
		"":                    {err: "They are shop_cache, shop_queue, volume.notes, volume.index and shop_db."},
		"wiki":                {err: "They are volume.notes and volume.index."},
		"blog":                {err: `holds no database "blog" It holds shop_cache,`},
		"shop_queue":          {err: "volume.queue dump.rdb appendonly.aof -out DIR"},
		"index":               {err: "volume.index 'my index' 'my index-wal' -out DIR"},
		"cache -database=0":   {err: "do not apply to Redis of shop_cache"},
		"old_db":              {err: "The database server was stopped when backup"},
		"volume.olddata":      {err: "The files in volume.olddata can be restored"},
		"-table=shop.orders":  {err: "use: -database shop -table orders"},
		"shop_db":             {err: "m1 does not have its image, or can't be reached"},
	} {
		status, _, errOut := typed(strings.Fields("backup dump latest -out=dump.out " + args)...)
		got, _ := os.ReadFile("dump.out")
		if (status == 0) != (want.err == "") || string(got) != want.out || !strings.Contains(strings.Join(strings.Fields(errOut), " "), want.err) {
			t.Errorf("%q: status %d, %q\n%s", args, status, got, errOut)
		}
		if info, err := os.Stat("dump.out"); err == nil && status == 0 {
			if err := os.Remove("dump.out"); err != nil || info.Mode() != 0o600 {
				t.Errorf("%q: mode %v, %v", args, info.Mode(), err)
			}
		}
		if left, _ := filepath.Glob("dump.out*"); len(left) > 0 {
			t.Fatalf("%q has left %q", args, left)
		}
	}
	if status, out, errOut := typed("backup", "dump", "latest", "cache", "-out", "-"); status != 0 || out != "keys" {
		t.Errorf("status %d, %q\n%s", status, out, errOut)
	}
}
