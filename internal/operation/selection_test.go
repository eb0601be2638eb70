package operation

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// place is a repository of the cluster prod.
type place struct{ repo *repository.Repository }

// openedOf returns repositories as a command opens them.
func openedOf(places ...place) opened {
	o := opened{cfg: &schema.Config{Cluster: schema.Cluster{Name: "prod"}}, repositories: map[string]*repository.Repository{}, now: time.Now, notes: io.Discard}
	for _, p := range places {
		o.cfg.Repositories, o.repositories[p.repo.Name()] = append(o.cfg.Repositories, schema.Repository{Name: p.repo.Name()}), p.repo
	}
	return o
}

// holding makes a repository that holds backups of these IDs, in clear.
func holding(t *testing.T, name string, ids ...string) (place, string) {
	t.Helper()
	dir := t.TempDir()
	repo, err := repository.Open(t.Context(), repository.Options{Name: name, URL: "file://" + dir, Cluster: "prod", Plaintext: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = repo.Close() })
	for _, id := range ids {
		w, err := repo.Create(t.Context(), id)
		if err == nil {
			_, err = w.Put(t.Context(), "swarm.tar", bytes.NewReader(make([]byte, 1024)), nil)
		}
		if err == nil {
			taken, _ := layout.ParseID(id)
			err = w.Commit(t.Context(), state.Backup{Kind: state.KindRegular, Verified: "raft", TakenAt: taken, UploadedAt: time.Now()})
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return place{repo}, dir
}

// A part of an ID that fits several backups names none of them, whichever repositories
// hold them and in whatever order they are listed.
func TestAPartOfAnIDThatFitsSeveral(t *testing.T) {
	const older, newer = "20260301T031000Z-0a1b2c", "20260302T031000Z-0a1b2c"
	first, _ := holding(t, "nas", older, newer)
	second, _ := holding(t, "offsite", newer)
	if _, b, err := openedOf(first, second).findWhole(t.Context(), "202603", anyBackup); err == nil || !strings.Contains(err.Error(), "matches 2 backups") {
		t.Errorf("it is %s (%v)", b.ID, err)
	}
	if _, b, err := openedOf(first, second).findWhole(t.Context(), "20260302", anyBackup); err != nil || b.ID != newer {
		t.Errorf("it is %q (%v)", b.ID, err)
	}
}

// Of a backup that two repositories hold the one that serves is found.
func TestTheCopyThatServesIsFound(t *testing.T) {
	const id = "20260301T031000Z-0a1b2c"
	damaged, dir := holding(t, "nas", id)
	whole, _ := holding(t, "offsite", id)
	if err := os.Remove(filepath.Join(dir, "prod", id, "swarm.tar.zst")); err != nil {
		t.Fatal(err)
	}
	repo, b, err := openedOf(damaged, whole).findWhole(t.Context(), id, anyBackup)
	if err != nil || repo.Name() != "offsite" || b.Problem != nil {
		t.Errorf("%v, %+v (%v)", repo, b.Problem, err)
	}
	repo, b, err = openedOf(damaged).findWhole(t.Context(), id, anyBackup)
	if err != nil || repo.Name() != "nas" || b.Problem == nil {
		t.Errorf("one that does not serve is found to be told of: %+v (%v)", b.Problem, err)
	}
}

// A storage that does not give the newest manifest now leaves open which backup is the
// latest: nobody goes back further than he has to without knowing it.
func TestTheLatestIsNotGuessed(t *testing.T) {
	const older, newer = "20260301T031000Z-0a1b2c", "20260302T031000Z-0a1b2c"
	silent, dir := holding(t, "nas", older, newer)
	manifest := filepath.Join(dir, "prod", newer, "manifest.json")
	if err := errors.Join(os.Remove(manifest), os.Symlink("/proc/self/mem", manifest)); err != nil { // which gives no byte
		t.Fatal(err)
	}
	_, b, err := openedOf(silent).findWhole(t.Context(), "latest", anyBackup)
	var told diag.Diagnostic
	if !errors.As(err, &told) || told.Code != diag.BackupUnread || !strings.Contains(told.Detail, newer) {
		t.Errorf("it is %q (%v)", b.ID, err)
	}
	if _, b, err := openedOf(silent).findWhole(t.Context(), older, anyBackup); err != nil || b.ID != older {
		t.Errorf("one that is named is %q (%v)", b.ID, err)
	}
	other, _ := holding(t, "offsite", newer)
	if repo, b, err := openedOf(silent, other).findWhole(t.Context(), "latest", anyBackup); err != nil || b.ID != newer || repo.Name() != "offsite" {
		t.Errorf("where another repository holds it, it is %q (%v)", b.ID, err)
	}
}

func TestATimeNamesABackupForCommands(t *testing.T) {
	const older, newer = "20260301T031000Z-0a1b2c", "20260305T031000Z-12345d"
	nas, _ := holding(t, "nas", older, newer)
	for typed, want := range map[string]string{
		"yesterday": newer, "2026-03-03": older, "2026-03-05 03:10 UTC": older, "12345d": newer,
		"2026-02-20": "no backup from before", "yesteday": "Did you mean yesterday?", "3days": "12h, 3d", "2026-13-01": "12h, 3d",
	} {
		var notes strings.Builder
		o := openedOf(nas)
		o.notes = &notes
		_, b, err := o.findWhole(t.Context(), typed, anyBackup)
		var d diag.Diagnostic
		if errors.As(err, &d); b.ID != want && !strings.Contains(d.Summary+d.Remedy, want) {
			t.Errorf("%s is %q (%v), want %s", typed, b.ID, err, want)
		}
		if isTime := err == nil && typed != "12345d"; isTime != strings.Contains(notes.String(), "means backup "+want) {
			t.Errorf("%s: it says %q", typed, notes.String())
		}
	}
}
