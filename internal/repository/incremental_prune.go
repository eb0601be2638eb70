package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const (
	// interruptedUploadGracePeriod is how long after the last write of an interrupted upload its data is protected from pruning,
	// so that the next attempt can continue the upload.
	interruptedUploadGracePeriod = time.Hour
	// firstUploadGracePeriod replaces interruptedUploadGracePeriod for a restic repository that no backup refers to yet.
	firstUploadGracePeriod = 7 * 24 * time.Hour

	// unreferencedPruneThreshold is the number of snapshots that belong to no backup at which a restic repository is
	// pruned, even if no backup was removed.
	unreferencedPruneThreshold = 30

	// maxResticAgeUnderRetention is the longest time for which new snapshots are added to a restic repository whose
	// storage has a retention policy.
	maxResticAgeUnderRetention = 30 * 24 * time.Hour
)

// resticReferences lists the references from backups' manifests to the snapshots of one restic repository.
type resticReferences struct {
	refs []snapshotRef // newest first
}

// backupSnapshotIDs returns the IDs of the snapshots that hold the backups' data.
func (n resticReferences) backupSnapshotIDs() (snapshots []string) {
	return lists.Map(n.refs, func(h snapshotRef) string { return h.object.Snapshot.ID })
}

// snapshotIDsToKeep returns the IDs of the snapshots that a prune must keep: those of the backups, and the parent
// snapshot that the newest backup records for its successor if it is of format 3.
func (n resticReferences) snapshotIDsToKeep() []string {
	return append(n.backupSnapshotIDs(), n.refs[0].object.Snapshot.Parent)
}

// snapshotRef is a reference to a restic snapshot: a backup, and the stored object in its manifest that names the
// snapshot.
type snapshotRef struct {
	backup *state.Backup
	object state.StoredObject
}

// splitResticName splits the name of a restic repository into its prefix, such as "node-<name>.", and the fingerprint
// of its password.
func splitResticName(name string) (namePrefix, passwordFingerprint string) {
	parts := strings.Split(name, ".")
	return strings.Join(parts[:len(parts)-2], ".") + ".", parts[len(parts)-2]
}

// pruner holds the state of one pruning pass over all restic repositories of a cluster.
type pruner struct {
	*Repository
	wereBackupsRemoved     bool // the caller has just removed backups
	now                    time.Time
	referencesByResticName map[string]resticReferences // keyed by the name of the restic repository
	uncommittedObjectNames map[string]bool             // the names of the objects of backups that have no manifest yet
	notes                  []string
}

// PruneSnapshots removes the restic snapshots and data that no manifest refers to. The caller must hold the
// repository's lock. Unless wereBackupsRemoved is set, restic prune runs only where many unreferenced snapshots have
// accumulated. The notes tell the user what was postponed and what is damaged.
func (r *Repository) PruneSnapshots(ctx context.Context, wereBackupsRemoved bool) (notes []string, _ error) {
	p := r.uncached().newPruner(wereBackupsRemoved)
	prune := func() error {
		var aborting sync.WaitGroup
		defer aborting.Wait()
		aborting.Go(func() { p.abortAbandonedUploads(ctx) })
		if !wereBackupsRemoved && store.IsCached(r.store) && r.newPruner(false).hasNothingToDo(ctx) {
			return nil
		}
		return p.run(ctx)
	}
	if err := r.runOncePerDay(fmt.Sprint("prune ", wereBackupsRemoved), prune); err != nil {
		return p.notes, repoerr.Failed(r.url, "data that no backup needs can't be removed",
			"It uses space, but no backup is affected",
			"check write access to the repository; the next removal of a backup tries again", err)
	}
	return p.notes, nil
}

func (r *Repository) newPruner(wereBackupsRemoved bool) *pruner {
	return &pruner{
		Repository: r, wereBackupsRemoved: wereBackupsRemoved, now: r.clock.Now(),
		referencesByResticName: map[string]resticReferences{}, uncommittedObjectNames: map[string]bool{},
	}
}

