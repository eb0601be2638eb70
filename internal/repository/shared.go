package repository

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"iter"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
)

// A Docker image is stored as a shared object in <cluster>/images/. Every backup that contains the unchanged image
// refers to that object, with the same size and digest. Each upload gets a new name, so a name stands for the same
// bytes in every repository. The manifests are the only record of which objects are still needed. If an object is
// deleted before a run commits its backup, the commit fails, and the image is read again.

func (r *Repository) sharedImagesKeyPrefix() string {
	return r.cluster + "/" + layout.SharedImagesDir + "/"
}

// objectKey returns the storage key of an object of the backup id. A shared object is in the cluster's image directory,
// and any other is in the backup's directory.
func (r *Repository) objectKey(id string, o state.StoredObject) string {
	if o.Shared {
		return r.sharedImagesKeyPrefix() + o.Name
	}
	return r.backupFileKey(id, o.Name)
}

// newSharedImageName returns a new, unique archive name for the image source, which is being uploaded for the backup
// id.
func newSharedImageName(id, source string) string {
	var mark [4]byte
	_, _ = rand.Read(mark[:]) // rand.Read never fails
	image := strings.TrimSuffix(state.DataArchive(state.DataImage, source), ".tar")
	return image + "." + id + "." + hex.EncodeToString(mark[:]) + ".tar"
}

// sharedImageKeyPattern matches the key of a shared image or of its temporary file, and captures the backup ID in its
// name.
var sharedImageKeyPattern = regexp.MustCompile(`^[^/]+/` + layout.SharedImagesDir +
	`/image-[^/]+\.([^./]+)\.[0-9a-f]{8}\.tar\.zst(\.age)?(\.[0-9a-f]+\.tmp)?$`)

// backupIDOfSharedImage returns the ID of the backup for which the shared image with this key, complete or not, was
// uploaded. It returns "" for a file that requeen has not created.
func backupIDOfSharedImage(key string) string {
	if found := sharedImageKeyPattern.FindStringSubmatch(key); found != nil && layout.IsBackupID(found[1]) {
		return found[1]
	}
	return ""
}

func sharedObjects(stored []state.StoredObject) []state.StoredObject {
	return slices.DeleteFunc(slices.Clone(stored), func(o state.StoredObject) bool { return !o.Shared })
}

// minManifestFormat returns the lowest manifest format version that can describe these objects.
func minManifestFormat(stored []state.StoredObject) int {
	if slices.ContainsFunc(stored, isInNodeResticRepository) {
		return layout.PerNodeResticFormatVersion
	}
	if slices.ContainsFunc(stored, state.StoredObject.InRestic) {
		return layout.PerSourceResticFormatVersion
	}
	if len(sharedObjects(stored)) > 0 {
		return layout.SharedImagesFormatVersion
	}
	return layout.BaseFormatVersion
}

// checkObjectsPresent returns a Problem if any of the objects in want is missing or has the wrong size, and nil
// otherwise. listing covers only the backup's directory; the shared images are listed here if needed.
func (r *Repository) checkObjectsPresent(
	ctx context.Context, id string, want []state.StoredObject, listing []store.Object,
) (*state.Problem, error) {
	if len(sharedObjects(want)) > 0 {
		shared, err := store.Uncached(r.store).List(ctx, r.sharedImagesKeyPrefix())
		if err != nil {
			return nil, err
		}
		listing = slices.Concat(listing, shared)
	}
	return r.checkSizes(id, want, listing), nil
}

// allBackupsNewestFirst returns an iterator over all backups, including unreadable ones, in descending order of their
// IDs. It reads the manifests in batches, and only as far as the caller iterates.
func (r *Repository) allBackupsNewestFirst(ctx context.Context) (iter.Seq[state.Backup], error) {
	objects, err := r.store.List(ctx, r.clusterKeyPrefix())
	if err != nil {
		return nil, repoerr.Failed(r.url, "it can't be listed", "It is unknown which images the repository holds",
			"check read access to the repository, then run the command again", err)
	}
	places, shared := r.byPlace(objects)
	ids := slices.Sorted(maps.Keys(places))
	slices.Reverse(ids)
	return func(yield func(state.Backup) bool) {
		for some := range slices.Chunk(ids, store.MaxConcurrentReads) {
			part := map[string][]store.Object{}
			for _, id := range some {
				part[id] = places[id]
			}
			list := r.readEach(ctx, part, shared)
			slices.SortFunc(list, func(a, b state.Backup) int { return strings.Compare(b.ID, a.ID) })
			for _, b := range list {
				if !yield(b) {
					return
				}
			}
		}
	}, nil
}

// PutSharedImage stores a Docker image's archive as a shared object for a backup that is not yet committed. Unlike PutAhead,
// it reads the object back at once. source is the image's name in the backup.
func (r *Repository) PutSharedImage(
	ctx context.Context, id, source string, src io.Reader, progress func(int64),
) (state.StoredObject, error) {
	return wait.UnlessHung(ctx, func() (state.StoredObject, error) {
		w, _, err := r.writer(ctx, id)
		if err != nil {
			return state.StoredObject{}, err
		}
		return w.add(ctx, newSharedImageName(id, source), true, src, progress)
	}, nil)
}

