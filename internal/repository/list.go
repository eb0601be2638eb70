package repository

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const manifestLimit = 8 << 20

// List tells the cluster's backups, newest first. One whose manifest can't be
// read, or that lacks an object, has a Problem and counts for nothing. Where the storage
// did not give the manifest, the Problem's code is diag.BackupUnread: nothing is known of
// such a backup but its ID. A place without a manifest is no backup and is left out.
func (r *Repository) List(ctx context.Context) ([]state.Backup, error) {
	list, _, err := r.ListWithAbsences(ctx)
	return list, err
}

// ListWithAbsences is List, and also returns the notes on absent backups.
func (r *Repository) ListWithAbsences(ctx context.Context) ([]state.Backup, []state.Absence, error) {
	list, objects, err := r.listBackups(ctx, r.store, func() {})
	return list, r.parseAbsenceRecords(objects), err
}

// Notes are what a repository records about a cluster beside its backups.
type Notes struct {
	Absences   []state.Absence
	Restores   []state.RestoreNote
	KeyHolders []state.KeyHolder
}

// ListWithNotes is List, and also returns the repository's notes. It always lists the storage again.
func (r *Repository) ListWithNotes(ctx context.Context) ([]state.Backup, Notes, error) {
	list, objects, err := r.listBackups(ctx, store.Uncached(r.store), r.relistResticNames(ctx))
	notes := Notes{Absences: r.parseAbsenceRecords(objects), KeyHolders: r.parseKeyHolders(objects)}
	for _, file := range r.readRestoreNotes(ctx, objects) {
		notes.Restores = append(notes.Restores, file.notes...)
	}
	return list, notes, err
}

// listBackups returns the backups, and all of the cluster's objects.
func (r *Repository) listBackups(
	ctx context.Context, from store.Store, awaitResticNames func(),
) ([]state.Backup, []store.Object, error) {
	objects, err := from.List(ctx, r.clusterKeyPrefix())
	awaitResticNames()
	if err != nil {
		return nil, nil, repoerr.Failed(r.url, "it can't be listed", "It may hold backups that requeen can't see",
			"check read access to the repository", err)
	}
	if len(objects) == 0 {
		if err := store.CheckNotInsideRepository(ctx, r.store, r.url); err != nil {
			return nil, nil, err
		}
	}
	places, shared := r.byPlace(objects)
	call, cancel := inTime(ctx)
	defer cancel()
	list := r.readEach(call, places, shared)
	r.flagBackupsWithMissingRestic(ctx, list)
	if ctx.Err() != nil {
		return nil, nil, ctx.Err()
	}
	sortNewestFirst(list)
	state.ClearUnusedObjectSuspicions(list)
	return list, objects, nil
}

// byPlace divides the cluster's objects into those under each backup's ID, and the shared ones.
func (r *Repository) byPlace(objects []store.Object) (places map[string][]store.Object, shared []store.Object) {
	places = map[string][]store.Object{}
	for _, o := range objects {
		id, _, _ := strings.Cut(strings.TrimPrefix(o.Key, r.clusterKeyPrefix()), "/")
		if id == layout.SharedImagesDir {
			shared = append(shared, o)
		} else if layout.IsBackupID(id) {
			places[id] = append(places[id], o)
		}
	}
	return places, shared
}

// errNoTime is why the last manifests of a long list are not read.
var errNoTime = &unread{repoerr.Plain("the storage did not return all manifests in time (the newest are read first)",
	"Let a keep block remove old backups, or check the connection to the storage.", nil)}

// inTime ends before its context does: what was read until then is a list already.
func inTime(ctx context.Context) (context.Context, context.CancelFunc) {
	end, limited := ctx.Deadline()
	if !limited {
		return ctx, func() {}
	}
	return context.WithTimeoutCause(ctx, time.Until(end)*3/4, errNoTime)
}

// readEach reads the manifests of the places that have one, the newest first.
func (r *Repository) readEach(ctx context.Context, places map[string][]store.Object, shared []store.Object) (list []state.Backup) {
	var mu sync.Mutex
	ids := lists.Filter(slices.Sorted(maps.Keys(places)), func(id string) bool { return hasManifest(r.backupKeyPrefix(id), places[id]) })
	slices.Reverse(ids)
	parallel.Each(ids, store.MaxConcurrentRequests, func(id string) {
		there := places[id]
		b, err := state.Backup{}, context.Cause(ctx)
		if err == nil {
			b, err = r.read(ctx, id, there, func() ([]store.Object, error) { return shared, nil })
		}
		if err != nil && ctx.Err() != nil {
			err = context.Cause(ctx)
		}
		if errors.Is(err, fs.ErrNotExist) {
			return // somebody has removed the backup since the listing
		}
		if err != nil {
			b = unreadable(id, r.cluster, err)
			b.Pinned = r.pinOf(ctx, id, there)
		}
		mu.Lock()
		defer mu.Unlock()
		list = append(list, b)
	})
	return list
}

