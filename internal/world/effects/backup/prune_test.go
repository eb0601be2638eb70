package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/drill"
	"github.com/requeen/requeen/internal/world/effects/effectstest"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/privatedir"
)

func TestRemoveWhileAnotherStays(t *testing.T) {
	declared, dir, ids := effectstest.NewRepositoryWithBackups(t, 4)
	room := newEffects(declared)
	q := func(id string) ports.Removal {
		return ports.Removal{Repository: "local", ID: id, Backup: "state", SwarmID: "swarm1", Keeps: ids[3]}
	}
	for i, want := range []bool{true, false} {
		if removed, err := room.Remove(t.Context(), q(ids[0])); removed != want || err != nil {
			t.Errorf("call %d: %v, %v", i+1, removed, err)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, ids[0])); !os.IsNotExist(err) {
		t.Errorf("something is left: %v", err)
	}
	// What a cut removal left has no manifest, and goes too.
	if err := os.Remove(filepath.Join(dir, ids[1], "manifest.json")); err != nil {
		t.Fatal(err)
	}
	if removed, err := room.Remove(t.Context(), q(ids[1])); removed || err != nil {
		t.Error(removed, err)
	}
	if _, err := os.Stat(filepath.Join(dir, ids[1])); !os.IsNotExist(err) {
		t.Errorf("something is left of what was cut: %v", err)
	}
	for what, change := range map[string]func(*ports.Removal){
		"another swarm's":                      func(q *ports.Removal) { q.SwarmID = "another" },
		"another block's":                      func(q *ports.Removal) { q.Backup = "weekly" },
		"without the one that has its data":    func(q *ports.Removal) { q.Holders = []string{"20260301T040000Z-ffffff"} },
		"which stays":                          func(q *ports.Removal) { q.ID = q.Keeps },
		"of a repository that is not declared": func(q *ports.Removal) { q.Repository = "nas" },
	} {
		r := q(ids[2])
		change(&r)
		if removed, err := room.Remove(t.Context(), r); removed || err == nil {
			t.Errorf("one is removed %s: %v, %v", what, removed, err)
		}
	}
	for what, empty := range map[string]func() error{
		"an object is gone":    func() error { return os.Remove(filepath.Join(dir, ids[3], "swarm.tar.zst")) },
		"the manifest is gone": func() error { return os.Remove(filepath.Join(dir, ids[3], "manifest.json")) },
		"all of it is gone":    func() error { return os.RemoveAll(filepath.Join(dir, ids[3])) },
	} {
		if err := empty(); err != nil && !os.IsNotExist(err) {
			t.Fatal(err)
		}
		var gone *ports.NotKeptError
		if removed, err := room.Remove(t.Context(), q(ids[2])); removed || !errors.As(err, &gone) || gone.ID != ids[3] {
			t.Errorf("%s: %v, %v", what, removed, err)
		}
	}
	if _, found, err := room.Contents.Find(t.Context(), "local", ids[2]); !found || err != nil {
		t.Errorf("the one that was to be removed: %v, %v", found, err)
	}
}

func TestSweepTakesWhatIsOld(t *testing.T) {
	declared, dir, ids := effectstest.NewRepositoryWithBackups(t, 2)
	room := newEffects(declared)
	left := filepath.Join(dir, "20260301T000002Z-000002")
	if err := os.MkdirAll(left, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(left, "swarm.tar.zst"), []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		later time.Duration
		gone  bool
	}{{0, false}, {2 * time.Hour, true}} {
		room.Reach.Now = func() time.Time { return time.Now().Add(c.later) }
		if err := room.Sweep(t.Context(), "local"); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(left); os.IsNotExist(err) != c.gone {
			t.Errorf("%s later: %v", c.later, err)
		}
	}
	for _, id := range ids {
		if _, found, err := room.Contents.Find(t.Context(), "local", id); !found || err != nil {
			t.Errorf("%s: %v, %v", id, found, err)
		}
	}
}

// What can't be removed takes room, and keeps no backup from being stored: here a file lies
// where requeen has a directory.
func TestLeftoversThatStayKeepNoBackupAway(t *testing.T) {
	declared, _, ids := effectstest.NewRepositoryWithBackups(t, 1)
	room := newEffects(declared)
	room.Reach.ConfiguredUnlockKey = func() (string, bool) { return "", false }
	room.Reach.Now = func() time.Time { return time.Now().Add(2 * time.Hour) }
	root := t.TempDir()
	room.Reach.Repositories["nas"] = repository.Options{Name: "nas", URL: "file://" + root, Cluster: "prod", Plaintext: true}
	left := filepath.Join(root, "prod", "20260301T000002Z-000002")
	if err := os.Mkdir(filepath.Dir(left), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(left, []byte("half"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := room.Sweep(t.Context(), "nas"); err == nil {
		t.Fatal("it was removed, and tells nothing")
	}
	q := ports.CopyRequest{Repository: "nas", From: "local", ID: ids[0], Backup: "state", SwarmID: "swarm1"}
	if b, err := room.Copy(t.Context(), q, func(ports.StoreProgress) {}); err != nil || b.ID != ids[0] {
		t.Errorf("the backup is not stored beside it: %q, %v", b.ID, err)
	}
}

func newEffects(o reach.Options) *Effects {
	r := reach.New(o)
	keys := &keyring.Ring{Reach: r}
	return &Effects{Reach: r, Keys: keys, Contents: &contents.Reader{Reach: r, Keys: keys}, Drills: &drill.Effects{Reach: r}}
}

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	os.Exit(m.Run())
}
