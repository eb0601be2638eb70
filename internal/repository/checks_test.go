package repository

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

// clinging is a storage that removes so many objects, and refuses the next ones. It counts what is read.
type clinging struct {
	store.Store
	removes, reads int
	refusal        error
}

func (s *clinging) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	s.reads++
	return s.Store.Open(ctx, key)
}

func (s *clinging) Remove(ctx context.Context, key string) error {
	if s.removes == 0 {
		return s.refusal
	}
	s.removes--
	return s.Store.Remove(ctx, key)
}

// TestDamageThatIsTakenBackStaysSo: a note of it was left, and who has noted that the backup is whole is cut while the
// notes are removed.
func TestDamageThatIsTakenBackStaysSo(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	storedIn(t, r)
	s := &clinging{Store: r.store, refusal: errors.New("the line is cut")}
	r.store = s
	if err := r.RecordDrill(ctx, testID, state.Drill{At: openedAt, Node: "here", Problem: "swarm.tar is damaged", Damaged: true}); err != nil {
		t.Fatal(err)
	}
	r.store, s.removes = anHourLater(t, s), 1
	at := openedAt.Add(time.Hour)
	if err := r.RecordChecked(ctx, testID, state.LevelRaft, true, at); err != nil {
		t.Fatal(err)
	}
	if b, err := r.GetBackup(ctx, testID); err != nil || b.StoredDamaged() || !b.OpenedAt.Equal(at) || s.removes != 0 {
		t.Errorf("%+v, %+v, %v", b, b.Checked, err)
	}
}

// TestOldNotesGo also where somebody checks a backup every few minutes, and there is always a new one.
func TestOldNotesGo(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	storedIn(t, r)
	s := &clinging{Store: r.store, refusal: errors.New("the line is cut")}
	r.store = s
	check := func(hours int) {
		t.Helper()
		if err := r.RecordChecked(ctx, testID, state.LevelRaft, true, openedAt.Add(time.Duration(hours)*time.Hour)); err != nil {
			t.Fatal(err)
		}
	}
	check(0)
	old := storetest.Keys(t, s, "prod/")
	r.store = anHourLater(t, s)
	check(1)
	s.removes = 9
	check(1 + 1)
	if left := strings.Fields(storetest.Keys(t, s, "prod/")); len(left) != len(strings.Fields(old))+1 || strings.Contains(old, left[0]) {
		t.Errorf("of %s there is left %s", old, left)
	}
}

// TestChecksCostListingsNothing: credentials that may only add objects can't remove a note, and every backup has one
// from when it was made.
func TestChecksCostListingsNothing(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	storedIn(t, r)
	s := &clinging{Store: r.store, refusal: store.ErrChangeDeclined}
	r.store = s
	for day := range 3 {
		at := openedAt.AddDate(0, 0, day)
		if err := r.RecordChecked(ctx, testID, state.LevelRaft, true, at); err != nil {
			t.Fatal(err)
		}
		s.reads = 0
		if list, err := r.List(ctx); err != nil || len(list) != 1 || !list[0].OpenedAt.Equal(at) || s.reads != 1 {
			t.Errorf("day %d: %d objects were read for one backup: %+v, %v", day, s.reads, list, err)
		}
	}
}

// failingNotes is a storage that lists the notes of checks, and does not return them.
type failingNotes struct {
	store.Store
	err error
}

func (s failingNotes) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	if strings.Contains(key, checksPrefix) {
		return nil, s.err
	}
	return s.Store.Open(ctx, key)
}

func TestAnUnreadableNoteIsNotSkipped(t *testing.T) {
	t.Parallel()
	r, _ := newRepository(t)
	storedIn(t, r)
	working := r.store
	if err := store.WriteAll(ctx, working, r.backupFileKey(testID, r.newNote(testID, nil)), []byte("{")); err != nil {
		t.Fatal(err)
	}
	r.store = failingNotes{working, errors.New("timeout")}
	if list, err := r.List(ctx); err == nil && list[0].Problem == nil {
		t.Error("a backup with an unread note counts as good")
	}
	r.store = failingNotes{working, fs.ErrNotExist}
	if b, err := r.GetBackup(ctx, testID); err != nil || b.StoredDamaged() {
		t.Errorf("with a note that was just removed: %+v, %v", b.Checked, err)
	}
	r.store = working
	if b, err := r.GetBackup(ctx, testID); err != nil || !b.StoredDamaged() {
		t.Errorf("with a corrupt note: %+v, %v", b.Checked, err)
	}
	if err := r.RecordChecked(ctx, testID, state.LevelRaft, true, r.clock.Now().Add(time.Hour)); err != nil {
		t.Fatal(err)
	}
	if b, err := r.GetBackup(ctx, testID); err != nil || b.StoredDamaged() || len(b.Suspect) > 0 {
		t.Errorf("after a new check: %+v, %v", b.Checked, err)
	}
}
