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
	"github.com/requeen/requeen/internal/state"
)

// ReadBack compares the batches of a database that were stored since a time with their manifests. It records the results in
// the repository, and returns the damage that was not known. It needs no identity.
func ReadBack(
	ctx context.Context, repo *repository.Repository, database string, since time.Time,
) ([]*repository.WALDamageError, error) {
	return checkBatches(ctx, repo, database, func(batches []state.WALBatch) []state.WALBatch {
		first := 0
		for i, b := range batches { // A partial batch has no time, and belongs to the run of the next one that has.
			if !b.Until.IsZero() && b.Until.Before(since) {
				first = i + 1
			}
		}
		return lists.Filter(batches[first:], state.WALBatch.HasSegments)
	})
}

// RecheckDamage reads back the batches of a database that a repository has marked as damaged. Those that are intact again
// count from then on.
func RecheckDamage(ctx context.Context, repo *repository.Repository, database string) error {
	_, err := checkBatches(ctx, repo, database, func(batches []state.WALBatch) []state.WALBatch {
		return lists.Filter(batches, func(b state.WALBatch) bool { return b.IsDamaged })
	})
	return err
}

// checkBatches reads back the batches that choose returns for each stream.
func checkBatches(
	ctx context.Context, repo *repository.Repository, database string, choose func([]state.WALBatch) []state.WALBatch,
) (newDamage []*repository.WALDamageError, failure error) {
	streams, err := repo.WAL().Streams(ctx, database)
	if err != nil {
		return nil, err
	}
	for _, s := range streams {
		batches := choose(s.Batches)
		results := parallel.Map(batches, store.MaxConcurrentReads, func(b state.WALBatch) error {
			return repo.WAL().CheckBatch(ctx, &s.WALStream, b)
		})
		for i, err := range results {
			switch damage, isDamaged := errors.AsType[*repository.WALDamageError](err); {
			case isDamaged && !batches[i].IsDamaged:
				newDamage = append(newDamage, damage)
			case !isDamaged && !errors.Is(err, fs.ErrNotExist): // Otherwise a prune has deleted it since the listing.
				failure = cmp.Or(failure, err)
			}
		}
	}
	return newDamage, failure
}

func isDamage(err error) bool { return errors.As(err, new(*repository.WALDamageError)) }
