package operation

import (
	"context"

	"github.com/requeen/requeen/internal/catalog"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// nameLostTables decrypts the names of the tables from before a loss, for each restored copy that has lost rows. It
// reports whether st has changed. Without the names a plan names only the source.
func (s *Session) nameLostTables(ctx context.Context, p *plan.Plan, st *state.State) (hasChanged bool) {
	for _, step := range lists.Filter(p.Steps, plan.Step.RestoresSource) {
		b, cfg := backupIn(st, backupAt{step.Repository, step.DataRestore.Backup}), s.cfg.Repository(step.Repository)
		source, _ := state.SplitRenamed(step.DataRestore.Kind + "." + step.DataRestore.Name)
		if b == nil || cfg == nil || !b.Holds(source) || !b.Source(source).HasLostRows() {
			continue
		}
		before := backupIn(st, backupAt{step.Repository, b.Source(source).LostSince})
		if before == nil {
			continue
		}
		if repo, err := repository.Open(ctx, catalog.RepositoryOptions(s.cfg, *cfg, s.journal)); err == nil {
			*before, err = effects.WithTableNames(ctx, repo, *before)
			hasChanged = hasChanged || err == nil
			_ = repo.Close()
		}
	}
	return hasChanged
}
