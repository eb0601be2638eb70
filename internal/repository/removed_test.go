package repository

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"testing"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// removing is a store in which a backup is removed right after a listing has shown it.
type removing struct {
	store.Store
	then func()
}

func (s removing) List(ctx context.Context, prefix string) ([]store.Object, error) {
	found, err := s.Store.List(ctx, prefix)
	s.then()
	return found, err
}

// Somebody prunes while the backups are looked at: what is gone is none, and nobody is told
// that it is damaged.
func TestABackupThatIsRemovedMeanwhileIsNotDamaged(t *testing.T) {
	t.Parallel()
	for how, look := range map[string]func(*Repository) error{
		"listed": func(r *Repository) error {
			list, err := r.List(ctx)
			if err != nil || len(list) != 1 || list[0].ID != otherID {
				t.Errorf("listed are %+v, %v", list, err)
			}
			return repoerr.ErrNotFound
		},
		"looked at": func(r *Repository) error {
			_, err := r.GetBackup(ctx, testID)
			return err
		},
	} {
		r, _ := newRepository(t)
		store1(t, r, testID, map[string][]byte{"swarm.tar": []byte("x")})
		store1(t, r, otherID, map[string][]byte{"swarm.tar": []byte("z")})
		whole := r.store
		r.store = removing{whole, func() {
			if err := whole.Remove(ctx, r.backupFileKey(testID, layout.ManifestName)); err != nil {
				t.Error(err)
			}
		}}
		if err := look(r); !errors.Is(err, repoerr.ErrNotFound) || errors.Is(err, repoerr.ErrManifest) {
			t.Errorf("%s: %v", how, err)
		}
	}
}

// writing is a store in which something happens right before each object is written.
type writing struct {
	store.Store
	first func()
}

func (s writing) Create(ctx context.Context, key string) (store.Writer, error) {
	s.first()
	return s.Store.Create(ctx, key)
}

// Somebody removes a backup while another one verifies it: what that notes does not bring the manifest back, which
// would be that of a damaged backup.
func TestAManifestOfARemovedBackupStaysAway(t *testing.T) {
	t.Parallel()
	stored := func() (*Repository, store.Store) {
		r, _ := newRepository(t)
		store1(t, r, testID, map[string][]byte{"swarm.tar": []byte("x")})
		return r, r.store
	}
	gone := func(how string, r *Repository) {
		t.Helper()
		if list, err := r.List(ctx); err != nil || len(list) > 0 {
			t.Errorf("%s: listed are %+v, %v", how, list, err)
		}
	}

	r, whole := stored()
	remover := *r
	r.store = writing{whole, func() {
		if err := remover.Remove(ctx, testID); err != nil {
			t.Error(err)
		}
	}}
	if err := r.RecordChecked(ctx, testID, "", true, openedAt); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("what a check has proved is noted with nothing: %v", err)
	}
	gone("removed before the note", r)

	r, whole = stored()
	manifest, err := store.ReadAll(ctx, whole, r.backupFileKey(testID, layout.ManifestName), manifestLimit)
	if err != nil {
		t.Fatal(err)
	}
	r.store = &noting{Store: whole, then: func() error {
		return store.WriteAll(ctx, whole, r.backupFileKey(testID, layout.ManifestName), manifest)
	}}
	if err := r.Remove(ctx, testID); err != nil {
		t.Error(err)
	}
	gone("noted before it was all removed", r)
}

// noting is a store in which a manifest is written anew once another object is removed.
type noting struct {
	store.Store
	then func() error
}

func (s *noting) Remove(ctx context.Context, key string) error {
	err := s.Store.Remove(ctx, key)
	if then := s.then; then != nil && path.Base(key) != layout.ManifestName {
		s.then = nil
		err = errors.Join(err, then())
	}
	return err
}
