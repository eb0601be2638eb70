package source

import (
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"path"
	"time"

	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/world/helper/changes"
	"github.com/requeen/requeen/internal/world/host"
)

// The helper keeps these files for an undo in undo/BACKUP-ID of the host's state directory:
//
//	FOLDER.baseline   a savedSource for each source, from before restic read it
//	changes/list      a changeCheckResult for each source that had changed by the stop, by folder
//	changes/files/    the copies of the changed files
//	unchanged/        empty, and in place of all others if nothing had changed
//
// The directory changes appears by a rename, once all of it is on the disk. list.sh reports it, and also unchanged.
const (
	undosDir          = "undo"
	baselineSuffix    = ".baseline"
	caughtChangesDir  = "changes"
	caughtChangesList = "list"
	caughtCopiesDir   = "files"
	unchangedDir      = "unchanged"
)

// undoChangesKept is the age at which the files of an undo are removed from a host. The undo itself has expired by then.
const undoChangesKept = 30 * 24 * time.Hour

// savedSource is what a later helper needs to find the changes of a source.
type savedSource struct {
	Observed observeRequest
	Place    host.LocalBackupSource
	Baseline changes.SavedBaseline
}

func (h *helperServer) undoDir(backupID string) string {
	return path.Join(path.Dir(path.Dir(h.workDir)), undosDir, path.Base(backupID))
}

// saveBaseline keeps the baseline of a source for catchChanges. Without it the source is read again after the stop, so a
// failure is not an error.
func (h *helperServer) saveBaseline(q observeRequest, t *trackedSource) {
	dir := h.undoDir(q.UndoID)
	if q.Source.Witness == "" && os.MkdirAll(dir, 0o700) == nil { // Nothing holds a volume mounted after the stop.
		_ = writeGob(path.Join(dir, q.Folder+baselineSuffix), savedSource{q, t.localSource, t.SaveBaseline()})
	}
}

// catchChanges copies what has changed in some sources since their baselines were saved, and reports whether anything has.
func (h *helperServer) catchChanges(ctx context.Context, q undoRequest) (hasChanges bool, _ error) {
	dir := h.undoDir(q.BackupID)
	caught, partial := path.Join(dir, caughtChangesDir), path.Join(dir, "partial")
	copies := path.Join(partial, caughtCopiesDir)
	defer func() { _ = os.RemoveAll(partial) }()
	if err := errors.Join(os.RemoveAll(partial), os.MkdirAll(copies, 0o700)); err != nil {
		return false, err
	}
	results, failures := parallel.MapWithErrors(q.Folders, parallel.Unlimited, func(folder string) (changeCheckResult, error) {
		return copyChangesSinceBaseline(ctx, path.Join(dir, folder+baselineSuffix), copies)
	})
	if err := errors.Join(failures...); err != nil {
		return false, err
	}
	changed := map[string]changeCheckResult{}
	for i, result := range results {
		if len(result.Changes) > 0 {
			changed[q.Folders[i]] = result
		}
	}
	if len(changed) == 0 {
		return false, errors.Join(os.RemoveAll(dir), os.MkdirAll(path.Join(dir, unchangedDir), 0o700), syncDirectory(dir))
	}
	err := writeGob(path.Join(partial, caughtChangesList), changed)
	if err == nil {
		err = errors.Join(os.RemoveAll(caught), changes.SyncFileSystemOf(partial))
	}
	if err == nil {
		err = os.Rename(partial, caught)
	}
	if err == nil {
		err = syncDirectory(dir)
	}
	return true, err
}

// copyChangesSinceBaseline copies the changed files of a source whose users are stopped. It fails if the files keep changing.
func copyChangesSinceBaseline(ctx context.Context, baselineFile, copies string) (a changeCheckResult, _ error) {
	var saved savedSource
	if err := readGob(baselineFile, &saved); err != nil {
		return a, err
	}
	var stats *fileStatsCounter
	s := saved.Place.ChangeDetectionSource()
	s.NewPerWalkFileCallback = func() func(changes.File) {
		stats = newFileStatsCounter(saved.Observed.MayShrink, saved.Observed.Owned...)
		return stats.countWalkedFile
	}
	t, err := changes.OpenSavedBaseline(s, saved.Baseline)
	if err != nil {
		return a, err
	}
	defer t.Close()
	for range copyAttemptsWithoutPause {
		isStill, err := t.CompareAndCopyChanges(ctx, changes.CompareOptions{CopiesDir: copies, IsPaused: true})
		if err != nil {
			return a, err
		}
		if isStill {
			a.Size, a.Census, a.Changes, a.RootName = t.Size, stats.finishWalk(t.Path), t.CopiedOrStaleEntries(), path.Base(t.Path)
			return a, nil
		}
	}
	return a, fmt.Errorf("something keeps writing to %s", t.Path)
}

// prepareCaughtChanges returns the changes that catchChanges has kept, and prepares their copies for restic.
func (h *helperServer) prepareCaughtChanges(backupID string) (changed map[string]changeCheckResult, _ error) {
	caught := path.Join(h.undoDir(backupID), caughtChangesDir)
	if err := readGob(path.Join(caught, caughtChangesList), &changed); err != nil {
		return nil, err
	}
	for _, result := range changed {
		for _, e := range result.Changes {
			if e.Copy == "" {
				continue
			}
			err := os.Link(path.Join(caught, caughtCopiesDir, e.Copy), path.Join(h.workDir, restic.ChangedFilesDir, e.Copy))
			if err != nil {
				return nil, err
			}
		}
	}
	return changed, host.WriteResticArgumentsFile(h.workDir, nil, []string{restic.ChangedFilesDir})
}

// dropChanges removes the files of an undo. The rename keeps half of the changes from passing for all of them.
func (h *helperServer) dropChanges(backupID string) error {
	dir := h.undoDir(backupID)
	_ = os.Rename(path.Join(dir, caughtChangesDir), path.Join(dir, "dropped")) // There may be none.
	return os.RemoveAll(dir)
}

// dropExpiredChanges removes the files of the undos that no run has completed.
func (h *helperServer) dropExpiredChanges() {
	all, _ := os.ReadDir(h.undoDir("."))
	for _, dir := range all {
		if info, err := dir.Info(); err == nil && time.Since(info.ModTime()) > undoChangesKept {
			_ = h.dropChanges(dir.Name()) // The next helper tries again.
		}
	}
}

func writeGob(name string, value any) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(gob.NewEncoder(f).Encode(value), f.Close())
}

func readGob(name string, value any) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(gob.NewDecoder(f).Decode(value), f.Close())
}

func syncDirectory(name string) error {
	dir, err := os.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}
