package source

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
)

func TestAnIncompleteBaseBackupIsRefused(t *testing.T) {
	whole := []string{"backup_label", "PG_VERSION", "global/pg_control", "pg_wal/000000010000000000000002"}
	for count := range len(whole) + 1 {
		var archive bytes.Buffer
		sent := tar.NewWriter(&archive)
		for _, name := range whole[:count] {
			if err := sent.WriteHeader(&tar.Header{Name: name}); err != nil {
				t.Fatal(err)
			}
		}
		if err := copyToolArchive(database.KindByName(database.PostgreSQL).NativeBackupTool, tar.NewWriter(io.Discard), &archive, "."); (err == nil) != (count == len(whole)) {
			t.Errorf("with %v: %v", whole[:count], err)
		}
	}
}

func TestSkippedLinksAreAddedOnce(t *testing.T) {
	var archive bytes.Buffer
	adder := &symlinkAppender{TarEntryWriter: tar.NewWriter(&archive), dir: "./db",
		pendingLinks: []database.Link{{Path: "./pg_stat_tmp", Target: "/run/stats"}, {Path: "./server.crt", Target: "/etc/crt"}}}
	if err := errors.Join(adder.WriteHeader(&tar.Header{Typeflag: tar.TypeDir, Name: "./db/pg_stat_tmp", Uid: 999}), adder.addLinks()); err != nil {
		t.Fatal(err)
	}
	var entries []string
	for in := tar.NewReader(&archive); ; {
		h, err := in.Next()
		if err != nil {
			break
		}
		entries = append(entries, fmt.Sprintf("%s>%s %d", h.Name, h.Linkname, h.Uid))
	}
	if want := []string{"./db/pg_stat_tmp> 999", "./db/server.crt>/etc/crt 999"}; !slices.Equal(entries, want) {
		t.Errorf("the entries are %q", entries)
	}
}

func TestOnlyTheFailedDatabaseChangesItsMethod(t *testing.T) {
	failed := foundDatabase{Database: state.Database{Kind: database.MySQL, Name: "db", Method: database.ByClone}}
	other, spread := failed, failed
	other.Name, spread.server.Spread = "other", true
	for want, db := range map[string]foundDatabase{state.ByPause: failed, database.ByClone: other, state.ByReading: spread} {
		if db.fallBackIfSameDatabase(failed); db.Method != want {
			t.Errorf("%s is copied by %s, want %s", db.Name, db.Method, want)
		}
	}
}