func sortNewestFirst(list []state.Backup) {
	sort.Slice(list, func(i, j int) bool {
		if a, b := list[i].Taken(), list[j].Taken(); !a.Equal(b) {
			return a.After(b)
		}
		return list[i].ID > list[j].ID
	})
}

func unreadable(id, cluster string, err error) state.Backup {
	var silent *unread
	if errors.As(err, &silent) {
		row, _ := diag.Lookup(diag.BackupUnread)
		taken, _ := layout.ParseBackupIDTime(id)
		return state.Backup{ID: id, Cluster: cluster, TakenAt: taken, Problem: &state.Problem{
			Code: diag.BackupUnread, Text: "its manifest can't be read now: " + err.Error(), Remedy: repoerr.RemedyOf(err, row.Remedy),
		}}
	}
	return state.Backup{ID: id, Cluster: cluster, Problem: &state.Problem{
		Code: diag.BackupDamaged, Text: "its manifest can't be read: " + err.Error(),
		Remedy: "find out what changed the repository; the objects may still be readable manually",
	}}
}

// get is Get without the Cache.
func (r *Repository) get(ctx context.Context, id string) (state.Backup, error) {
	missing := func() error {
		return r.refuse(repoerr.ErrNotFound, fmt.Sprintf("there is no backup %s of cluster %q", id, r.cluster), "",
			"requeen backup list shows all backups", nil)
	}
	if _, err := layout.ParseBackupIDTime(id); err != nil {
		return state.Backup{}, missing()
	}
	there, err := r.store.List(ctx, r.backupKeyPrefix(id))
	if err != nil {
		return state.Backup{}, repoerr.Failed(r.url, "backup "+id+" can't be listed",
			"It is unknown whether the backup exists", "check read access to the repository", err)
	}
	if !hasManifest(r.backupKeyPrefix(id), there) {
		return state.Backup{}, missing()
	}
	b, err := r.read(ctx, id, there, func() ([]store.Object, error) { return r.store.List(ctx, r.sharedImagesKeyPrefix()) })
	if errors.Is(err, fs.ErrNotExist) { // somebody has removed it since the listing
		return state.Backup{}, missing()
	}
	var silent *unread
	if errors.As(err, &silent) {
		return state.Backup{}, repoerr.Failed(r.url, "the manifest of backup "+id+" can't be read",
			"The backup's contents are unknown, but it may be intact", "check read access to the repository", silent.error)
	}
	if err != nil {
		return state.Backup{}, r.refuse(repoerr.ErrManifest, "the manifest of backup "+id+" can't be read",
			"The manifest lists the backup's contents, and nothing can be verified without it",
			"use another backup; the objects may still be readable manually", err)
	}
	if b.MayBeSuspectForUnusedObjects() { // that depends on the earlier backups
		list, err := r.List(ctx)
		if err != nil {
			return state.Backup{}, err
		}
		if listed := lists.FindPointer(list, func(o *state.Backup) bool { return o.ID == id && o.Problem == nil }); listed != nil {
			return *listed, nil
		}
	}
	one := []state.Backup{b}
	r.flagBackupsWithMissingRestic(ctx, one)
	return one[0], nil
}

// unread is why the storage gave no manifest's bytes: it says nothing of what they are.
type unread struct{ error }

func (u *unread) Unwrap() error { return u.error }

// read decodes a manifest and compares it with what is there. listShared is called only where the
// manifest names a shared object.
func (r *Repository) read(ctx context.Context, id string, there []store.Object, listShared func() ([]store.Object, error)) (state.Backup, error) {
	m, err := r.loadManifest(ctx, id, there)
	if err != nil {
		return state.Backup{}, err
	}
	b := m.backupForListing()
	var shared []store.Object
	if len(sharedObjects(b.Stored)) > 0 {
		if shared, err = listShared(); err != nil {
			return state.Backup{}, &unread{err}
		}
	}
	b.Problem, b.KeptUntil = r.checkSizes(id, b.Stored, slices.Concat(there, shared)), manifestKept(r.backupKeyPrefix(id), there)
	b.RemovalRefusedAt = removalRefused(r.backupKeyPrefix(id), there)
	if _, err := r.addChecks(ctx, &b, id, there); err != nil {
		return state.Backup{}, &unread{err}
	}
	if b.Checked != nil && b.Checked.Drill != nil {
		b.Drilled(*b.Checked.Drill)
	}
	if b.Problem != nil && r.lacksOnlySpares(b, slices.Concat(there, shared)) {
		b.Drilled(state.Drill{At: r.clock.Now(), Node: "this machine", Problem: b.Problem.Text, Damaged: true})
		b.Problem = nil
	}
	if b.Pinned = r.pinOf(ctx, id, there); b.Pinned != nil {
		b.Migrate()
	}
	if m.forged != "" {
		b.Problem = notSigned(m.forged)
	}
	return b, nil
}