// ReuseIntactSharedImage searches the undamaged backups for a shared object that already holds the Docker image d, and
// copies that backup's metadata of the image into d. It verifies the whole object first, because damage must not carry
// over to all later backups.
func (r *Repository) ReuseIntactSharedImage(
	ctx context.Context, d *state.BackupData,
) (_ state.StoredObject, found bool, _ error) {
	all, err := r.readableBackupsNewestFirst(ctx)
	if err != nil {
		return state.StoredObject{}, false, err
	}
	tried := map[state.StoredObject]bool{}
	for b := range all {
		held := b.Source(d.ID())
		if held == nil || !isSameImage(d.Image, held.Image) {
			continue
		}
		o, ok := find(b, held.Object)
		if !ok || !o.Shared || tried[o] {
			continue
		}
		if b.StoredDamaged() || b.IsDamaged(d.ID()) || isUnderRetentionPolicy(b) {
			tried[o] = true
			continue
		}
		if b.Problem != nil || !r.takesAsIs(b) {
			continue
		}
		tried[o] = true
		_, err := wait.UnlessHung(ctx, func() (bool, error) { return true, r.checkStored(ctx, b.ID, o) }, nil)
		if r.recordArchiveDamage(ctx, b.ID, o, err) == nil {
			copyImageMetadata(d, *held)
			d.Object = o.Name
			return o, true, nil
		}
	}
	return state.StoredObject{}, false, ctx.Err()
}

// isSameImage reports whether the stored image is the wanted one. It also compares the platforms if the wanted one is
// known, because in the containerd image store one ID covers all platforms.
func isSameImage(want, stored *state.BackupImage) bool {
	if want == nil || stored == nil || want.ID == "" {
		return false
	}
	return want.ID == stored.ID && (want.Platform == "" || want.Platform == stored.Platform)
}

// isUnderRetentionPolicy reports whether a storage's retention policy is known to protect a backup. Its images must not
// be reused: the policy counts from each object's upload, so their protection would end before that of the new backup.
func isUnderRetentionPolicy(b state.Backup) bool {
	return !b.KeptUntil.IsZero() || !b.RemovalRefusedAt.IsZero()
}

// hasIntactSharedObject reports whether this repository already has an intact copy of another repository's shared
// object. It returns false for a damaged copy, which may be overwritten. It returns an error instead if a manifest here
// refers to different content under the same name.
func (r *Repository) hasIntactSharedObject(ctx context.Context, id string, o state.StoredObject) (bool, error) {
	switch err := r.checkStored(ctx, id, o); {
	case errors.Is(err, fs.ErrNotExist):
		return false, nil
	case !errors.Is(err, repoerr.ErrDigest):
		return err == nil, err
	}
	all, err := r.allBackupsNewestFirst(ctx)
	if err != nil {
		return false, err
	}
	for b := range all {
		if other, ok := find(b, o.Name); ok && other.Shared && other != o {
			return false, r.refuse(repoerr.ErrExists, "backup "+b.ID+" has another image under the name "+o.Name,
				"Nothing is overwritten", "find out what changed the repository", nil)
		}
	}
	return false, ctx.Err()
}

// removeUnusedSharedObjects removes the shared objects of a deleted or aborted backup, unless another backup refers to
// them.
func (r *Repository) removeUnusedSharedObjects(ctx context.Context, stored []state.StoredObject, remove remover) error {
	objects := lists.Map(sharedObjects(stored), func(o state.StoredObject) store.Object {
		return store.Object{Key: r.sharedImagesKeyPrefix() + o.Name}
	})
	_, err := r.removeUnreferencedObjects(ctx, objects, remove)
	return err
}

// removeUnreferencedObjects removes those of the shared objects that no manifest refers to, and returns their keys.
// Objects that the storage refuses to delete are left for a later Sweep.
func (r *Repository) removeUnreferencedObjects(
	ctx context.Context, objects []store.Object, remove remover,
) (removed []string, err error) {
	keys, err := r.unreferencedObjectKeys(ctx, objects)
	if len(keys) > 0 && store.IsCached(r.store) {
		keys, err = r.uncached().unreferencedObjectKeys(ctx, objects)
	}
	if err != nil {
		return nil, err
	}
	for _, key := range keys {
		if err := remove(ctx, key); err == nil {
			removed = append(removed, key)
		} else if !errors.Is(err, store.ErrChangeDeclined) {
			return removed, repoerr.Failed(r.url, "an image that no backup needs can't be removed", "It uses space",
				"check write access to the repository; requeen apply removes it later", err)
		}
	}
	return removed, nil
}

// unreferencedObjectKeys returns the keys of those shared objects that no manifest refers to. It returns none if a
// manifest is unreadable, because that manifest could refer to any of them.
func (r *Repository) unreferencedObjectKeys(ctx context.Context, objects []store.Object) ([]string, error) {
	left := map[string]bool{}
	for _, o := range objects {
		if backupIDOfSharedImage(o.Key) != "" {
			left[o.Key] = true
		}
	}
	if len(left) == 0 {
		return nil, nil
	}
	all, err := r.allBackupsNewestFirst(ctx)
	if err != nil {
		return nil, err
	}
	for b := range all {
		for _, o := range b.Stored {
			delete(left, r.objectKey(b.ID, o))
		}
		if unreadable := len(b.Stored) == 0; unreadable || len(left) == 0 {
			return nil, ctx.Err()
		}
	}
	return slices.Sorted(maps.Keys(left)), nil
}
