package keyring

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/effectstest"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/raftdir"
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
		ring := newRing(effectstest.OptionsWithUnlockKey(text))
		ring.keys.Set(run.SwarmID, []byte(raftdirtest.OtherUnlockKey)) // from before the data were read
		key, err := ring.keyThatUnlocks(t.Context(), run, nodeKey)
		if opens != (err == nil) || opens && string(key) != raftdirtest.UnlockKey {
			t.Errorf("with %q configured: %q, %v", text, key, err)
		}
		if d := (diag.Diagnostic{}); !opens && (!errors.As(err, &d) || d.Code != diag.NoUnlockKey) {
			t.Errorf("it does not say that the key is missing: %v", err)
		}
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

// TestAnotherUnlockKeyIsToldByItsFingerprint: which key opens a backup is known
// before a byte of it is fetched.
func TestAnotherUnlockKeyIsToldByItsFingerprint(t *testing.T) {
	b := state.Backup{Autolocked: true, KeySHA256: raftdir.Fingerprint([]byte(raftdirtest.UnlockKey))}
	for key, fits := range map[string]bool{raftdirtest.UnlockKey: true, raftdirtest.UnlockKey + "\n": true, raftdirtest.OtherUnlockKey: false, "": false} {
		err := newRing(effectstest.OptionsWithUnlockKey(key)).keyOfBackup(b)
		if fits != (err == nil) {
			t.Errorf("a key of %d characters: %v", len(key), err)
		}
		var d diag.Diagnostic
		if err != nil && (!errors.As(err, &d) || d.Code != diag.NoUnlockKey || !strings.Contains(d.Detail, b.KeySHA256) || strings.Contains(err.Error(), "SWMKEY")) {
			t.Errorf("it says %v", err)
		}
	}
	if err := newRing(effectstest.OptionsWithUnlockKey("")).keyOfBackup(state.Backup{}); err != nil {
		t.Errorf("a backup that is not locked: %v", err)
	}
}

// TestTheKeyOfTheReplacedSwarmOpensItsManagers: after a restore to before a rotation
// the configured key is the backup's, and what is on the disks was sealed with the
// later one.
func TestTheKeyOfTheReplacedSwarmOpensItsManagers(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "swarm")
	raftdirtest.Build(t, dir, raftdirtest.Options{UnlockKey: raftdirtest.UnlockKey})
	sealed, err := os.ReadFile(filepath.Join(dir, "certificates", "swarm-node.key"))
	if err != nil {
		t.Fatal(err)
	}
	ring, op := newRing(effectstest.OptionsWithUnlockKey(raftdirtest.OtherUnlockKey)), ports.Operation{Node: "m2", SwarmID: raftdirtest.ClusterID}
	var d diag.Diagnostic
	if _, err := ring.KeyThatOpens(sealed, op); !errors.As(err, &d) || d.Code != diag.NoUnlockKey {
		t.Errorf("with the backup's key alone: %v", err)
	}
	ring.replaced.Set(op.SwarmID, [][]byte{[]byte(raftdirtest.UnlockKey)})
	if key, err := ring.KeyThatOpens(sealed, op); err != nil || string(key) != raftdirtest.UnlockKey {
		t.Errorf("with the swarm's key: %v", err)
	}
}

func newRing(o reach.Options) *Ring {
	return &Ring{Reach: reach.New(o)}
}
