package contents

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/tarball"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/raftdir/raftdirtest"
)

func provedForeign(t *testing.T, b raftdirtest.Built, keys ...string) (Proved, error) {
	t.Helper()
	f := Foreign{Found: tarball.Found{Dir: b.Dir}, Now: time.Now()}
	for _, key := range keys {
		f.Keys = append(f.Keys, []byte(key))
	}
	return f.Prove(t.Context())
}

// TestImportOfRunning: what an engine had acknowledged and not yet marked committed is kept, and a
// write that was cut in its middle is left out.
func TestImportOfRunning(t *testing.T) {
	b := raftdirtest.Build(t, filepath.Join(t.TempDir(), "swarm"), raftdirtest.Options{Services: 2, TailSecrets: 3})
	whole, err := os.ReadFile(b.WAL)
	if err != nil {
		t.Fatal(err)
	}
	p, err := provedForeign(t, b)
	if r := p.Manifest.Raft; err != nil || p.Torn || r.Index != b.Last || r.Commit != r.Index || r.Objects.Secrets != 3 {
		t.Errorf("torn %v, %+v, %v", p.Torn, r, err)
	}
	if err := os.WriteFile(b.WAL, whole[:b.Bytes-20], 0o600); err != nil {
		t.Fatal(err)
	}
	p, err = provedForeign(t, b)
	if r := p.Manifest.Raft; err != nil || !p.Torn || p.Manifest.Consistency != state.CopyLive || r.Objects.Secrets != 3 || r.Commit != r.Index {
		t.Errorf("torn %v, %+v, %v", p.Torn, r, err)
	}
}

// TestImportOfDamaged: damage in the middle of the log is not taken for its end.
func TestImportOfDamaged(t *testing.T) {
	b := raftdirtest.Build(t, filepath.Join(t.TempDir(), "swarm"), raftdirtest.Options{Services: 2, Secrets: 150, Configs: 1})
	log, err := os.ReadFile(b.WAL)
	if err != nil {
		t.Fatal(err)
	}
	log[b.Bytes*3/4] ^= 1
	if err := os.WriteFile(b.WAL, log, 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = provedForeign(t, b)
	var told diag.Diagnostic
	if !errors.As(err, &told) || told.Code != diag.BackupDamaged || !strings.Contains(told.Detail, "log is readable up to index") {
		t.Errorf("it says %v", err)
	}
}

// TestImportTriesKeys has several at hand, of which one fits.
func TestImportTriesKeys(t *testing.T) {
	b := raftdirtest.Build(t, filepath.Join(t.TempDir(), "swarm"), raftdirtest.Options{Services: 2, UnlockKey: raftdirtest.UnlockKey})
	for _, c := range []struct {
		keys []string
		want string
	}{
		{nil, "its unlock key is needed"}, {[]string{raftdirtest.OtherUnlockKey}, "does not open"},
		{[]string{raftdirtest.OtherUnlockKey, raftdirtest.UnlockKey + "\n"}, ""},
	} {
		p, err := provedForeign(t, b, c.keys...)
		if c.want == "" && (err != nil || !p.Manifest.Autolocked) || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%d keys: %v, want %q", len(c.keys), err, c.want)
		}
	}
}

func TestTakenAt(t *testing.T) {
	day := time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC)
	now := day.Add(100 * 24 * time.Hour)
	for _, c := range []struct {
		what            string
		newest, written time.Time
		want            time.Time // zero: it can't be told
	}{
		{"stopped an hour after the last change", day, day.Add(time.Hour), day.Add(time.Hour)},
		{"unpacked and packed again yesterday", day, now.Add(-24 * time.Hour), day},
		{"files without times", day, time.Time{}, day},
		{"files that are older than the log", day, day.Add(-time.Hour), day},
		{"a log without times", time.Time{}, day, day},
		{"a clock that was ahead", now.Add(time.Hour), now, time.Time{}},
		{"nothing", time.Time{}, time.Time{}, time.Time{}},
	} {
		got, err := takenAt(c.newest, c.written, now)
		if c.want.IsZero() != (err != nil) || err == nil && !got.Equal(c.want) {
			t.Errorf("%s: %v, %v, want %v", c.what, got, err, c.want)
		}
	}
}