// lacksOnlySpares reports whether an incremental backup has all objects but those that other backups can replace.
func (r *Repository) lacksOnlySpares(b state.Backup, there []store.Object) bool {
	needed := slices.DeleteFunc(slices.Clone(b.Stored), func(o state.StoredObject) bool { return o.InRestic() || strings.HasPrefix(o.Name, "config.tar") })
	return slices.ContainsFunc(b.Stored, state.StoredObject.InRestic) && r.checkSizes(b.ID, needed, there) == nil
}

// checkManifest refuses what this program did not write like this: names that
// lead elsewhere, another backup's manifest, a newer format.
func checkManifest(b state.Backup, id, cluster string) error {
	switch {
	case b.FormatVersion > layout.PerNodeResticFormatVersion:
		return fmt.Errorf("its format is %d and this program reads up to %d: use a newer requeen", b.FormatVersion, layout.PerNodeResticFormatVersion)
	case b.FormatVersion < 1:
		return fmt.Errorf("it is not a backup manifest: format version %d", b.FormatVersion)
	case b.ID != id:
		return fmt.Errorf("it is the manifest of backup %q", b.ID)
	case b.Cluster != cluster:
		return fmt.Errorf("it is a backup of cluster %q", b.Cluster)
	case b.TakenAt.IsZero():
		return fmt.Errorf("it does not say when it was taken")
	case b.FormatVersion < minManifestFormat(b.Stored):
		return fmt.Errorf("it names a shared object or a snapshot, which format %d does not have", b.FormatVersion)
	case len(b.Stored) == 0:
		return fmt.Errorf("it lists no objects")
	}
	seen := map[string]bool{}
	for _, o := range b.Stored {
		digest, err := hex.DecodeString(o.SHA256)
		if !layout.IsStoredName(o.Name) || seen[layout.NameWithoutSuffixes(o.Name)] || o.Size < 0 || err != nil || len(digest) != 32 {
			return fmt.Errorf("it lists an invalid object: %q", o.Name)
		}
		if strings.HasSuffix(o.Name, layout.UnencryptedSuffix) != b.PlainStored {
			return fmt.Errorf("its encryption flag for %q does not match the object's name", o.Name)
		}
		if o.Snapshot != (state.Snapshot{}) && !isValidSnapshotReference(o.Snapshot) {
			return fmt.Errorf("it lists an invalid snapshot: %q in %q", o.Snapshot.ID, o.Snapshot.Repository)
		}
		seen[layout.NameWithoutSuffixes(o.Name)] = true
	}
	for i := range b.Data {
		if d := &b.Data[i]; d.Folder != "" && !isValidFolderName(d.Folder) {
			return fmt.Errorf("it lists an invalid folder: %q", d.Folder)
		}
	}
	return nil
}

// checkSizes tells what of a manifest's objects is missing or of another size.
func (r *Repository) checkSizes(id string, want []state.StoredObject, there []store.Object) *state.Problem {
	sizes := map[string]int64{}
	for _, o := range there {
		sizes[o.Key] = o.Size
	}
	var faults []string
	for _, o := range want {
		switch size, ok := sizes[r.objectKey(id, o)]; {
		case !ok:
			faults = append(faults, o.Name+" is missing")
		case size != o.Size:
			faults = append(faults, fmt.Sprintf("%s has %d bytes, and was stored with %d", o.Name, size, o.Size))
		}
	}
	if len(faults) == 0 {
		return nil
	}
	return &state.Problem{
		Code: diag.BackupDamaged, Text: strings.Join(faults, "; "),
		Remedy: "don't rely on this backup; find out what changed the repository",
	}
}

func hasManifest(prefix string, there []store.Object) bool {
	return slices.ContainsFunc(there, func(o store.Object) bool { return o.Key == prefix+layout.ManifestName })
}
