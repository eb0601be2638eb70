package repository

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/restic"
)

// Distrust makes every node begin a new restic repository, and every new host choose a new password. An intruder
// may have changed the files that are there, and knows their passwords.
func (r *Repository) Distrust(ctx context.Context) error {
	return r.markAll(ctx, "the cluster was recovered with -as-of", restic.Retired, restic.Foreign)
}

// Suspect lets no backup build on the present restic repositories until they were read back in full.
func (r *Repository) Suspect(ctx context.Context) error {
	r.opts.Upkeep.reset()
	return r.markAll(ctx, "backups have vanished, or were restored with -as-of", restic.Suspect)
}

func (r *Repository) markAll(ctx context.Context, why string, marks ...restic.Mark) error {
	names, err := r.store.Names(ctx, r.resticPrefix())
	for _, name := range lists.Filter(names, resticName.MatchString) {
		for _, m := range marks {
			err = errors.Join(err, r.restic(name, "").Set(ctx, m, why))
		}
	}
	return err
}

// readIfSuspect reads all files of a restic repository that has the mark Suspect, and clears the mark if they are whole.
func (r *Repository) readIfSuspect(ctx context.Context, repo restic.Repository) error {
	marks, err := repo.Marks(ctx)
	if err != nil || !marks.Has(restic.Suspect) {
		return err
	}
	if _, err = repo.ReadBack(ctx, r.clock.Now(), 1, func(int64) int64 { return 1 }, r.opts.Reads); err == nil {
		_ = repo.Clear(ctx, restic.Suspect) // if the mark stays, the node begins a new restic repository
	}
	return err
}
