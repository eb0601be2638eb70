//go:build slow

package repository

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
)

func TestReadBackAndPruningAreDaily(t *testing.T) {
	t.Parallel()
	n := newNights(t, 1)
	var reading, pruning []int
	newest := 1
	for run := range 5 {
		if isNewDay := run%4 == 0; isNewDay {
			n.opts.Upkeep = DailyTaskDir(t.TempDir())
		}
		n.opts.Reads = func(int64) { reading = append(reading, run) }
		succeeds(t, n.ReadBackDailyPortion(ctx, "w1"))
		if n.opts.Reads = nil; run < 2 { // these runs fail after the read-back
			continue
		}
		newest++
		n.backUp(newest)
		succeeds(t, n.Remove(ctx, night(newest-1)))
		before := n.files("index/*")
		if n.prune(); !slices.Equal(before, n.files("index/*")) {
			pruning = append(pruning, run)
		}
	}
	if reading = slices.Compact(reading); !slices.Equal(reading, []int{0, 4}) || !slices.Equal(pruning, []int{2, 4}) {
		t.Errorf("the runs %v read back, and %v prune", reading, pruning)
	}
	n.holdsNights(1)
	n.restores(newest, rowsOf(newest))
}

// unlisted is a storage that fails to list names.
type unlisted struct{ store.Store }

func (unlisted) ListNames(context.Context, string) ([]string, error) { return nil, io.ErrUnexpectedEOF }

func TestUpkeepThatFailsIsRepeated(t *testing.T) {
	t.Parallel()
	n := newNights(t, 2)
	succeeds(t, n.Remove(ctx, night(1)))
	good, hasRead := n.store, false
	n.store, n.opts.Upkeep, n.opts.Reads = unlisted{good}, DailyTaskDir(t.TempDir()), func(int64) { hasRead = true }
	_ = n.ReadBackDailyPortion(ctx, "w1")
	_, _ = n.PruneSnapshots(ctx, true)
	n.store = good
	if succeeds(t, n.ReadBackDailyPortion(ctx, "w1")); !hasRead {
		t.Error("the day's share is not read")
	}
	n.prune()
	n.holdsNights(1)
}

func TestLocalCopiesHideNoDamage(t *testing.T) {
	t.Parallel()
	n := newNights(t, 0)
	bucket, copies := newMemoryStore("place/"), t.TempDir()
	n.opts.View, n.opts.Reuse, n.opts.CopiesDir, n.opts.Upkeep = new(View), ReuseAnswers, copies, DailyTaskDir(t.TempDir())
	n.store = n.withView(bucket)
	stored := n.backUp(1)
	repo := n.resticRepository(stored.Snapshot.Repository, n.password)
	check := func() error { return repo.CheckSnapshotStructure(ctx, stored.Snapshot.ID) }
	objects, err := bucket.List(ctx, repo.Prefix)
	succeeds(t, errors.Join(err, check()))
	if files, _ := filepath.Glob(filepath.Join(copies, "*", "*")); len(files) < len(objects)-2 {
		t.Fatalf("%d copies of %d objects", len(files), len(objects))
	}
	for _, o := range objects {
		good, err := store.ReadAll(ctx, bucket, o.Key, o.Size)
		succeeds(t, errors.Join(err, store.WriteAll(ctx, bucket, o.Key, make([]byte, o.Size))))
		if strings.Contains(o.Key, "/data/") { // the bytes of a pack are for the read-back
			succeeds(t, bucket.Remove(ctx, o.Key))
		}
		if err := check(); !errors.Is(err, restic.ErrDamaged) {
			t.Errorf("%s: %v", o.Key, err)
		}
		succeeds(t, store.WriteAll(ctx, bucket, o.Key, good))
	}
}

func TestNoBackupBuildsOnSuspectData(t *testing.T) {
	t.Parallel()
	for _, fate := range []string{"whole", "overwritten", "unread"} {
		n := newNights(t, 0)
		n.opts.Upkeep = DailyTaskDir(t.TempDir())
		first := n.backUp(1).Snapshot.Repository
		succeeds(t, n.ReadBackDailyPortion(ctx, "w1"))
		if fate == "overwritten" {
			packs, err := n.store.List(ctx, n.resticRepository(first, "").Prefix+"data/")
			succeeds(t, err)
			largest := slices.MaxFunc(packs, func(a, b store.Object) int { return int(a.Size - b.Size) })
			succeeds(t, store.WriteAll(ctx, n.store, largest.Key, make([]byte, largest.Size)))
		}
		if succeeds(t, n.MarkResticRepositoriesSuspect(ctx)); fate != "unread" {
			succeeds(t, n.ReadBackDailyPortion(ctx, "w1"))
		}
		if isContinued := n.backUp(2).Snapshot.Repository == first; isContinued != (fate == "whole") {
			t.Errorf("%s: the restic repository is continued: %t", fate, isContinued)
		}
		n.restores(2, rowsOf(2))
	}
}
