package wal

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// Checked is the result of reading back some batches.
type Checked struct {
	// NewDamage is the damage that was not known.
	NewDamage []*repository.WALDamageError
	// UnreadSince is the time of the first batch that the storage has not returned, or zero.
	UnreadSince time.Time
}

// ReadBack compares the batches of a database that no earlier call has read with their manifests, except those from before
// a time. It records the results in the repository. It needs no identity.
func ReadBack(ctx context.Context, repo *repository.Repository, database string, since time.Time) (result Checked, _ error) {
	streams, failure := repo.WAL().Streams(ctx, database)
	for _, s := range streams {
		batches := uncheckedBatches(s, since)
		done, err := result.check(ctx, repo, &s.WALStream, batches)
		if done > 0 {
			recording, cancel := wait.Cleanup(ctx)                           // A run that is out of time keeps its progress.
			_ = repo.WAL().RecordCheckedUpTo(recording, &s, batches[done-1]) // Otherwise the next run reads them again.
			cancel()
		}
		failure = cmp.Or(failure, err)
	}
	return result, failure
}

func uncheckedBatches(s repository.StoredStream, since time.Time) []state.WALBatch {
	first := 0
	for i, b := range s.Batches { // A partial batch has no time, and belongs to the run of the next one that has.
		if b.Intact() == s.LastChecked || !b.Until.IsZero() && b.Until.Before(since) {
			first = i + 1
		}
	}
	return lists.Filter(s.Batches[first:], state.WALBatch.HasSegments)
}

// RecheckDamage reads back the batches of a database that a repository has marked as damaged. Those that are intact again
// count from then on.
func RecheckDamage(ctx context.Context, repo *repository.Repository, database string) error {
	streams, failure := repo.WAL().Streams(ctx, database)
	for _, s := range streams {
		damaged := lists.Filter(s.Batches, func(b state.WALBatch) bool { return b.IsDamaged })
		_, err := new(Checked).check(ctx, repo, &s.WALStream, damaged)
		failure = cmp.Or(failure, err)
	}
	return failure
}

// check reads back batches of a stream. done counts those before the first whose result the repository lacks.
func (c *Checked) check(
	ctx context.Context, repo *repository.Repository, s *state.WALStream, batches []state.WALBatch,
) (done int, failure error) {
	results := parallel.Map(batches, store.MaxConcurrentReads, func(b state.WALBatch) error {
		return repo.WAL().CheckBatch(ctx, s, b)
	})
	done = len(batches)
	for i, err := range results {
		switch damage, isDamaged := errors.AsType[*repository.WALDamageError](err); {
		case isDamaged && !batches[i].IsDamaged:
			if c.NewDamage = append(c.NewDamage, damage); damage.Unrecorded != nil {
				done = min(done, i)
			}
		case err == nil || isDamaged:
		case !errors.Is(err, fs.ErrNotExist): // Otherwise a prune has deleted it, or the listing shows it as damaged.
			done, failure, c.UnreadSince = min(done, i), cmp.Or(failure, err), cmp.Or(c.UnreadSince, batches[i].Until)
		}
	}
	return done, failure
}

func isDamage(err error) bool { return errors.As(err, new(*repository.WALDamageError)) }
