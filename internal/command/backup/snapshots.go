package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/lock"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// pruneSnapshots removes the incremental data of backups that are gone. What stays only takes room, so it fails no command.
func (s *Commands) pruneSnapshots(ctx context.Context, repo *repository.Repository) {
	notes, err := repo.PruneSnapshots(ctx, true)
	if err != nil {
		notes = append(notes, err.Error())
	}
	for _, note := range notes {
		fmt.Fprintf(s.Err, "Note: %s\n", terminal.ShownText(note))
	}
}

// removeWithoutRoom removes a backup from a full repository under the cluster's lock. Its incremental data
// go under the repository's lock too, if there is room for that by then.
func (s *Commands) removeWithoutRoom(ctx context.Context, repo *repository.Repository, b *state.Backup, o lock.Options) error {
	if err := repo.RemoveWithoutRoom(ctx, b.ID, o); err != nil || !slices.ContainsFunc(b.Stored, state.StoredObject.InRestic) {
		return err
	}
	err := s.under(ctx, func() (apply.Lock, error) { return repo.Lock().Acquire(ctx, o) }, func(ctx context.Context) error {
		s.pruneSnapshots(ctx, repo)
		return nil
	})
	if errors.Is(err, repoerr.ErrNoSpace) {
		fmt.Fprintln(s.Err, "Note: the backup's incremental data was not deleted, because pruning needs free space. "+
			"Remove another backup, or first free a megabyte on the repository's storage.")
		return nil
	}
	return err
}

// snapshotWords says what a check has proved of a source that restic holds.
func snapshotWords(c repository.SnapshotCheck) string {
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
