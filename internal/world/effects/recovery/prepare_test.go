package recovery

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/world/effects/effectstest"
	"github.com/requeen/requeen/internal/world/raftdir"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

func TestPreparedTextCountsTheOthers(t *testing.T) {
	for n, want := range map[int]string{0: "; 0 others are on", 1: "; 1 other is on", 2: "; 2 others are on"} {
		op := ports.Operation{Node: "m1", Address: "10.0.0.11:2377"}
		done := raftdir.Prepared{OldAddress: op.Address, Removed: make([]string, n)}
		if have := preparedText(op, done); !strings.Contains(have, want+" the list of removed members") {
			t.Errorf("%d: %s", n, have)
		}
	}
}

// TestABackupThatLacksAPartIsOfNoUse: a restore names the part and says to use
// another backup; of a survivor, which may be all that there is, it does not.
func TestABackupThatLacksAPartIsOfNoUse(t *testing.T) {
	for _, part := range []string{"swarm-node.crt", "swarm-node.key", "swarm-root-ca.crt"} {
		dir := filepath.Join(t.TempDir(), "swarm")
		raftdirtest.Build(t, dir, raftdirtest.Options{})
		if err := os.Remove(filepath.Join(dir, "certificates", part)); err != nil {
			t.Fatal(err)
		}
		op := ports.Operation{ID: "20250310T025000Z-c0ffee", Node: "m1", Address: "10.0.0.11:2377", Backup: "20250310T020000Z-0a1b2c"}
		out := filepath.Join(t.TempDir(), "out")
		_, err := newEffects(effectstest.OptionsWithUnlockKey("")).rewrite(t.Context(), dir, out, op)
		var d diag.Diagnostic
		if !errors.As(unfit(op, err), &d) || d.Code != diag.BackupDamaged || !strings.Contains(d.Detail, part) || !strings.Contains(d.Summary+d.Remedy, op.Backup+" can't be restoredUse another backup") {
			t.Errorf("without %s: %v", part, unfit(op, err))
		}
		if op.Backup = ""; unfit(op, err) != err {
			t.Errorf("a survivor without %s: %v", part, unfit(op, err))
		}
		if _, err := os.Stat(out); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("without %s something was prepared: %v", part, err)
		}
	}
}
