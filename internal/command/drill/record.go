package drill

import (
	"context"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// recordProofUnlessSuperseded stores the result of a manual drill in the repository, and only warns if that fails. It
// skips the result if a newer good backup exists, because the result then says nothing about the application's current
// state.
func (s *Driller) recordProofUnlessSuperseded(ctx context.Context, repo *repository.Repository, p state.Proof) {
	if s.AsOf != "" {
		return
	}
	backups, err := repo.List(ctx)
	isOutdated := slices.ContainsFunc(backups, func(b state.Backup) bool {
		isGood := b.Kind == state.KindRegular && b.Problem == nil && len(b.Suspect) == 0
		isNewer := b.ID > p.Backup && b.UploadedAt.Before(p.At.Add(-p.Took))
		return isGood && isNewer && state.IncludesApplication(b.Only, p.Application)
	})
	p.Spent = 0
	if isOutdated {
		_, _ = fmt.Fprintln(s.Err, "status will not show this result, because there is a newer backup.")
	} else if err == nil {
		err = repo.RecordDrillResult(ctx, p)
	}
	if err != nil {
		s.Warn("The drill of "+p.Application+" was not recorded", err)
	}
}
