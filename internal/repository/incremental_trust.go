package repository

import (
	"context"
	"errors"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/restic"
)

// RetireCompromisedResticRepositories retires all restic repositories of the cluster after a break-in. Every node then
// starts a new one, and every new host gets a new password. An intruder may have changed the existing files, and knows
// their passwords.
func (r *Repository) RetireCompromisedResticRepositories(ctx context.Context) error {
	return r.markAllResticRepositories(ctx, "the cluster was recovered with -as-of",
		restic.MarkRetired, restic.MarkPasswordExposed)
}

// MarkResticRepositoriesSuspect marks all restic repositories of the cluster as possibly overwritten. No new backup
// builds on one until all of its files have been read back.
func (r *Repository) MarkResticRepositoriesSuspect(ctx context.Context) error {
	r.opts.Upkeep.markAllTasksDue()
	return r.markAllResticRepositories(ctx, "backups have vanished, or were restored with -as-of", restic.MarkSuspect)
}

// markAllResticRepositories sets the markers in every restic repository of the cluster, with why as their content.
func (r *Repository) markAllResticRepositories(ctx context.Context, why string, marks ...restic.MarkerFileName) error {
	names, err := r.store.ListNames(ctx, r.resticKeyPrefix())
	for _, name := range lists.Filter(names, resticNamePattern.MatchString) {
		for _, m := range marks {
			err = errors.Join(err, r.resticRepository(name, "").SetMark(ctx, m, why))
		}
	}
	return err
}

// verifyFullyIfSuspect verifies all files of a restic repository that has restic.MarkSuspect, and removes the marker if
// they are intact. It does nothing for any other repository.
func (r *Repository) verifyFullyIfSuspect(ctx context.Context, repo restic.Repository) error {
	marks, err := repo.Marks(ctx)
	if err != nil || !marks.Has(restic.MarkSuspect) {
		return err
	}
	if _, err = repo.ReadBackPortions(ctx, r.clock.Now(), 1, func(int64) int64 { return 1 }, r.opts.Reads); err == nil {
		_ = repo.ClearMark(ctx, restic.MarkSuspect) // if the marker stays, the node starts a new restic repository
	}
	return err
}
