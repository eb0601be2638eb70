package recovery

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/internal/world/effects/keyring"
	"github.com/requeen/requeen/internal/world/effects/locks"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/effects/swarmcopy"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestASafetyCopyIsCalledVerifiedOnlyIfItIs: what a killed manager leaves may end in
// a record that was never wholly written. It is kept, and not called verified.
func TestASafetyCopyIsCalledVerifiedOnlyIfItIs(t *testing.T) {
	room := newEffects(reach.Options{Now: time.Now})
	dir := filepath.Join(t.TempDir(), "swarm")
	raftdirtest.Build(t, dir, raftdirtest.Options{Secrets: 3})
	whole, verified, err := room.readSurvivor(t.Context(), dir, nil)
	if err != nil || !verified {
		t.Fatalf("a directory that is whole: verified %v, %v", verified, err)
	}
	logs, _ := filepath.Glob(filepath.Join(dir, "raft", "wal-v3-encrypted", "*.wal"))
	if len(logs) != 1 {
		t.Fatalf("%d log files", len(logs))
	}
	data, err := os.ReadFile(logs[0])
	if err != nil {
		t.Fatal(err)
	}
	end := len(data)
	for end > 0 && data[end-1] == 0 {
		end--
	}
	if err := os.Truncate(logs[0], int64(end-9)); err != nil {
		t.Fatal(err)
	}
	torn, verified, err := room.readSurvivor(t.Context(), dir, nil)
	if err != nil || verified || !torn.Torn || torn.Index > whole.Index || torn.Index == 0 {
		t.Errorf("a torn one: verified %v, torn %v at index %d of %d, %v", verified, torn.Torn, torn.Index, whole.Index, err)
	}
}

// TestASurvivorIsReadOnce: the directory that replaces a survivor's is made of what was read for the safety
// copy, and nothing of that is left in memory afterwards.
func TestASurvivorIsReadOnce(t *testing.T) {
	pool, err := host.NewPool(nil, host.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	room := newEffects(reach.Options{Now: time.Now, Pool: pool})
	private, err := privatedir.New(t.Context(), "safety")
	if err != nil {
		t.Fatal(err)
	}
	copied := swarmcopy.SwarmDirectoryCopy{TarPath: filepath.Join(private.Dir(), "swarm.tar"), ExtractedDir: filepath.Join(private.Dir(), "extracted")}
	raftdirtest.Build(t, filepath.Join(copied.ExtractedDir, "swarm"), raftdirtest.Options{Secrets: 3})
	if err := os.WriteFile(copied.TarPath, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	op := ports.Operation{ID: "20261222T050000Z-aaaaaa", Node: "m1", Address: "10.0.0.11:2377"}
	if !room.keepSurvivor(op, private, copied) {
		t.Fatal("the copy is not kept")
	}
	var stages []string
	prepare := func() error {
		stages = nil
		_, err := room.Prepare(t.Context(), op, func(p ports.StoreProgress) { stages = append(stages, p.Stage) })
		return err
	}
	// No host is there, neither to read from nor to lay the new directory on.
	if err := prepare(); err == nil || !slices.Equal(stages, []string{"prove", ports.StageStore}) {
		t.Errorf("with the copy at hand it went through %q: %v", stages, err)
	}
	if _, err := os.Stat(private.Dir()); !os.IsNotExist(err) {
		t.Errorf("what was read is still in memory: %v", err)
	}
	if err := prepare(); err == nil || len(stages) > 0 {
		t.Errorf("without a copy it went through %q: %v", stages, err)
	}
}

func newEffects(o reach.Options) *Effects {
	r := reach.New(o)
	keys := &keyring.Ring{Reach: r}
	return &Effects{Reach: r, Keys: keys, Contents: &contents.Reader{Reach: r, Keys: keys}, Locks: &locks.Locker{Reach: r}}
}

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	os.Exit(m.Run())
}
