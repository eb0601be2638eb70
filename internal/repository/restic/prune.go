package restic

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// ContentsSummary summarizes a listing of all files in a restic repository.
type ContentsSummary struct {
	Marks       Marks
	SnapshotIDs []string
	Bytes       int64
	LastWrite   time.Time    // the modification time of the newest file
	KeyFile     store.Object // the key file, whose age is that of the repository

	objects []store.Object
}

// ListContents lists all files of the repository, and returns their summary.
func (r Repository) ListContents(ctx context.Context) (ContentsSummary, error) {
	objects, err := r.Store.List(ctx, r.Prefix)
	c := ContentsSummary{objects: objects}
	for _, o := range objects {
		switch dir, name := path.Split(strings.TrimPrefix(o.Key, r.Prefix)); {
		case dir == "":
			c.Marks = append(c.Marks, name)
		case dir == snapshotsDir+"/" && IsID(name):
			c.SnapshotIDs = append(c.SnapshotIDs, name)
		case dir == keysDir+"/" && IsID(name):
			c.KeyFile = o
		}
		c.Bytes += o.Size
		if o.Modified.After(c.LastWrite) {
			c.LastWrite = o.Modified
		}
	}
	return c, err
}

// UnneededSnapshotIDs returns the IDs of the repository's snapshots that are not in needed.
func (c ContentsSummary) UnneededSnapshotIDs(needed []string) []string {
	return slices.DeleteFunc(slices.Clone(c.SnapshotIDs), func(id string) bool { return slices.Contains(needed, id) })
}

// HasPendingPrune reports whether snapshots were removed, but their data has not been pruned yet.
func (c ContentsSummary) HasPendingPrune() bool { return c.Marks.Has(pruneDueMark) }

// HasTempFiles reports whether there are temporary files of any age.
func (c ContentsSummary) HasTempFiles() bool {
	return slices.ContainsFunc(c.objects, func(o store.Object) bool { return layout.TempFilePattern.MatchString(o.Key) })
}

// RemoveStaleTempFiles removes the temporary files that killed processes have left, if they were last modified before
// the given time.
func (r Repository) RemoveStaleTempFiles(ctx context.Context, c ContentsSummary, before time.Time) error {
	for _, o := range c.objects {
		if layout.TempFilePattern.MatchString(o.Key) && o.Modified.Before(before) {
			if err := r.Store.Remove(ctx, o.Key); err != nil {
				return err
			}
		}
	}
	return nil
}

// RemoveRepository deletes the whole repository, and needs no password. It deletes each file before the files that it refers to,
// so an interrupted removal leaves no dangling references. That matters because a later copy may recreate the
// repository.
func (r Repository) RemoveRepository(ctx context.Context, c ContentsSummary) error {
	dirs := []string{r.Prefix}
	left := slices.Clone(c.objects)
	for _, part := range []string{configFile, snapshotsDir + "/", indexDir + "/", ""} {
		isOfPart := func(o store.Object) bool { return strings.HasPrefix(o.Key, r.Prefix+part) }
		for _, o := range left {
			if !isOfPart(o) {
				continue
			}
			if err := r.Store.Remove(ctx, o.Key); err != nil {
				return err
			}
		}
		if part != "" && slices.ContainsFunc(left, isOfPart) {
			if err := r.Store.SyncDirectory(ctx, path.Dir(r.Prefix+part)+"/"); err != nil {
				return err
			}
		}
		left = slices.DeleteFunc(left, isOfPart)
	}
	packDirs, err := r.Store.ListNames(ctx, r.Prefix+dataDir+"/")
	for _, dir := range []string{dataDir, indexDir, keysDir, locksDir, snapshotsDir} {
		dirs = append(dirs, r.Prefix+dir+"/")
	}
	for _, dir := range packDirs {
		dirs = append(dirs, r.Prefix+dataDir+"/"+dir+"/")
	}
	for _, dir := range slices.Backward(dirs) {
		err = cmp.Or(err, r.Store.RemoveEmptyDirectory(ctx, dir))
	}
	return err
}

// RemoveUnneededSnapshots removes all snapshots that are not in needed, and leaves their data for Prune. It needs no
// password. If the storage forbids deleting new files, restic could not replace its index, so nothing is removed and
// the error is a store.ErrChangeDeclined.
func (r Repository) RemoveUnneededSnapshots(ctx context.Context, c ContentsSummary, needed []string) error {
	err := store.WriteAll(ctx, r.Store, r.Prefix+string(deletionProbeMark), []byte("\n"))
	if err == nil {
		err = r.ClearMark(ctx, deletionProbeMark)
	}
	if err == nil {
		err = r.SetMark(ctx, pruneDueMark, "restic prune is due")
	}
	if err != nil && !repoerr.IsFull(err) { // continue on a full disk, since freeing space is why people remove backups
		return err
	}
	for _, id := range c.UnneededSnapshotIDs(needed) {
		if err := r.Store.Remove(ctx, r.fileKey(snapshotsDir, id)); err != nil {
			return err
		}
	}
	// The removals must be durable before a prune, or a snapshot could reappear without its data.
	return r.Store.SyncDirectory(ctx, r.Prefix+snapshotsDir+"/")
}

// A prune rewrites partly unused packs. It repacks at most 1/maxRepackDivisor of the repository, or minRepackLimitBytes
// bytes if that is more.
const (
	maxRepackDivisor    = 20
	minRepackLimitBytes = 256 << 20
)

// Prune runs restic prune to delete the data that none of the needed snapshots uses. It is safe to interrupt at any
// point.
func (r Repository) Prune(ctx context.Context, c ContentsSummary, needed []string, reads func(int64)) error {
	unused := "10%"
	if c.HasPendingPrune() { // an interrupted prune leaves duplicates, which older restic versions don't count as unused
		unused = "0"
	}
	prune := func(repack int64) error {
		args := []string{"prune", "--quiet", "--max-unused=" + unused, "--max-repack-size=" + strconv.FormatInt(repack, 10)}
		access := Access{VisibleSnapshotIDs: needed, MayAdd: true, MayRemove: true, OnBytesRead: reads}
		_, err := r.RunLocally(ctx, access, Command{Args: args})
		return err
	}
	err := prune(max(c.Bytes/maxRepackDivisor, minRepackLimitBytes))
	if repoerr.IsFull(err) {
		err = prune(0)
	}
	if err != nil {
		return err
	}
	return r.ClearMark(ctx, pruneDueMark)
}

// CheckSnapshotsExist returns an ErrDamaged if one of the needed snapshots is missing from the listing.
func (c ContentsSummary) CheckSnapshotsExist(needed []string) error {
	for _, id := range needed {
		if !slices.Contains(c.SnapshotIDs, id) {
			return fmt.Errorf("%w: %s/%s is missing", ErrDamaged, snapshotsDir, id)
		}
	}
	return nil
}

// removeFile deletes a file at restic's request. The deletion of an index is made durable at once, or a power failure
// could bring the index back without its packs.
func (s *server) removeFile(ctx context.Context, dir, id string) error {
	if err := s.Store.Remove(ctx, s.fileKey(dir, id)); err != nil || dir != indexDir {
		return err
	}
	return s.Store.SyncDirectory(ctx, s.Prefix+indexDir+"/")
}
