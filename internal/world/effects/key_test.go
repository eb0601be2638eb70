package effects

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

// TestKeyIsProvedBeforeEveryStop: data may have been read for hours since the key was last
// proved. One that was rotated meanwhile is fetched anew; where none opens the manager's
// node key as it lies there now, it is not stopped.
func TestKeyIsProvedBeforeEveryStop(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "swarm")
	raftdirtest.Build(t, dir, raftdirtest.Options{UnlockKey: raftdirtest.UnlockKey})
	nodeKey, err := os.ReadFile(filepath.Join(dir, "certificates", "swarm-node.key"))
	if err != nil {
		t.Fatal(err)
	}
	run := ports.Run{Node: "m2", SwarmID: raftdirtest.ClusterID, Autolocked: true}
	for text, opens := range map[string]bool{raftdirtest.UnlockKey: true, raftdirtest.OtherUnlockKey: false, "": false} {
		w := configured(text)
		w.keys[run.SwarmID] = []byte(raftdirtest.OtherUnlockKey) // from before the data were read
		key, err := w.keyThatUnlocks(t.Context(), run, nodeKey)
		if opens != (err == nil) || opens && string(key) != raftdirtest.UnlockKey {
			t.Errorf("with %q configured: %q, %v", text, key, err)
		}
		if d := (diag.Diagnostic{}); !opens && (!errors.As(err, &d) || d.Code != diag.NoUnlockKey) {
			t.Errorf("it does not say that the key is missing: %v", err)
		}
	}
}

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
	if _, err := configured(raftdirtest.OtherUnlockKey).keyFor(t.Context(), req, nodeKey); !errors.As(err, &useless) {
		t.Errorf("the copy is kept: %v", err)
	}
	silent := configured(raftdirtest.OtherUnlockKey)
	if silent.o.Pool, err = host.NewPool(nil, host.Options{}); err != nil {
		t.Fatal(err)
	}
	defer silent.o.Pool.Close()
	silent.o.Nodes = map[string]Node{"m1": {Manager: true}} // to which nothing leads
	if _, err := silent.keyFor(t.Context(), req, nodeKey); err == nil || errors.As(err, &useless) {
		t.Errorf("no manager tells its key, and the copy is given up: %v", err)
	}
}

// TestTheKeyOfTheSwarmThatIsMeant: somebody typed docker swarm init --autolock on m1, or its address leads to
// another cluster. Its key opens no manager of this swarm, and the next manager tells the right one.
func TestTheKeyOfTheSwarmThatIsMeant(t *testing.T) {
	type answer struct{ swarm, key string }
	for _, c := range []struct {
		meant    string
		m2       answer // without a swarm it does not answer
		want     string
		refusals int
	}{
		{"ours", answer{"ours", "right"}, "right wrong", 0},
		{"ours", answer{"ours", ""}, "wrong", 0}, // which is not auto-locked
		{"ours", answer{}, "wrong", 1},
		{"", answer{"ours", "right"}, "wrong", 0},
	} {
		answers := map[string]answer{"m1": {"begun", "wrong"}, "m2": c.m2}
		keys, refusals := keysOf([]string{"m1", "m2"}, c.meant, func(name string) (string, []byte, error) {
			a := answers[name]
			if a.swarm == "" {
				return "", nil, errors.New("no answer")
			}
			return a.swarm, []byte(a.key), nil
		})
		if have := string(bytes.Join(keys, []byte(" "))); have != c.want || len(refusals) != c.refusals {
			t.Errorf("%+v: %q, %v", c, have, refusals)
		}
	}
}
