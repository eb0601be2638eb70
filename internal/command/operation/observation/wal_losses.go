package observation

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

// walSearchTimeout limits the search for all losses together. Without a result, an alarm points to backup history.
const walSearchTimeout = 20 * time.Second

// findLossesInWAL sets st.WALLosses to the transactions that have caused the losses which the newest backups report. It needs
// no identity. made lists backups that are newer than st.
func findLossesInWAL(ctx context.Context, ws *workspace.Workspace, st *state.State, made []state.Backup) {
	if st.WALLosses = nil; !cluster.StoresWAL(ws.Config()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, walSearchTimeout)
	defer cancel()
	backups := slices.Clone(made)
	for _, r := range st.Repositories {
		backups = append(backups, r.Backups...)
	}
	for _, lost := range verdict.LostRowsOfNewestBackups(backups) {
		if loss := findLoss(ctx, ws, lost); loss != nil {
			loss.Source, loss.Backup = lost.Source, lost.Before
			st.WALLosses = append(st.WALLosses, *loss)
		}
	}
}

func findLoss(ctx context.Context, ws *workspace.Workspace, lost verdict.LostRows) *state.WALLoss {
	var repositories []*repository.Repository
	names := cluster.WALRepositories(ws.Config(), lost.Database)
	for _, declared := range ws.Config().Repositories {
		if !slices.Contains(names, declared.Name) {
			continue
		}
		if repo, err := ws.OpenRepository(ctx, declared); err == nil {
			repositories = append(repositories, repo)
		}
	}
	if len(repositories) == 0 {
		return nil
	}
	history, err := wal.ReadPublicHistory(ctx, lost.Database, lost.Since, lost.Until, repositories...)
	for _, repo := range repositories {
		_ = repo.Close()
	}
	if err != nil {
		return nil
	}
	return history.FirstLoss(lists.SortedUnique(lost.Marks))
}
