package repository

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// keeping is a storage with a retention policy: new objects are taken, and none is written
// over or removed before it is old enough.
type keeping struct {
	store
	clock clock
	until map[string]time.Time
}

func (k *keeping) refusal(ctx context.Context, key string) error {
	if _, err := readAll(ctx, k.store, key, 1<<20); errors.Is(err, fs.ErrNotExist) || !k.clock.now().Before(k.until[key]) {
		return nil
	}
	return service{}.explain(&googleRefusal{answer{403, "retentionPolicyNotMet", "Object is subject to bucket's retention policy"}})
}

func (k *keeping) create(ctx context.Context, key string) (objectWriter, error) {
	if err := k.refusal(ctx, key); err != nil {
		return nil, err
	}
	k.until[key] = k.clock.now().Add(24 * time.Hour)
	return k.store.create(ctx, key)
}

func (k *keeping) createOnce(ctx context.Context, key string, data []byte) error {
	err := k.store.createOnce(ctx, key, data)
	if err == nil {
		k.until[key] = k.clock.now().Add(24 * time.Hour)
	}
	return err
}

func (k *keeping) remove(ctx context.Context, key string) error {
	if err := k.refusal(ctx, key); err != nil {
		return err
	}
	return k.store.remove(ctx, key)
}

// retainedRuns gives two views of one repository that keeps what it has.
func retainedRuns(t *testing.T) (a, b *Repository, f *fakeTime) {
	t.Helper()
	a, b, f = twoRuns(t)
	k := &keeping{store: a.store, clock: f.clock(), until: map[string]time.Time{}}
	a.store, b.store = k, k
	return a, b, f
}

// A run of an hour keeps its lock where nothing can be written over or removed, under the
// number that it began with, and another run sees that it lives.
func TestLockWithoutRewrites(t *testing.T) {
	a, b, f := retainedRuns(t)
	h := acquire(t, a, LockOptions{Owner: "ops@laptop 77", Run: "one"})
	h.stop() // its own heartbeats go by the machine's clock, and would come between these
	<-h.done
	for range 6 * 60 {
		f.at = f.at.Add(10 * time.Second)
		if err := h.beat(ctx); err != nil {
			t.Fatalf("after %s: %v", f.at, err)
		}
	}
	if err := h.Check(ctx); err != nil || h.Number() != 1 {
		t.Errorf("number %d: %v", h.Number(), err)
	}
	if l, err := b.ReadLock(ctx); err != nil || l.Number != 1 || l.Owner != "ops@laptop 77" || f.at.Sub(l.CreatedAt) != time.Hour {
		t.Errorf("%+v, %v", l, err)
	}
	if objects := strings.Fields(keys(t, a.store, "prod/lock/")); len(objects) > 3*60+2 {
		t.Errorf("%d objects are kept for a run of an hour", len(objects))
	}
	start := f.at
	f.asleep = func() {
		if f.at.Sub(start)%(10*time.Second) == 0 {
			if err := h.beat(ctx); err != nil {
				t.Error(err)
			}
		}
	}
	if _, err := b.Acquire(ctx, LockOptions{Run: "two", FindDead: true}); !errors.Is(err, repoerr.ErrLocked) || f.at.Sub(start) > 30*time.Second {
		t.Errorf("one that lives is named after %s: %v", f.at.Sub(start), err)
	}
	f.asleep = nil
	if err := h.Release(ctx); err != nil {
		t.Fatal(err)
	}
	if l, err := b.ReadLock(ctx); l != nil || err != nil {
		t.Errorf("after the release: %+v, %v", l, err)
	}
	next := acquire(t, b, LockOptions{Run: "two"})
	if next.Number() <= 1 {
		t.Error(next.Number())
	}
	f.at = f.at.Add(25 * time.Hour) // what the policy has let go of goes with a later lock
	if err := next.Release(ctx); err != nil {
		t.Fatal(err)
	}
	if left := strings.Fields(keys(t, a.store, "prod/lock/")); len(left) != 1 {
		t.Errorf("%d objects are left, such as %s", len(left), left[0])
	}
}

// Of a run that lives by a row of lock objects and one that takes it for dead only one has
// the lock, also where the other is of an earlier requeen, which knows no such row: it
// watches a number and its objects, and takes the next number.
func TestLockWithoutRewritesIsSuperseded(t *testing.T) {
	a, b, f := retainedRuns(t)
	h := acquire(t, a, LockOptions{Run: "one"})
	var seen watch
	for range 60 {
		f.at = f.at.Add(10 * time.Second)
		if err := h.beat(ctx); err != nil {
			t.Fatal(err)
		}
		view, err := b.lookLocks(ctx)
		if err != nil {
			t.Fatal(err)
		}
		record, content, err := b.readRecord(ctx, view.holder())
		if err != nil || record.Number != view.holder() || record.Owner == "" {
			t.Fatalf("%+v, %v", record, err)
		}
		if still := seen.still(view.holder(), content, f.at, f.at); still > 30*time.Second {
			t.Fatalf("it looks dead for %s", still)
		}
	}
	top, _ := h.newest()
	if err := b.store.createOnce(ctx, b.lockKey(top+1, lockSuffix), []byte("{}")); err != nil {
		t.Fatal(err)
	}
	f.at = f.at.Add(20 * time.Second)
	if err := h.beatInRow(ctx); !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("it goes on beside the new holder: %v", err)
	}
	if err := h.Check(ctx); !errors.Is(err, repoerr.ErrLocked) || !isLost(h) {
		t.Error(err)
	}
}

