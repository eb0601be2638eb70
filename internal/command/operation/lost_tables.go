package operation

import (
	"cmp"
	"context"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/plan"
)

// nameLostTables decrypts the names of the tables from before a loss, for each restored copy that has lost rows. It
// reports whether st has changed. Without the names a plan names only the source.
func (s *Session) nameLostTables(ctx context.Context, p *plan.Plan, st *state.State) (hasChanged bool) {
	for _, step := range lists.Filter(p.Steps, plan.Step.RestoresSource) {
		b := backupIn(st, backupAt{step.Repository, step.DataRestore.Backup})
		source, _ := state.SplitRenamed(step.DataRestore.Kind + "." + step.DataRestore.Name)
		if b != nil && b.Holds(source) && b.Source(source).HasLostRows() {
			hasChanged = s.nameTables(ctx, st, backupAt{step.Repository, b.Source(source).LostSince}) || hasChanged
		}
	}
	return hasChanged
}

// nameReportedTables decrypts the names for the alarms and changes in each block's newest backup, where the identity is at hand.
func (s *Session) nameReportedTables(ctx context.Context, st *state.State, made []state.Backup) {
	for _, r := range cmp.Or(st, &state.State{}).Repositories {
		isWanted, hasNewer := map[string]bool{}, map[string]bool{}
		for _, b := range slices.Concat(made, r.Backups) { // the newest first
			isNewest := !hasNewer[b.Backup] && b.Kind == state.KindRegular
			hasNewer[b.Backup] = hasNewer[b.Backup] || isNewest
			if isWanted[b.ID] && !s.nameTables(ctx, st, backupAt{r.Name, b.ID}) {
				break
			}
			for _, c := range b.Changes {
				isWanted[c.Before] = isWanted[c.Before] || isNewest && c.Kind == state.RowsPurged
			}
			for _, d := range b.Data {
				isWanted[d.LostSince] = isWanted[d.LostSince] || d.HasLostRows() && (isNewest || isWanted[b.ID])
			}
		}
	}
}

// nameTables reports whether it has added the names of a backup's tables to st.
func (s *Session) nameTables(ctx context.Context, st *state.State, at backupAt) bool {
	b, cfg := backupIn(st, at), s.cfg.Repository(at.repository)
	if b == nil || cfg == nil {
		return false
	}
	repo, err := repository.Open(ctx, s.RepositoryOptions(s.cfg, *cfg, s.journal))
	if err == nil {
		*b, err = contents.WithTableNames(ctx, repo, *b)
		_ = repo.Close()
	}
	return err == nil
}
