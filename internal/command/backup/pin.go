package backup

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
)

// Pin protects a backup from removal by the keep rules.
func (s *Commands) Pin(ctx context.Context, id, reason string) error {
	pin := state.Pin{At: s.Now().UTC().Truncate(time.Second), Reason: reason}
	return s.changePinInAllRepositories(ctx, id, "pinned", func(ctx context.Context, r *repository.Repository, id string) error {
		return r.Pin(ctx, id, pin)
	})
}

// Unpin removes a backup's pin, so that the keep rules apply to the backup again.
func (s *Commands) Unpin(ctx context.Context, id string) error {
	return s.changePinInAllRepositories(ctx, id,
		"not pinned", func(ctx context.Context, r *repository.Repository, id string) error {
			return r.Unpin(ctx, id)
		})
}

// changePinInAllRepositories calls change for each repository, and prints the repositories in which the backup is now in newState
// ("pinned" or "not pinned"). It continues after a repository fails.
func (s *Commands) changePinInAllRepositories(
	ctx context.Context, id, newState string, change func(context.Context, *repository.Repository, string) error,
) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	open, err := s.OpenRepositories(ctx, s.OnlyRepositoryName, "")
	if err != nil {
		return err
	}
	_, b, err := open.FindWhole(ctx, id, canBeRestored)
	if err != nil {
		return err
	}
	if newState == "pinned" && !canBeRestored(&b) {
		fmt.Fprintf(s.Err, "Warning: backup %s is not known to be restorable. To check it: %s\n",
			b.ID, s.WithGlobalFlags("requeen backup verify "+b.ID))
	}
	var names []string
	var failures []error
	for _, repo := range open.RepositoriesInConfigOrder() {
		err := change(ctx, repo, b.ID)
		switch {
		case err == nil:
			names = append(names, repo.Name())
		case !errors.Is(err, repoerr.ErrNotFound):
			failures = append(failures, err)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(s.Out, "Backup %s is %s in %s.\n", b.ID, newState, describeRepositories(names))
	}
	return errors.Join(failures...)
}

// describeRepositories formats names for a message, such as: repositories "local" and "offsite".
func describeRepositories(names []string) string {
	return words.Plural(len(names), "repository ", "repositories ") + words.List(lists.Map(names, strconv.Quote))
}
