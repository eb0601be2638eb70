package operation

import (
	"context"

	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
)

// recordProof stores the result of a drill. A repository that takes none is a warning.
func (s *Session) recordProof(ctx context.Context, repo *repository.Repository, p state.Proof) {
	if err := repo.RecordProof(ctx, p); err != nil {
		s.warnOf("The drill of "+p.Application+" was not recorded", err)
	}
}
