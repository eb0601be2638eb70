package repository

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
)

// RemoveIncomplete removes what lies under a backup's ID, and refuses when a
// manifest is there.
func (r *Repository) RemoveIncomplete(ctx context.Context, id string) error {
	if _, err := layout.ParseBackupIDTime(id); err != nil {
		return r.refuse(repoerr.ErrNotFound, "there is nothing to remove", "", "use an ID that requeen generated", err)
	}
	_, err := r.removeIncomplete(ctx, id, r.store.Remove)
	return err
}

func (r *Repository) removeIncomplete(ctx context.Context, id string, remove remover) ([]string, error) {
	prefix := r.backupKeyPrefix(id)
	there, err := store.Uncached(r.store).List(ctx, prefix)
	if err != nil {
		return nil, r.notRemoved(id, err)
	}
	if hasManifest(prefix, there) {
		return nil, r.occupied(id, there)
	}
	var removed []string
	var kept error
	for _, o := range there {
		err := remove(ctx, o.Key)
		if errors.Is(err, store.ErrChangeDeclined) {
			kept = err
			continue
		}
		if errors.Is(err, fs.ErrPermission) && len(withoutUnrelatedFiles(prefix, []store.Object{o})) == 0 {
			continue // what a NAS has put there stays, and keeps nothing else
		}
		if err != nil {
			return removed, r.notRemoved(id, err)
		}
		removed = append(removed, o.Key)
	}
	if kept != nil {
		return removed, r.notRemoved(id, kept)
	}
	if err := r.store.RemoveEmptyDirectory(ctx, prefix); err != nil {
		return removed, r.notRemoved(id, err)
	}
	return removed, nil
}

// notRemoved is an ErrRetained where the storage keeps what is there.
func (r *Repository) notRemoved(id string, err error) error {
	if errors.Is(err, store.ErrChangeDeclined) {
		return r.refuse(repoerr.ErrRetained, "leftovers under "+id+" can't be removed, "+
			"because the storage's retention policy protects them", "They use space, but are not a backup",
			"no action is needed: they are removed when the retention period ends", err)
	}
	return repoerr.Failed(r.url, "leftovers under "+id+" can't be removed", "They use space, but are not a backup",
		"check write access to the repository; requeen apply removes them later", err)
}

// Sweep removes the leftovers of uploads that were cut: places without a
// manifest, unfinished files beside one, and shared objects that no manifest names. What keep claims, or what changed
// within olderThan before now, stays: it may be an upload under way. What the storage
// keeps stays too, and keeps nobody from storing a backup. It gives
// the keys that it removed, also with an error.
func (r *Repository) Sweep(ctx context.Context, keep func(id string) bool, olderThan time.Duration, now time.Time) ([]string, error) {
	objects, err := r.store.List(ctx, r.clusterKeyPrefix())
	var found []string
	if err == nil {
		found, err = r.store.ListNames(ctx, r.clusterKeyPrefix())
	}
	if err != nil {
		return nil, repoerr.Failed(r.url, "it can't be listed", "Leftovers were not removed",
			"check read access to the repository", err)
	}
	limit := now.Add(-olderThan)
	places, newest := map[string][]store.Object{}, map[string]time.Time{}
	for _, place := range found { // also those with nothing in them
		places[place] = nil
		newest[place], _ = layout.ParseBackupIDTime(place)
	}
	for _, o := range objects {
		place, _, _ := strings.Cut(strings.TrimPrefix(o.Key, r.clusterKeyPrefix()), "/")
		places[place] = append(places[place], o)
		if o.Modified.After(newest[place]) {
			newest[place] = o.Modified
		}
	}
	var removed []string
	for place, there := range places {
		gone, err := r.sweepPlace(ctx, place, there, newest[place].Before(limit), keep, limit)
		removed = append(removed, gone...)
		if err != nil && !errors.Is(err, repoerr.ErrRetained) {
			return removed, err
		}
	}
	abandoned := slices.DeleteFunc(places[layout.SharedImagesDir], func(o store.Object) bool {
		id := backupIDOfSharedImage(o.Key)
		underWay := keep != nil && keep(id) || !newest[id].Before(limit)
		return underWay || !o.Modified.Before(limit)
	})
	gone, err := r.removeUnreferencedObjects(ctx, abandoned, r.store.Remove)
	if removed = append(removed, gone...); err != nil {
		return removed, err
	}
	err = r.runOncePerDay("parts", func() error {
		gone, err := r.sweepParts(ctx, keep, now.Add(-max(olderThan, longUpload)))
		removed = append(removed, gone...)
		return err
	})
	return removed, err
}

// longUpload is how old an upload must be that is ended: one under way shows no
// sign of life to others.
const longUpload = 24 * time.Hour

// sweepParts ends uploads that a killed process left open, where the store has
// such: nothing lists them, and they take room.
func (r *Repository) sweepParts(ctx context.Context, keep func(string) bool, limit time.Time) ([]string, error) {
	s, ok := store.As[store.UploadSweeper](r.store)
	if !ok {
		return nil, nil
	}
	ended, err := s.AbortAbandonedUploads(ctx, r.clusterKeyPrefix(), func(key string, begun time.Time) bool {
		id, _, _ := strings.Cut(strings.TrimPrefix(key, r.clusterKeyPrefix()), "/")
		if id == layout.SharedImagesDir {
			id = backupIDOfSharedImage(key)
		}
		_, err := layout.ParseBackupIDTime(id)
		return err == nil && begun.Before(limit) && (keep == nil || !keep(id))
	})
	if err != nil {
		return ended, repoerr.Failed(r.url, "interrupted uploads can't be aborted",
			"Their parts use space, but are not a backup",
			"check the permission to abort uploads, or let the bucket's lifecycle rule abort them", err)
	}
	return ended, nil
}

func (r *Repository) sweepPlace(ctx context.Context, place string, there []store.Object, old bool, keep func(string) bool, limit time.Time) ([]string, error) {
	_, err := layout.ParseBackupIDTime(place)
	isBackup := err == nil
	if !isBackup && place != layout.LockDir {
		return nil, nil // not requeen's
	}
	if isBackup && keep != nil && keep(place) {
		return nil, nil
	}
	if isBackup && !hasManifest(r.backupKeyPrefix(place), there) {
		if !old {
			return nil, nil
		}
		return r.removeIncomplete(ctx, place, r.store.Remove)
	}
	var removed []string
	for _, o := range there {
		if !layout.TempFilePattern.MatchString(path.Base(o.Key)) || !o.Modified.Before(limit) {
			continue
		}
		if err := r.store.Remove(ctx, o.Key); err != nil {
			return removed, r.notRemoved(place, err)
		}
		removed = append(removed, o.Key)
	}
	return removed, nil
}
