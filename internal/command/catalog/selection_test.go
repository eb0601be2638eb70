package catalog_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/testing/fixture"
)

// A part of an ID that fits several backups names none of them, whichever repositories
// hold them and in whatever order they are listed.
func TestAPartOfAnIDThatFitsSeveral(t *testing.T) {
	const older, newer = "20260301T031000Z-0a1b2c", "20260302T031000Z-0a1b2c"
	first, _ := fixture.Holding(t, "nas", older, newer)
	second, _ := fixture.Holding(t, "offsite", newer)
	if _, b, err := fixture.OpenedOf(first, second).FindWhole(t.Context(), "202603", catalog.AnyBackup); err == nil || !strings.Contains(err.Error(), "matches 2 backups") {
		t.Errorf("it is %s (%v)", b.ID, err)
	}
	if _, b, err := fixture.OpenedOf(first, second).FindWhole(t.Context(), "20260302", catalog.AnyBackup); err != nil || b.ID != newer {
		t.Errorf("it is %q (%v)", b.ID, err)
	}
}

// Of a backup that two repositories hold the one that serves is found.
func TestTheCopyThatServesIsFound(t *testing.T) {
	const id = "20260301T031000Z-0a1b2c"
	damaged, dir := fixture.Holding(t, "nas", id)
	whole, _ := fixture.Holding(t, "offsite", id)
	if err := os.Remove(filepath.Join(dir, "prod", id, "swarm.tar.zst")); err != nil {
		t.Fatal(err)
	}
	repo, b, err := fixture.OpenedOf(damaged, whole).FindWhole(t.Context(), id, catalog.AnyBackup)
	if err != nil || repo.Name() != "offsite" || b.Problem != nil {
		t.Errorf("%v, %+v (%v)", repo, b.Problem, err)
	}
	repo, b, err = fixture.OpenedOf(damaged).FindWhole(t.Context(), id, catalog.AnyBackup)
	if err != nil || repo.Name() != "nas" || b.Problem == nil {
		t.Errorf("one that does not serve is found to be told of: %+v (%v)", b.Problem, err)
	}
}

// A storage that does not give the newest manifest now leaves open which backup is the
// latest: nobody goes back further than he has to without knowing it.
func TestTheLatestIsNotGuessed(t *testing.T) {
	const older, newer = "20260301T031000Z-0a1b2c", "20260302T031000Z-0a1b2c"
	silent, dir := fixture.Holding(t, "nas", older, newer)
	manifest := filepath.Join(dir, "prod", newer, "manifest.json")
	if err := errors.Join(os.Remove(manifest), os.Symlink("/proc/self/mem", manifest)); err != nil { // which gives no byte
		t.Fatal(err)
	}
	_, b, err := fixture.OpenedOf(silent).FindWhole(t.Context(), "latest", catalog.AnyBackup)
	var told diag.Diagnostic
	if !errors.As(err, &told) || told.Code != diag.BackupUnread || !strings.Contains(told.Detail, newer) {
		t.Errorf("it is %q (%v)", b.ID, err)
	}
	if _, b, err := fixture.OpenedOf(silent).FindWhole(t.Context(), older, catalog.AnyBackup); err != nil || b.ID != older {
		t.Errorf("one that is named is %q (%v)", b.ID, err)
	}
	other, _ := fixture.Holding(t, "offsite", newer)
	if repo, b, err := fixture.OpenedOf(silent, other).FindWhole(t.Context(), "latest", catalog.AnyBackup); err != nil || b.ID != newer || repo.Name() != "offsite" {
		t.Errorf("where another repository holds it, it is %q (%v)", b.ID, err)
	}
}

func TestATimeNamesABackupForCommands(t *testing.T) {
	const older, newer = "20260301T031000Z-0a1b2c", "20260305T031000Z-12345d"
	nas, _ := fixture.Holding(t, "nas", older, newer)
	for typed, want := range map[string]string{
		"yesterday": newer, "2026-03-03": older, "2026-03-05 03:10 UTC": older, "12345d": newer,
		"2026-02-20": "no backup from before", "yesteday": "Did you mean yesterday?", "3days": "12h, 3d", "2026-13-01": "12h, 3d",
	} {
		var notes strings.Builder
		o := fixture.OpenedOf(nas)
		o.SkippedBackupNotes = &notes
		_, b, err := o.FindWhole(t.Context(), typed, catalog.AnyBackup)
		var d diag.Diagnostic
		if errors.As(err, &d); b.ID != want && !strings.Contains(d.Summary+d.Remedy, want) {
			t.Errorf("%s is %q (%v), want %s", typed, b.ID, err, want)
		}
		if isTime := err == nil && typed != "12345d"; isTime != strings.Contains(notes.String(), "means backup "+want) {
			t.Errorf("%s: it says %q", typed, notes.String())
		}
	}
}
