package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

// onEveryStore runs a test with an encrypted repository in a directory, and in a bucket.
func onEveryStore(t *testing.T, test func(*testing.T, *Repository)) {
	for _, kind := range []string{"file", "objects"} {
		t.Run(kind, func(t *testing.T) {
			r, _ := newRepository(t)
			if kind == "objects" {
				r.store = newMemoryStore("some/place/")
			}
			test(t, r)
		})
	}
}

func night(n int) string { return fmt.Sprintf("202603%02dT040506Z-0a1b2c", n) }

// imageOf is the source for a build of an image, whose archive is content(build, 5000).
func imageOf(build uint64) state.BackupData {
	return state.BackupData{Kind: state.DataImage, Name: "shop/app:1", Node: "w1", Found: true,
		Image: &state.BackupImage{Reference: "shop/app:1", ID: fmt.Sprintf("sha256:%064d", build), Platform: "linux/amd64"}}
}

// imageAhead finds or stores a build, as a run does before it commits.
func imageAhead(t *testing.T, r *Repository, id string, build uint64) (state.BackupData, state.StoredObject) {
	t.Helper()
	d := imageOf(build)
	o, found, err := r.ReuseIntactSharedImage(ctx, &d)
	if err == nil && !found {
		o, err = r.PutSharedImage(ctx, id, d.Name, bytes.NewReader(storetest.Content(build, 5000)), nil)
		d.Object, d.Bytes = o.Name, 5000
	}
	if err != nil {
		t.Fatal(err)
	}
	return d, o
}

func commitImage(r *Repository, id string, d state.BackupData, o state.StoredObject) error {
	w, err := r.Continue(ctx, id, []state.StoredObject{o})
	if err != nil {
		return err
	}
	if _, err := w.Put(ctx, "swarm.tar", strings.NewReader("swarm"), nil); err != nil {
		return err
	}
	m := manifest()
	m.Data = []state.BackupData{d}
	return w.Commit(ctx, m)
}

func backUpImage(t *testing.T, r *Repository, id string, build uint64) state.StoredObject {
	t.Helper()
	d, o := imageAhead(t, r, id, build)
	succeeds(t, commitImage(r, id, d, o))
	return o
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func holdsImages(t *testing.T, r *Repository, want int) {
	t.Helper()
	if got := strings.Fields(storetest.Keys(t, r.store, r.sharedImagesKeyPrefix())); len(got) != want {
		t.Fatalf("want %d shared objects: %q", want, got)
	}
}

func opensImage(t *testing.T, r *Repository, id string, build uint64) {
	t.Helper()
	b, err := r.GetBackup(ctx, id)
	if err != nil || b.Problem != nil || b.FormatVersion != layout.SharedImagesFormatVersion || b.Data[0].Bytes != 5000 {
		t.Fatalf("%+v, %v", b, err)
	}
	succeeds(t, r.VerifyObjects(ctx, id))
	if !bytes.Equal(readObject(t, r, id, b.Data[0].Object), storetest.Content(build, 5000)) {
		t.Errorf("%s has another image than build %d", id, build)
	}
}

// sweepLater sweeps when all that was written is old.
func sweepLater(t *testing.T, r *Repository, keep ...string) {
	t.Helper()
	_, err := r.Sweep(ctx, func(id string) bool { return slices.Contains(keep, id) }, time.Hour, time.Now().Add(2*time.Hour))
	succeeds(t, err)
}

func TestImageIsStoredOnceAndGoesWithItsLastBackup(t *testing.T) {
	onEveryStore(t, func(t *testing.T, r *Repository) {
		backUpImage(t, r, night(1), 1)
		backUpImage(t, r, night(2), 1)
		const last = store.MaxConcurrentReads + 3 // so that not all manifests are read at once
		for n := 3; n <= last; n++ {
			backUpImage(t, r, night(n), 2)
		}
		holdsImages(t, r, 2)
		succeeds(t, r.Remove(ctx, night(1)))
		sweepLater(t, r)
		opensImage(t, r, night(2), 1)
		succeeds(t, r.Remove(ctx, night(2)))
		holdsImages(t, r, 1)
		opensImage(t, r, night(last), 2)
	})
}

func TestMissingImageDamagesEveryBackupThatNamesIt(t *testing.T) {
	onEveryStore(t, func(t *testing.T, r *Repository) {
		backUpImage(t, r, night(1), 1)
		o := backUpImage(t, r, night(2), 1)
		succeeds(t, r.store.Remove(ctx, r.objectKey("", o)))
		backUpImage(t, r, night(3), 1)
		list, err := r.List(ctx)
		succeeds(t, err)
		for _, listed := range list {
			got, err := r.GetBackup(ctx, listed.ID)
			succeeds(t, err)
			if whole := listed.ID == night(3); (listed.Problem == nil) != whole || (got.Problem == nil) != whole {
				t.Errorf("%s: listed with %v, got with %v", listed.ID, listed.Problem, got.Problem)
			}
		}
	})
}

func TestImageIsStoredAnew(t *testing.T) {
	for name, change := range map[string]func(*testing.T, *Repository, state.StoredObject){
		"bytes changed unnoticed": func(t *testing.T, r *Repository, o state.StoredObject) {
			succeeds(t, store.WriteAll(ctx, r.store, r.objectKey("", o), storetest.Content(9, int(o.Size))))
		},
		"a drill found damage": func(t *testing.T, r *Repository, _ state.StoredObject) {
			succeeds(t, r.RecordDrill(ctx, night(1), state.Drill{At: taken, Problem: "it does not decode", Damaged: true}))
		},
		"other recipients": func(t *testing.T, r *Repository, _ state.StoredObject) {
			other, _ := newRepository(t)
			r.recipients, r.identity = other.recipients, other.identity
		},
		"no signature": func(t *testing.T, r *Repository, _ state.StoredObject) {
			signed, _, _, _ := signedRepository(t)
			r.verify, r.opts.VerifyKeys, r.opts.SignKey = signed.verify, signed.opts.VerifyKeys, signed.opts.SignKey
		},
		"a retention policy": func(_ *testing.T, r *Repository, _ state.StoredObject) { r.noteRefused(ctx, night(1)) },
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := newRepository(t)
			change(t, r, backUpImage(t, r, night(1), 1))
			backUpImage(t, r, night(2), 1)
			holdsImages(t, r, 2)
			opensImage(t, r, night(2), 1)
		})
	}
}

