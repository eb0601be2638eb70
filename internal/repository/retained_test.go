package repository

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store/storetest"
	"github.com/requeen/requeen/internal/state"
)

// retainedRuns gives two views of one repository that keeps what it has.
func retainedRuns(t *testing.T) (a, b *Repository, f *storetest.FakeTime) {
	t.Helper()
	a, b, f = twoRuns(t)
	k := &storetest.RetentionStore{Store: a.store, Clock: f.Clock(), RetainedUntil: map[string]time.Time{}}
	a.store, b.store = k, k
	return a, b, f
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
	f.Now = f.Now.Add(25 * time.Hour)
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
	f.Now = f.Now.Add(12 * time.Hour)
	if err := a.Remove(ctx, testID); !errors.Is(err, repoerr.ErrRetained) {
		t.Fatal(err)
	}
	list, err := b.List(ctx)
	if err != nil || len(list) != 1 || list[0].Problem != nil || !list[0].RemovalRefusedAt.Equal(f.Now) || !list[0].KeptUntil.IsZero() {
		t.Fatalf("%+v, %v", list, err)
	}
	f.Now = f.Now.Add(13 * time.Hour)
	if err := a.Remove(ctx, testID); err != nil {
		t.Errorf("after the policy let go of it: %v", err)
	}
	if left := strings.Fields(storetest.Keys(t, a.store, "prod/"+testID+"/")); len(left) != 1 || !strings.Contains(left[0], refusedPrefix) {
		t.Errorf("left are %s", left)
	}
	if list, err := b.List(ctx); err != nil || len(list) != 0 {
		t.Errorf("%+v, %v", list, err)
	}
	f.Now = f.Now.Add(25 * time.Hour)
	if removed, err := a.Sweep(ctx, nil, 0, time.Now().Add(time.Hour)); err != nil || len(removed) != 1 {
		t.Errorf("swept are %v: %v", removed, err)
	}
}

// That a backup was opened and checked is known also where nobody can write over its
// manifest: else status would ask for that for ever, and no set-aside would ever go.
func TestChecksOfWhatIsRetained(t *testing.T) {
	a, b, f := retainedRuns(t)
	storedIn(t, a)
	f.Now = f.Now.Add(12 * time.Hour)
	for _, level := range []string{state.LevelRaft, state.LevelObjects} {
		f.Now = f.Now.Add(time.Minute)
		if err := a.RecordChecked(ctx, testID, level, level == state.LevelRaft, f.Now); err != nil {
			t.Fatal(err)
		}
	}
	list, err := b.List(ctx)
	if err != nil || len(list) != 1 || list[0].Problem != nil {
		t.Fatalf("%+v, %v", list, err)
	}
	if have := list[0]; !have.OpenedAt.Equal(f.Now.Add(-time.Minute)) || have.Checked == nil || !have.Checked.Objects.Equal(f.Now) || !have.Checked.Raft.Equal(f.Now.Add(-time.Minute)) {
		t.Errorf("opened %s, checked %+v", have.OpenedAt, have.Checked)
	}
	if err := a.VerifyObjects(ctx, testID); err != nil {
		t.Error(err)
	}
	f.Now = f.Now.Add(25 * time.Hour)
	if err := a.Remove(ctx, testID); err != nil {
		t.Error(err)
	}
	if left := storetest.Keys(t, a.store, "prod/"+testID+"/"); left != "" {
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
	f.Now = f.Now.Add(2 * time.Hour)
	if removed, err := a.Sweep(ctx, nil, 0, time.Now().Add(time.Hour)); err != nil || len(removed) > 0 {
		t.Errorf("removed %v: %v", removed, err)
	}
	if err := a.RemoveIncomplete(ctx, testID); !errors.Is(err, repoerr.ErrRetained) {
		t.Errorf("%v", err)
	}
	f.Now = f.Now.Add(25 * time.Hour)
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
	to.store = &storetest.RetentionStore{Store: to.store, Clock: to.clock, RetainedUntil: map[string]time.Time{}}
	w, err := to.copier(ctx, testID)
	if err != nil {
		t.Fatal(err)
	}
	if err := w.putAsIs(ctx, from, b.ID, b.Stored[0], func(CopyProgress) {}); err != nil {
		t.Fatal(err)
	}
	if _, err := to.Copy(ctx, from, testID, nil); err != nil {
		t.Fatal(err)
	}
	if err := to.VerifyObjects(ctx, testID); err != nil {
		t.Error(err)
	}
}
