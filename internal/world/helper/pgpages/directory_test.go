package pgpages

import (
	"errors"
	"os"
	"path"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

func newDataDirectory(t *testing.T, files map[string][]byte) *os.Root {
	t.Helper()
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = root.Close() })
	for file, content := range files {
		if err := errors.Join(root.MkdirAll(path.Dir(file), 0o700), root.WriteFile(file, content, 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	return root
}

func TestAFileIsSkippedOnlyIfAnEarlierCheckCoversIt(t *testing.T) {
	bad := invalidPage(1)
	root := newDataDirectory(t, map[string][]byte{
		"base/5/1": bad, "global/2": bad, "base/5/3": validPage(8192, 0, 1),
		"base/5/4": bad, "base/5/4.1": bad, "base/5/4_init": nil, // an unlogged table
	})
	written, all := time.Now(), []string{"base/5/1", "global/2"}
	hours := func(n time.Duration) time.Time { return written.Add(n * time.Hour) }
	for name, c := range map[string]struct {
		earlier   state.PageCheck
		startedAt time.Time
		want      []string
		pagesRead int64
	}{
		"first backup":        {state.PageCheck{}, hours(-2), all, 3},
		"changed":             {state.PageCheck{At: hours(-1)}, hours(-2), all, 3},
		"unchanged":           {state.PageCheck{At: hours(1)}, hours(-2), nil, 0},
		"corrupt before":      {state.PageCheck{At: hours(1), CorruptFiles: []state.CorruptFile{{Path: "global/2"}}}, hours(-2), all[1:], 1},
		"repaired or dropped": {state.PageCheck{At: hours(1), CorruptFiles: []state.CorruptFile{{Path: "base/5/3"}, {Path: "base/5/9"}}}, hours(-2), nil, 1},
		"restarted":           {state.PageCheck{At: hours(1)}, hours(2), all, 3},
		"clock set back":      {state.PageCheck{At: hours(4)}, hours(-2), all, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(hours(3))) // This only advances the test's own clock.
			checker := Checker{Settings: defaultSettings, Server: &fakeServer{pages: [][]byte{bad}}}
			checker.Settings.StartedAt = c.startedAt
			d := Directory{Root: root, Earlier: c.earlier}
			err := d.Verify(t.Context(), &checker)
			found := lists.Map(checker.Corrupt, func(f state.CorruptFile) string { return f.Path })
			if err != nil || !slices.Equal(found, c.want) || d.BytesRead.Load() != c.pagesRead*8192 {
				t.Errorf("%s: found %v in %d bytes: %v", name, found, d.BytesRead.Load(), err)
			}
		})
	}
}

func TestAMissingPageIsNoError(t *testing.T) {
	d := Directory{Root: newDataDirectory(t, map[string][]byte{"base/5/1": make([]byte, 8192+100)})}
	for file, lengths := range map[string][]int{"base/5/1": {8192, 100, 0}, "base/5/2": {0}, "base/6/1": {0}} {
		for index, want := range lengths {
			if page, err := d.ReadPage(file, int64(index), 8192); err != nil || len(page) != want {
				t.Errorf("page %d of %s has %d bytes, want %d: %v", index, file, len(page), want, err)
			}
		}
	}
}
