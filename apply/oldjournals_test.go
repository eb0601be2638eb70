package apply_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// TestOldJournalsGo: of the runs of months ago only the one stays that was cut and is open.
func TestOldJournalsGo(t *testing.T) {
	root := t.TempDir()
	ran := func(letters string, cut bool, age time.Duration) string {
		w := applytest.New(3)
		if cut {
			runtest.KillAfter(w, "Reachable")
		}
		q := runtest.Request(runtest.ThePlan(w), root)
		q.Digest = "sha256:" + strings.Repeat(letters, 32)
		if _, err, killed := runtest.Start(w.Process(), q); err != nil || killed != cut {
			t.Fatalf("%v, killed %v", err, killed)
		}
		at := w.Clock.Now().Add(-age)
		if err := os.Chtimes(filepath.Join(journalDir(q), "journal"), at, at); err != nil {
			t.Fatal(err)
		}
		return journalDir(q)
	}
	const months = 100 * 24 * time.Hour
	old, open, young := ran("01", false, months), ran("02", true, months), ran("03", false, time.Hour)
	newest := ran("04", false, 0)
	for dir, want := range map[string]bool{old: false, open: true, young: true, newest: true} {
		if _, err := os.Stat(dir); (err == nil) != want {
			t.Errorf("%s is there: %v, want %v", filepath.Base(dir)[:2], err == nil, want)
		}
	}
}
