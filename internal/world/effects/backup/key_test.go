package backup

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/world/effects/effectstest"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestACopyOfAnotherKeyIsTakenAnew: the key was rotated between the copy and its storing, which
// a repository that was away may have put off for days. No later try would find the key either.
func TestACopyOfAnotherKeyIsTakenAnew(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "swarm")
	raftdirtest.Build(t, dir, raftdirtest.Options{UnlockKey: raftdirtest.UnlockKey})
	nodeKey, err := os.ReadFile(filepath.Join(dir, "certificates", "swarm-node.key"))
	if err != nil {
		t.Fatal(err)
	}
	req := ports.StoreRequest{Run: ports.Run{ID: "20260301T030000Z-000001", Node: "m2", SwarmID: raftdirtest.ClusterID, Autolocked: true}}
	var useless *ports.UnreadableError
	if _, err := newEffects(effectstest.OptionsWithUnlockKey(raftdirtest.OtherUnlockKey)).keyFor(t.Context(), req, nodeKey); !errors.As(err, &useless) {
		t.Errorf("the copy is kept: %v", err)
	}
	silent := newEffects(effectstest.OptionsWithUnlockKey(raftdirtest.OtherUnlockKey))
	if silent.Reach.Pool, err = host.NewPool(nil, host.Options{}); err != nil {
		t.Fatal(err)
	}
	defer silent.Reach.Pool.Close()
	silent.Reach.Nodes = map[string]reach.Node{"m1": {Manager: true}} // to which nothing leads
	if _, err := silent.keyFor(t.Context(), req, nodeKey); err == nil || errors.As(err, &useless) {
		t.Errorf("no manager tells its key, and the copy is given up: %v", err)
	}
}
