package observation

import (
	"context"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
	"github.com/requeen/requeen/plan/document"
)

// DecryptTableNamesForRestore decrypts the names of the tables from before a loss, for each copy that a plan restores and that
// has lost rows. It reports whether st has changed. Without the names, a plan names only the source.
func DecryptTableNamesForRestore(ctx context.Context, ws *workspace.Workspace, p *document.Plan, st *state.State) (hasChanged bool) {
	for _, step := range lists.Filter(p.Steps, document.Step.RestoresSource) {
		b := workspace.BackupRef{Repository: step.Repository, ID: step.DataRestore.Backup}.FindInObservation(st)
		source, _ := state.SplitSourceAndRestoreTarget(step.DataRestore.Kind + "." + step.DataRestore.Name)
		if b == nil || !b.Holds(source) || !b.Source(source).HasLostRows() {
			continue
		}
		if addTableNames(ctx, ws, st, workspace.BackupRef{Repository: step.Repository, ID: b.Source(source).LostSince}) {
			hasChanged = true
		}
	}
	return hasChanged
}

// DecryptTableNamesForAlarms decrypts the names of the tables that the alarms and changes of each block's newest backup refer
// to, if this machine has the identity, and looks for those losses in the stored WAL. made lists backups that are newer
// than st. It does nothing if st is nil.
func DecryptTableNamesForAlarms(ctx context.Context, ws *workspace.Workspace, st *state.State, made []state.Backup) {
	if st == nil {
		return
	}
	findLossesInWAL(ctx, ws, st, made)
	for _, r := range st.Repositories {
		isWanted := map[string]bool{}                      // by the backup's ID
		hasNewer := map[string]bool{}                      // by the block's name
		for _, b := range slices.Concat(made, r.Backups) { // the newest first
			isNewest := !hasNewer[b.Backup] && b.Kind == state.KindRegular
			if isNewest {
				hasNewer[b.Backup] = true
			}
			if isNewest && slices.ContainsFunc(b.Data, state.BackupData.HasCorruptPages) {
				addTableNames(ctx, ws, st, workspace.BackupRef{Repository: r.Name, ID: b.ID})
			}
			if isWanted[b.ID] && !addTableNames(ctx, ws, st, workspace.BackupRef{Repository: r.Name, ID: b.ID}) {
				break
			}
			for _, change := range b.Changes {
				if isNewest && change.Kind == state.RowsPurged {
					isWanted[change.Before] = true
				}
			}
			for _, d := range b.Data {
				if d.HasLostRows() && (isNewest || isWanted[b.ID]) {
					isWanted[d.LostSince] = true
				}
			}
		}
	}
}

// addTableNames adds the names of one backup's tables to st, and reports whether it has succeeded.
func addTableNames(ctx context.Context, ws *workspace.Workspace, st *state.State, ref workspace.BackupRef) bool {
	b, declared := ref.FindInObservation(st), ws.Config().Repository(ref.Repository)
	if b == nil || declared == nil {
		return false
	}
	repo, err := ws.OpenObservedRepository(ctx, *declared)
	if err != nil {
		return false
	}
	*b, err = contents.WithDecryptedTableNames(ctx, repo, *b)
	_ = repo.Close()
	return err == nil
}
