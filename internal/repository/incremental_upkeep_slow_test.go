//go:build slow

package repository

import (
	"os"
	"slices"
	"testing"
	"time"
)

func TestOneOf24RunsReadsBackAndPrunes(t *testing.T) {
	t.Parallel()
	n := newNights(t, 1)
	for run := 1; run <= 24; run++ {
		isNewDay, hasRead := run == 24, false
		n.opts.SkipsUpkeep, n.opts.Reads = !isNewDay, func(int64) { hasRead = true }
		succeeds(t, n.ReadShare(ctx, "w1"))
		if n.opts.Reads = nil; hasRead != isNewDay {
			t.Errorf("run %d reads back: %v", run, hasRead)
		}
		n.backUp(run + 1)
		succeeds(t, n.Remove(ctx, night(run)))
		before := n.files("index/*")
		n.prune()
		if hasPruned := !slices.Equal(before, n.files("index/*")); hasPruned != isNewDay {
			t.Errorf("run %d prunes: %v", run, hasPruned)
		}
	}
	n.holdsNights(1)
	n.restores(25, rowsOf(25))
}

func TestReleasedDataWaitADayAtMostForUpkeep(t *testing.T) {
	t.Parallel()
	n := newNights(t, 2)
	n.opts.SkipsUpkeep = true
	succeeds(t, n.Remove(ctx, night(1)))
	n.prune()
	succeeds(t, os.Chtimes(n.files("requeen-released")[0], time.Time{}, time.Now().Add(-23*time.Hour)))
	n.prune()
	n.holdsNights(2)
	n.after(2 * time.Hour)
	n.prune()
	n.holdsNights(1)
}

func TestACopyWithoutUpkeepChecksOnlyItsSnapshot(t *testing.T) {
	t.Parallel()
	from := newNights(t, 1)
	to := from.elsewhere(true)
	to.opts.SkipsUpkeep = true
	succeeds(t, to.copyFrom(from, 1))
	to.restores(1, rowsOf(1))
	repo, id := to.restic(to.last.Snapshot.Repository, ""), to.last.Snapshot.ID
	if share, err := to.readBack(ctx, repo, id, to.dailyShares()); err != nil || share.Bytes > 0 {
		t.Errorf("%+v, %v", share, err)
	}
	succeeds(t, os.Remove(to.files("snapshots/*")[0]))
	if _, err := to.readBack(ctx, repo, id, to.dailyShares()); err == nil {
		t.Error("a missing snapshot passes")
	}
}
