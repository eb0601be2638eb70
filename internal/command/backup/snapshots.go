package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// pruneDataOfRemovedBackups deletes the incremental data of backups that have been removed. A failure is only printed as a note,
// because leftover data costs nothing but space.
func (s *Commands) pruneDataOfRemovedBackups(ctx context.Context, repo *repository.Repository) {
	notes, err := repo.PruneSnapshots(ctx, true)
	if err != nil {
		notes = append(notes, err.Error())
	}
	for _, note := range notes {
		fmt.Fprintf(s.Err, "Note: %s\n", layout.Plain(note))
	}
}

// removeFromOutOfSpaceRepository removes a backup from a repository that has no space for a lock. The caller must hold the
// cluster's lock. If the removal frees enough space for the repository's lock, the backup's incremental data is pruned
// under that lock.
func (s *Commands) removeFromOutOfSpaceRepository(
	ctx context.Context, repo *repository.Repository, b *state.Backup, o lock.Options,
) error {
	if err := repo.RemoveWithoutRoom(ctx, b.ID, o); err != nil {
		return err
	}
	if !slices.ContainsFunc(b.Stored, state.StoredObject.InRestic) {
		return nil
	}
	acquire := func() (ports.Lock, error) { return repo.Lock().Acquire(ctx, o) }
	err := s.withLock(ctx, acquire, func(ctx context.Context) error {
		s.pruneDataOfRemovedBackups(ctx, repo)
		return nil
	})
	if errors.Is(err, repoerr.ErrNoSpace) {
		fmt.Fprintln(s.Err, "Note: the backup's incremental data was not deleted, because pruning needs free space. "+
			"Remove another backup, or first free a megabyte on the repository's storage.")
		return nil
	}
	return err
}

// describeSnapshotCheck returns a line that describes what the verification of a source stored in restic has
// established.
func describeSnapshotCheck(c repository.SnapshotCheck) string {
	if c.Damage != "" {
		return fmt.Sprintf("%s: all its data was decrypted and is intact, though %s", c.Source, c.Damage)
	}
	read := fmt.Sprintf("%s: all files of its restic repository are unchanged (%s)", c.Source, words.Size(c.Bytes))
	if c.Shares > 1 {
		read = fmt.Sprintf("%s: part %d of %d of its restic repository is unchanged (%s); "+
			"to read everything, verify on %d consecutive days or add -read-all",
			c.Source, c.Share, c.Shares, words.Size(c.Bytes), c.Shares)
	}
	switch {
	case c.Decrypted:
		return read + "; all its data was decrypted"
	case c.Opened:
		return read + "; no chunk is missing"
	}
	return read + "; a missing chunk can only be detected with the key (identity)"
}
