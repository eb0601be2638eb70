package backup

import (
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

func TestABackupExpectsOnlyTheFilesThatItHolds(t *testing.T) {
	now := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	sources := []document.DataSource{{Kind: state.DataDirectory, Name: "srv", Path: "/srv"}, {Kind: state.DataDirectory, Name: "disk", Path: "/srv/disk"},
		{Kind: state.DataDirectory, Name: "media", Path: "/media", Exclude: []string{"*.mkv"}}}
	for name, c := range map[string]struct {
		source, path string
		entries      int64
		unchangedFor time.Duration
		want         []state.MountedPlace
	}{
		"a whole source":                     {"srv", "/srv", 9, 0, []state.MountedPlace{{Path: ".", Owner: 33, HasFiles: true}}},
		"a folder":                           {"srv", "/srv/shop", 9, time.Hour, []state.MountedPlace{{Path: "./shop", Owner: 33, HasFiles: true}}},
		"a busy spool":                       {"srv", "/srv/spool", 9, time.Second, []state.MountedPlace{{Path: "./spool", Owner: 33}}},
		"a spool that was read empty":        {"srv", "/srv", 1, time.Second, []state.MountedPlace{{Path: ".", Owner: 33}}},
		"old files that the reading missed":  {"srv", "/srv", 1, time.Hour, []state.MountedPlace{{Path: ".", Owner: 33, HasFiles: true}}},
		"a folder of an inner source":        {"srv", "/srv/disk/shop", 9, time.Hour, nil},
		"files that may all be the excluded": {"media", "/media", 9, time.Hour, []state.MountedPlace{{Path: ".", Owner: 33}}},
	} {
		mount := state.LiveMount{Path: c.path, Seen: &state.MountedPlace{Owner: 33, HasFiles: true}, ChangedAt: now.Add(-c.unchangedFor)}
		read := state.BackupData{Kind: state.DataDirectory, Name: c.source, Files: c.entries, TakenAt: now}
		if have := mountedPlaces(read, sources, []state.LiveMount{mount, mount}); !slices.Equal(have, c.want) {
			t.Errorf("%s: the notes are %v, want %v", name, have, c.want)
		}
	}
}

func TestWritesToAReplacedPathAreMissedUnlessTheyAreLogs(t *testing.T) {
	sources := []document.DataSource{{Kind: state.DataDirectory, Name: "srv", Path: "/srv"}}
	for path, want := range map[string]int{"/srv": 1, "/srv/uploads": 1, "/srv/access.log": 0, "/opt": 0} {
		mount := state.LiveMount{Container: "web", Path: path, IsOutdated: true, IsWritable: true, Seen: &state.MountedPlace{HasFiles: true}}
		if have := missedWrites(state.BackupData{Kind: state.DataDirectory, Name: "srv"}, sources, []state.LiveMount{mount}); len(have) != want {
			t.Errorf("of %s these writes are missed: %v", path, have)
		}
	}
}
