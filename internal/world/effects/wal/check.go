package wal

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/repository"
)

// RecheckDamage reads back the batches of a database that a repository has marked as damaged. Those that are intact again
// count from then on.
func RecheckDamage(ctx context.Context, repo *repository.Repository, database string) error {
	streams, err := repo.WAL().Streams(ctx, database)
	if err != nil {
		return err
	}
	for _, s := range streams {
		for _, b := range s.Batches {
			if !b.IsDamaged {
				continue
			}
			if err := repo.WAL().CheckBatch(ctx, &s.WALStream, b); err != nil && !isDamage(err) {
				return err
			}
		}
	}
	return nil
}

func isDamage(err error) bool { return errors.As(err, new(*repository.WALDamageError)) }