// hasNothingToDo reports whether run would change and report nothing. It takes the manifests from the command's view,
// which is good enough for deleting nothing, and lists each restic repository again.
func (p *pruner) hasNothingToDo(ctx context.Context) bool {
	names, err := p.listResticNames(ctx)
	if err != nil {
		return false
	}
	if known, err := p.loadSnapshotReferences(ctx); err != nil || !known {
		return false
	}
	isIdle := func(name string) bool {
		n, isReferenced := p.referencesByResticName[name]
		c, err := p.uncached().resticRepository(name, "").ListContents(ctx)
		isIntact := err == nil && !c.Marks.Has(restic.MarkDamaged) && c.CheckSnapshotsExist(n.backupSnapshotIDs()) == nil
		if !isReferenced || !isIntact {
			return false
		}
		hasLeftovers := c.HasTempFiles() || p.hasUnfinishedUpload(name, c)
		return !hasLeftovers && !p.isPruneDue(name, c)
	}
	return !slices.Contains(parallel.Map(names, store.MaxConcurrentRequests, isIdle), false)
}

func (p *pruner) listResticNames(ctx context.Context) ([]string, error) {
	names, err := p.store.ListNames(ctx, p.resticKeyPrefix())
	return lists.Filter(names, resticNamePattern.MatchString), err
}

// abortAbandonedUploads ignores errors, because the credentials may not permit aborting multipart uploads.
func (p *pruner) abortAbandonedUploads(ctx context.Context) {
	if parts, has := store.As[store.UploadSweeper](p.store); has {
		_, _ = parts.AbortAbandonedUploads(ctx, p.resticKeyPrefix(), func(_ string, begun time.Time) bool {
			return p.now.Sub(begun) > longUpload
		})
	}
}

