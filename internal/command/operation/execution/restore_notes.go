package execution

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// restoreNoteTimeout limits the wait for one repository, because the restored services may still be stopped.
const restoreNoteTimeout = 15 * time.Second

// noteRestores stores the notes of a plan's restores, which the run has not stored yet, in each repository with backups.
func (a *activeRun) noteRestores(ctx context.Context, seen *state.State, done *document.Plan, reverted []state.RevertedPart) {
	notes := lists.Filter(document.RestoreNotes(done, seen, reverted), func(n state.RestoreNote) bool {
		return !slices.Contains(a.notedRestores, n.ID)
	})
	if len(notes) == 0 || a.ws.AsOf != "" || a.ws.NoLock {
		return
	}
	for _, declared := range a.ws.Config().Repositories {
		listed := seen.Repository(declared.Name)
		if listed == nil || declared.IsReadOnly || len(listed.Backups) == 0 {
			continue
		}
		if err := a.storeRestoreNotes(ctx, declared, notes, listed.Backups[len(listed.Backups)-1].TakenAt); err != nil {
			a.ws.Warn(fmt.Sprintf("This restore could not be noted in repository %q", declared.Name), err)
		}
	}
	a.notedRestores = append(a.notedRestores, lists.Map(notes, func(n state.RestoreNote) string { return n.ID })...)
}

func (a *activeRun) storeRestoreNotes(
	ctx context.Context, declared schema.Repository, notes []state.RestoreNote, oldestBackup time.Time,
) error {
	ctx, cancel := context.WithTimeout(ctx, restoreNoteTimeout)
	defer cancel()
	repo, err := a.ws.OpenRepository(ctx, declared)
	if err != nil {
		return err
	}
	defer func() { _ = repo.Close() }()
	return repo.NoteRestores(ctx, notes, oldestBackup)
}