func TestImageOfAnotherPlatformIsNotReused(t *testing.T) {
	r, _ := newRepository(t)
	backUpImage(t, r, night(1), 1)
	for platform, want := range map[string]bool{"linux/arm64": false, "linux/amd64": true, "": true} {
		d := imageOf(1)
		d.Image.Platform = platform
		if _, found, err := r.ReuseIntactSharedImage(ctx, &d); found != want || err != nil {
			t.Errorf("%q: %v, %v", platform, found, err)
		}
	}
}

func TestSweepOfImages(t *testing.T) {
	onEveryStore(t, func(t *testing.T, r *Repository) {
		d, o := imageAhead(t, r, night(1), 1)
		succeeds(t, store.WriteAll(ctx, r.store, r.sharedImagesKeyPrefix()+"Thumbs.db", []byte("not requeen's")))
		_, err := r.Sweep(ctx, nil, time.Hour, time.Now())
		succeeds(t, err)
		sweepLater(t, r, night(1))
		holdsImages(t, r, 2)

		succeeds(t, store.WriteAll(ctx, r.store, r.backupFileKey(night(2), layout.ManifestName), []byte(`{"format_version": 99}`)))
		sweepLater(t, r)
		holdsImages(t, r, 2)

		succeeds(t, r.Remove(ctx, night(2)))
		succeeds(t, store.WriteAll(ctx, r.store, r.objectKey("", o)+".18a2b.tmp", []byte("unfinished")))
		sweepLater(t, r)
		holdsImages(t, r, 1)
		if err := commitImage(r, night(1), d, o); !errors.Is(err, repoerr.ErrDigest) {
			t.Errorf("a run that comes back commits without its image: %v", err)
		}
	})
}

// silent is a store that does not answer for one key.
type silent struct {
	store.Store
	key string
}

func (s silent) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	if key == s.key {
		return nil, errors.New("no answer")
	}
	return s.Store.Open(ctx, key)
}

func TestImageStaysWhileAManifestIsUnread(t *testing.T) {
	r, _ := newRepository(t)
	backUpImage(t, r, night(1), 1)
	backUpImage(t, r, night(2), 1)
	r.store = silent{r.store, r.backupFileKey(night(2), layout.ManifestName)}
	succeeds(t, r.Remove(ctx, night(1)))
	sweepLater(t, r)
	holdsImages(t, r, 1)
}