func (p *pruner) notef(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

func (p *pruner) run(ctx context.Context) error {
	names, err := p.listResticNames(ctx)
	if err != nil || len(names) == 0 {
		return err
	}
	if known, err := p.loadSnapshotReferences(ctx); err != nil || !known {
		return err
	}
	var failures []error
	for _, name := range names {
		if err := p.pruneOrRemoveRestic(ctx, name); err != nil && !errors.Is(err, store.ErrChangeDeclined) {
			failures = append(failures, fmt.Errorf("%s: %w", name, err))
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return errors.Join(failures...)
}

// loadSnapshotReferences reads all manifests, and records which snapshots they refer to. It returns false if a manifest
// is unreadable or not validly signed. Nothing may be pruned then, because that backup could need any snapshot.
func (p *pruner) loadSnapshotReferences(ctx context.Context) (known bool, _ error) {
	objects, err := p.store.List(ctx, p.clusterKeyPrefix())
	if err != nil {
		return false, err
	}
	places, shared := p.byPlace(objects)
	for id, there := range places {
		if !hasManifest(p.backupKeyPrefix(id), there) {
			for _, o := range there {
				p.uncommittedObjectNames[layout.NameWithoutSuffixes(path.Base(o.Key))] = true
			}
		}
	}
	list := p.readEach(ctx, places, shared)
	sortNewestFirst(list)
	for i, b := range list {
		isUnreadable := len(b.Stored) == 0
		isUnsigned := b.Problem != nil && b.Problem.Code == diag.BackupNotSigned
		if isUnreadable || isUnsigned {
			p.notef("no incremental data is removed from %s while backup %s may need it: %s%s",
				p.name, b.ID, b.Problem.Text, p.corruptManifestRemovalHint(list))
			return false, ctx.Err()
		}
		for _, o := range b.Stored {
			if n := p.referencesByResticName[o.Snapshot.Repository]; o.InRestic() {
				p.referencesByResticName[o.Snapshot.Repository] = resticReferences{append(n.refs, snapshotRef{&list[i], o})}
			}
		}
	}
	return true, ctx.Err()
}

// pruneOrRemoveRestic prunes one restic repository, or deletes it if no backup refers to it. It adds a note instead if
// the repository is damaged, and skips one that an unfinished upload may need.
func (p *pruner) pruneOrRemoveRestic(ctx context.Context, name string) error {
	repo := p.resticRepository(name, "")
	n, isReferenced := p.referencesByResticName[name]
	c, err := repo.ListContents(ctx)
	if err == nil {
		err = repo.RemoveStaleTempFiles(ctx, c, p.now.Add(-interruptedUploadGracePeriod))
	}
	switch {
	case err != nil:
		return err
	case p.hasUnfinishedUpload(name, c):
		if p.wereBackupsRemoved {
			p.notef("%s is not pruned now: a recent upload may still be continued", name)
		}
		return nil
	case !isReferenced:
		return repo.RemoveRepository(ctx, c)
	}
	for _, h := range n.refs {
		err = cmp.Or(p.recordResticDamageOnce(ctx, name, c.CheckSnapshotsExist([]string{h.object.Snapshot.ID})), err)
	}
	if err == nil && c.Marks.Has(restic.MarkDamaged) {
		err = repo.RecordedDamageError(ctx)
	}
	if err == nil {
		err = p.pruneUnreferencedIfDue(ctx, name, c)
	}
	if errors.Is(err, restic.ErrDamaged) {
		p.notef("%s: %v. New backups go into a new restic repository. The damaged one is deleted with its last backup. "+
			"To check its newest backup: requeen backup verify -repository %s %s",
			name, err, p.name, n.refs[0].backup.ID)
		return nil
	}
	return err
}

// hasUnfinishedUpload reports whether an unfinished backup or copy, which has no manifest yet, may need the data in a
// restic repository.
func (p *pruner) hasUnfinishedUpload(name string, c restic.ContentsSummary) bool {
	gracePeriod := firstUploadGracePeriod
	if _, isReferenced := p.referencesByResticName[name]; isReferenced {
		gracePeriod = interruptedUploadGracePeriod
	}
	stem, _ := splitResticName(name)
	isUploading := c.Marks.Has(restic.MarkUploading) && !c.Marks.IsClosedToNewSnapshots() && p.now.Sub(c.LastWrite) < gracePeriod
	object := "password-" + stem
	// An image's object is named after its tag, so the object of any image may refer to this repository.
	if strings.HasPrefix(stem, state.DataImage+"-") {
		object = "password-" + state.DataImage + "-"
	}
	return isUploading || slices.ContainsFunc(slices.Collect(maps.Keys(p.uncommittedObjectNames)), func(name string) bool {
		return strings.HasPrefix(name, object)
	})
}

// isPruneDue reports whether a restic repository that backups use has enough unused data to be pruned.
func (p *pruner) isPruneDue(name string, c restic.ContentsSummary) bool {
	unreferenced := len(c.UnneededSnapshotIDs(p.referencesByResticName[name].snapshotIDsToKeep()))
	hasUnusedData := unreferenced > 0 || c.HasPendingPrune()
	return unreferenced >= unreferencedPruneThreshold || p.wereBackupsRemoved && hasUnusedData
}

// pruneUnreferencedIfDue removes the unreferenced snapshots and their data from a restic repository that backups still
// use, if a prune is due.
func (p *pruner) pruneUnreferencedIfDue(ctx context.Context, name string, c restic.ContentsSummary) error {
	repo, n := p.resticRepository(name, ""), p.referencesByResticName[name]
	if !p.isPruneDue(name, c) {
		return nil
	}
	err := repo.RemoveUnneededSnapshots(ctx, c, n.snapshotIDsToKeep())
	if err != nil {
		return err
	}
	if repo.Password = p.passwordFromIdentityOrHosts(ctx, n.refs); repo.Password == "" {
		p.notef("%s is not pruned now: that needs the identity, or an answer from %s", name, n.refs[0].nodeName())
		return nil
	}
	if err = repo.Prune(ctx, c, n.snapshotIDsToKeep(), p.opts.Reads); errors.As(err, new(*restic.ExitError)) {
		err = cmp.Or(repo.RunStructureCheck(ctx, n.snapshotIDsToKeep()), err) // the check shows whether damage was the cause
	}
	return p.recordResticDamage(ctx, name, repo.Password, err)
}

// nodeName returns the name of the node whose data the snapshot holds, or "" if the manifest does not record it.
func (h snapshotRef) nodeName() string {
	return lists.Find(h.backup.Data, func(d state.BackupData) bool { return d.Object == h.object.Name }).Node
}

// passwordFromIdentityOrHosts returns the password of the restic repository that refs refer to. It decrypts the
// password with the identity, or else asks the hosts that made the backups. It returns "" if both fail.
func (r *Repository) passwordFromIdentityOrHosts(ctx context.Context, refs []snapshotRef) string {
	newest := refs[0]
	password, err := r.resticPasswordWithFallback(ctx, newest.backup.ID,
		newest.object, newest.backup.PlainStored, newest.backup.Recipients)
	if err == nil {
		return password
	}
	stem, wanted := splitResticName(newest.object.Snapshot.Repository)
	asked := map[string]bool{}
	for _, h := range refs {
		if r.opts.HostPasswords == nil || asked[h.nodeName()] {
			continue
		}
		asked[h.nodeName()] = true
		if isInNodeResticRepository(h.object) { // a replacement node keeps the password under its own name
			stem = nodeResticNamePrefix(h.nodeName())
		}
		for _, password := range r.opts.HostPasswords(ctx, h.nodeName(), stem) {
			if restic.IsPassword(password) && shortFingerprint(password) == wanted {
				return password
			}
		}
	}
	return ""
}

// retireIfOldUnderRetention retires a restic repository once it has been used long enough under a storage's retention
// policy. Such a policy protects each file only for a time after its upload, and prevents pruning. The node therefore
// starts a new restic repository after half of the retention period, or after maxResticAgeUnderRetention if that is
// shorter. declined is the error with which the storage has refused to delete a new file.
func (r *Repository) retireIfOldUnderRetention(ctx context.Context, repo restic.Repository, declined error) {
	if !errors.Is(declined, store.ErrUnderRetention) {
		return
	}
	c, err := repo.ListContents(ctx)
	use := maxResticAgeUnderRetention
	if !c.KeyFile.RetainedUntil.IsZero() {
		use = min(use, c.KeyFile.RetainedUntil.Sub(c.KeyFile.Modified)/2)
	}
	if err == nil && r.clock.Now().Sub(c.KeyFile.Modified) >= use {
		// If this fails, the next backup tries again.
		_ = repo.SetMark(ctx, restic.MarkRetired, "a retention policy counts from the upload of its first files")
	}
}

// clearUploadingMarks removes restic.MarkUploading from the restic repositories of stored, once a manifest refers to
// their snapshots. A marker that can't be removed only delays pruning.
func (r *Repository) clearUploadingMarks(ctx context.Context, stored []state.StoredObject) {
	resticName := func(o state.StoredObject) string { return o.Snapshot.Repository }
	names := lists.SortedUnique(lists.Map(lists.Filter(stored, state.StoredObject.InRestic), resticName))
	parallel.Each(names, store.MaxConcurrentRequests, func(name string) {
		repo := r.resticRepository(name, "")
		// Deleting a marker that does not exist would leave a delete marker in a versioned bucket.
		if marks, err := repo.Marks(ctx); err == nil && !marks.Has(restic.MarkUploading) {
			return
		}
		if err := repo.ClearMark(ctx, restic.MarkUploading); err != nil {
			r.retireIfOldUnderRetention(ctx, repo, err)
		}
	})
}