// The number that people see ends the lock, whatever its newest object is.
func TestForceUnlockWithoutRewrites(t *testing.T) {
	a, b, f := retainedRuns(t)
	h := acquire(t, a, LockOptions{Run: "one"})
	for range 9 {
		f.at = f.at.Add(10 * time.Second)
		if err := h.beat(ctx); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.ForceUnlock(ctx, 1); err != nil {
		t.Fatal(err)
	}
	if l, err := b.ReadLock(ctx); l != nil || err != nil {
		t.Errorf("%+v, %v", l, err)
	}
	if err := h.Check(ctx); !errors.Is(err, repoerr.ErrLocked) {
		t.Errorf("the holder's guard: %v", err)
	}
}

// A backup that a policy keeps is not removed, is whole afterwards, and that is no fault of
// the credentials.
func TestRemoveWhatIsRetained(t *testing.T) {
	a, _, f := retainedRuns(t)
	storedIn(t, a)
	err := a.Remove(ctx, testID)
	var kept *RetainedError
	if !errors.Is(err, repoerr.ErrRetained) || !errors.As(err, &kept) || kept.ID != testID || !strings.Contains(fmt.Sprint(err), "retention policy") {
		t.Errorf("%v", err)
	}
	if err := a.VerifyObjects(ctx, testID); err != nil {
		t.Errorf("after the refusal: %v", err)
	}
	f.at = f.at.Add(25 * time.Hour)
	if err := a.Remove(ctx, testID); err != nil {
		t.Errorf("after the policy let go of it: %v", err)
	}
}

// A storage that does not tell until when it keeps a backup was asked at a time which every
// machine sees; and what was stored beside the backup meanwhile, and is kept for longer, fails
// nothing, nor does it keep the rest.
func TestARefusedRemovalIsKnownEverywhere(t *testing.T) {
	a, b, f := retainedRuns(t)
	storedIn(t, a)
	f.at = f.at.Add(12 * time.Hour)
	if err := a.Remove(ctx, testID); !errors.Is(err, repoerr.ErrRetained) {
		t.Fatal(err)
	}
	list, err := b.List(ctx)
	if err != nil || len(list) != 1 || list[0].Problem != nil || !list[0].RemovalRefusedAt.Equal(f.at) || !list[0].KeptUntil.IsZero() {
		t.Fatalf("%+v, %v", list, err)
	}
	f.at = f.at.Add(13 * time.Hour)
	if err := a.Remove(ctx, testID); err != nil {
		t.Errorf("after the policy let go of it: %v", err)
	}
	if left := strings.Fields(keys(t, a.store, "prod/"+testID+"/")); len(left) != 1 || !strings.Contains(left[0], refusedPrefix) {
		t.Errorf("left are %s", left)
	}
	if list, err := b.List(ctx); err != nil || len(list) != 0 {
		t.Errorf("%+v, %v", list, err)
	}
	f.at = f.at.Add(25 * time.Hour)
	if removed, err := a.Sweep(ctx, nil, 0, time.Now().Add(time.Hour)); err != nil || len(removed) != 1 {
		t.Errorf("swept are %v: %v", removed, err)
	}
}

// Google's listings tell until when a bucket's policy keeps an object, and its own one.
func TestKeptUntil(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"kind": "storage#objects", "items": [{"name": "prod/a", "size": "1"},
			{"name": "prod/b", "size": "1", "retentionExpirationTime": "2026-04-01T00:00:00Z"},
			{"name": "prod/c", "size": "1", "retentionExpirationTime": "2026-04-01T00:00:00Z", "retention": {"mode": "Locked", "retainUntilTime": "2026-05-01T00:00:00Z"}}]}`)
	}))
	defer server.Close()
	t.Setenv("STORAGE_EMULATOR_HOST", strings.TrimPrefix(server.URL, "http://"))
	r, err := Open(ctx, Options{URL: "gs://bucket", Cluster: "prod", Plaintext: true})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	list, err := r.store.list(ctx, "prod/")
	if err != nil || len(list) != 3 {
		t.Fatalf("%+v, %v", list, err)
	}
	for i, want := range []time.Time{{}, time.Date(2026, 4, 1, 0, 0, 0, 0, time.UTC), time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)} {
		if !list[i].kept.Equal(want) {
			t.Errorf("%s is kept until %s, want %s", list[i].key, list[i].kept, want)
		}
	}
}

// That a backup was opened and checked is known also where nobody can write over its
// manifest: else status would ask for that for ever, and no set-aside would ever go.
func TestChecksOfWhatIsRetained(t *testing.T) {
	a, b, f := retainedRuns(t)
	storedIn(t, a)
	f.at = f.at.Add(12 * time.Hour)
	for _, level := range []string{state.LevelRaft, state.LevelObjects} {
		f.at = f.at.Add(time.Minute)
		if err := a.RecordChecked(ctx, testID, level, level == state.LevelRaft, f.at); err != nil {
			t.Fatal(err)
		}
	}
	list, err := b.List(ctx)
	if err != nil || len(list) != 1 || list[0].Problem != nil {
		t.Fatalf("%+v, %v", list, err)
	}
	if have := list[0]; !have.OpenedAt.Equal(f.at.Add(-time.Minute)) || have.Checked == nil || !have.Checked.Objects.Equal(f.at) || !have.Checked.Raft.Equal(f.at.Add(-time.Minute)) {
		t.Errorf("opened %s, checked %+v", have.OpenedAt, have.Checked)
	}
	if err := a.VerifyObjects(ctx, testID); err != nil {
		t.Error(err)
	}
	f.at = f.at.Add(25 * time.Hour)
	if err := a.Remove(ctx, testID); err != nil {
		t.Error(err)
	}
	if left := keys(t, a.store, "prod/"+testID+"/"); left != "" {
		t.Errorf("left are %s", left)
	}
}

// An upload that was cut leaves objects that nobody can remove yet. No later backup waits for
// that, and the same one is told to find another place.
func TestLeftoversOfWhatIsRetained(t *testing.T) {
	a, _, f := retainedRuns(t)
	w, err := a.Create(ctx, testID)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Put(ctx, "swarm.tar", strings.NewReader("half"), nil); err != nil {
		t.Fatal(err)
	}
	f.at = f.at.Add(2 * time.Hour)
	if removed, err := a.Sweep(ctx, nil, 0, time.Now().Add(time.Hour)); err != nil || len(removed) > 0 {
		t.Errorf("removed %v: %v", removed, err)
	}
	if err := a.RemoveIncomplete(ctx, testID); !errors.Is(err, repoerr.ErrRetained) {
		t.Errorf("%v", err)
	}
	f.at = f.at.Add(25 * time.Hour)
	if removed, err := a.Sweep(ctx, nil, 0, time.Now().Add(time.Hour)); err != nil || len(removed) != 1 {
		t.Errorf("after the policy let go of it, removed %v: %v", removed, err)
	}
}

// A copy that was cut is finished with what it left, where nobody can remove that: it has the
// backup's ID, and no other.
func TestCopyOverWhatIsRetained(t *testing.T) {
	from, _ := newRepository(t)
	b := storedIn(t, from)
	to, _ := beside(t, from, func(*Options) {})
	to.store = &keeping{store: to.store, clock: to.clock, until: map[string]time.Time{}}
	w, err := to.copier(ctx, testID)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.putAsIs(ctx, from, b.Stored[0], func(CopyProgress) {}); err != nil {
		t.Fatal(err)
	}
	if _, err := to.Copy(ctx, from, testID, nil); err != nil {
		t.Fatal(err)
	}
	if err := to.VerifyObjects(ctx, testID); err != nil {
		t.Error(err)
	}
}

// What a policy keeps is told by the words of the services, and not by how a bucket is called.
func TestWordsOfRetention(t *testing.T) {
	for text, want := range map[string]bool{
		"Access Denied because object protected by object lock.":                                                                                                                     true,
		"Object is WORM protected and cannot be overwritten":                                                                                                                         true,
		"Object 'backups/prod/x' is subject to bucket's retention policy and cannot be deleted.":                                                                                     true,
		"Object 'a/b' is under active Temporary hold and cannot be deleted until the hold is removed.":                                                                               true,
		"User: arn:aws:iam::1:user/x is not authorized to perform: s3:PutObject on resource: \"arn:aws:s3:::acme-worm-retention/prod/x\" because no identity-based policy allows it": false,
		"x@y.iam.gserviceaccount.com does not have storage.objects.delete access to immutable-backups/prod/x.":                                                                       false,
		"Access Denied": false,
	} {
		if have := (answer{status: 403, code: "AccessDenied", message: text}).keeps(); have != want {
			t.Errorf("%v: %s", have, text)
		}
	}
	if !(answer{status: 409, code: "BlobImmutableDueToPolicy"}).keeps() {
		t.Error("Azure's code")
	}
}