func TestCommitNoticesThatAReusedImageIsGone(t *testing.T) {
	onEveryStore(t, func(t *testing.T, r *Repository) {
		backUpImage(t, r, night(1), 1)
		_, o := imageAhead(t, r, night(2), 1)
		w, err := r.Continue(ctx, night(2), []state.StoredObject{o})
		succeeds(t, err)
		succeeds(t, r.Remove(ctx, night(1)))
		if err := w.Commit(ctx, manifest()); !errors.Is(err, repoerr.ErrDigest) {
			t.Errorf("committed without its image: %v", err)
		}
	})
}

func TestImageThatTheStorageKeepsGoesLater(t *testing.T) {
	r, _, f := retainedRuns(t)
	o := backUpImage(t, r, night(1), 1)
	f.Now = f.Now.Add(25 * time.Hour)
	r.store.(*storetest.RetentionStore).RetainedUntil[r.objectKey("", o)] = f.Now.Add(time.Hour)
	succeeds(t, r.Remove(ctx, night(1)))
	sweepLater(t, r)
	holdsImages(t, r, 1)
	f.Now = f.Now.Add(2 * time.Hour)
	sweepLater(t, r)
	holdsImages(t, r, 0)
}

func TestImageIsCopiedOnce(t *testing.T) {
	for name, change := range map[string]func(*Options){
		"same recipients": nil,
		"in clear":        func(o *Options) { o.Recipients, o.Plaintext = nil, true },
		"other recipients": func(o *Options) {
			file, recipient := keyPair(t)
			o.IdentityFile, o.Recipients = file, []string{recipient}
		},
	} {
		t.Run(name, func(t *testing.T) {
			onEveryStore(t, func(t *testing.T, from *Repository) {
				to, _ := beside(t, from, change)
				for n := 1; n <= 2; n++ {
					o := backUpImage(t, from, night(n), 1)
					_, err := to.Copy(ctx, from, night(n), func(p CopyProgress) {
						if n > 1 && p.Object == o.Name {
							t.Error("the image is copied again")
						}
					})
					succeeds(t, err)
				}
				holdsImages(t, to, 1)
				succeeds(t, to.Remove(ctx, night(1)))
				opensImage(t, to, night(2), 1)
				succeeds(t, to.Remove(ctx, night(2)))
				holdsImages(t, to, 0)
			})
		})
	}
}

func TestCopyRepairsADamagedImage(t *testing.T) {
	from, _ := newRepository(t)
	to, _ := beside(t, from, nil)
	for n := 1; n <= 2; n++ {
		o := backUpImage(t, from, night(n), 1)
		_, err := to.Copy(ctx, from, night(n), nil)
		succeeds(t, err)
		opensImage(t, to, night(1), 1)
		succeeds(t, store.WriteAll(ctx, to.store, to.objectKey("", o), storetest.Content(9, int(o.Size))))
	}
}

func TestFailedCopyTakesBackOnlyItsOwnImage(t *testing.T) {
	from, _ := newRepository(t)
	to, _ := beside(t, from, nil)
	backUpImage(t, from, night(1), 1)
	_, err := to.Copy(ctx, from, night(1), nil)
	succeeds(t, err)
	for n, build := range map[int]uint64{2: 1, 3: 2} {
		backUpImage(t, from, night(n), build)
		from.store = silent{from.store, from.backupFileKey(night(n), "swarm.tar.zst.age")}
		if _, err := to.Copy(ctx, from, night(n), nil); err == nil {
			t.Fatal("copied without the swarm")
		}
		holdsImages(t, to, 1)
		opensImage(t, to, night(1), 1)
	}
}

func TestCopyWritesOverNoOtherImage(t *testing.T) {
	from, _ := newRepository(t)
	to, _ := beside(t, from, nil)
	ours := backUpImage(t, to, night(1), 1)
	d, o := imageAhead(t, from, night(2), 2)
	data, err := store.ReadAll(ctx, from.store, from.objectKey("", o), o.Size)
	succeeds(t, err)
	d.Object, o.Name = ours.Name, ours.Name
	succeeds(t, store.WriteAll(ctx, from.store, from.objectKey("", o), data))
	succeeds(t, commitImage(from, night(2), d, o))
	if _, err := to.Copy(ctx, from, night(2), nil); !errors.Is(err, repoerr.ErrExists) {
		t.Errorf("copied: %v", err)
	}
	opensImage(t, to, night(1), 1)
}
