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
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const (
	// uploadPatience is how long after the last write of an interrupted upload its data is protected from pruning, so that
	// the next attempt can continue the upload.
	uploadPatience = time.Hour
	// firstUploadPatience replaces uploadPatience for a restic repository that no backup refers to yet.
	firstUploadPatience = 7 * 24 * time.Hour

	// strayLimit is the number of snapshots that belong to no backup at which a restic repository is pruned, even if no
	// backup was removed.
	strayLimit = 30

	// retainedUse is the longest time for which new snapshots are added to a restic repository whose storage has a
	// retention policy.
	retainedUse = 30 * 24 * time.Hour
)

// need lists the references from backups' manifests to the snapshots of one restic repository.
type need struct {
	holders []holder // newest first
}

// named returns the IDs of the snapshots that hold the backups' data.
func (n need) named() (snapshots []string) {
	return lists.Map(n.holders, func(h holder) string { return h.object.Snapshot.ID })
}

// kept returns the IDs of the snapshots that a prune must keep: those of the backups, and the parent snapshot that the
// newest backup records for its successor if it is of format 3.
func (n need) kept() []string { return append(n.named(), n.holders[0].object.Snapshot.Parent) }

// holder is a reference to a restic snapshot: a backup, and the stored object in its manifest that names the snapshot.
type holder struct {
	backup *state.Backup
	object state.StoredObject
}

// stemOf splits the name of a restic repository into its prefix, such as "node-<name>.", and the fingerprint of its
// password.
func stemOf(name string) (stem, passwordMark string) {
	parts := strings.Split(name, ".")
	return strings.Join(parts[:len(parts)-2], ".") + ".", parts[len(parts)-2]
}

// pruning holds the state of one pruning pass over all restic repositories of a cluster.
type pruning struct {
	*Repository
	released bool // the caller has just removed backups
	now      time.Time
	needs    map[string]need // keyed by the name of the restic repository
	ahead    map[string]bool // the names of the objects of backups that have no manifest yet
	notes    []string
}

// PruneSnapshots removes the restic snapshots and data that no manifest refers to. The caller must hold the
// repository's lock. released reports that backups were just removed; otherwise restic prune runs only where many
// unreferenced snapshots have accumulated. The notes tell the user what was postponed and what is damaged.
func (r *Repository) PruneSnapshots(ctx context.Context, released bool) (notes []string, _ error) {
	p := &pruning{Repository: r, released: released, now: r.clock.Now(), needs: map[string]need{}, ahead: map[string]bool{}}
	if err := r.daily(fmt.Sprint("prune ", released), func() error { return p.run(ctx) }); err != nil {
		return p.notes, repoerr.Failed(r.url, "data that no backup needs can't be removed",
			"They take room, and no backup is harmed",
			"fix what the message names; the next removal of a backup tries again", err)
	}
	return p.notes, nil
}

func (p *pruning) notef(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

func (p *pruning) run(ctx context.Context) error {
	names, err := p.store.Names(ctx, p.resticPrefix())
	names = slices.DeleteFunc(names, func(name string) bool { return !resticName.MatchString(name) })
	if err != nil || len(names) == 0 {
		return err
	}
	if known, err := p.readNeeds(ctx); err != nil || !known {
		return err
	}
	var failures []error
	for _, name := range names {
		if err := p.prune(ctx, name); err != nil && !errors.Is(err, store.ErrDeclined) {
			failures = append(failures, fmt.Errorf("%s: %w", name, err))
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if parts, has := store.As[store.PartSweeper](p.store); has {
		// Errors are ignored, because the credentials may not permit aborting multipart uploads.
		_, _ = parts.SweepParts(ctx, p.resticPrefix(), func(_ string, begun time.Time) bool {
			return p.now.Sub(begun) > longUpload
		})
	}
	return errors.Join(failures...)
}

// readNeeds reads all manifests, and records which snapshots they refer to. It returns false if a manifest is
// unreadable or not validly signed. Nothing may be pruned then, because that backup could need any snapshot.
func (p *pruning) readNeeds(ctx context.Context) (known bool, _ error) {
	objects, err := p.store.List(ctx, p.clusterPrefix())
	if err != nil {
		return false, err
	}
	places, shared := p.byPlace(objects)
	for id, there := range places {
		if !hasManifest(p.backupPrefix(id), there) {
			for _, o := range there {
				p.ahead[layout.PlainName(path.Base(o.Key))] = true
			}
		}
	}
	list := p.readEach(ctx, places, shared)
	sortNewestFirst(list)
	for i, b := range list {
		isUnreadable := len(b.Stored) == 0
		isUnsigned := b.Problem != nil && b.Problem.Code == diag.BackupNotSigned
		if isUnreadable || isUnsigned {
			p.notef("no incremental data are removed from %s while backup %s may need any: %s%s",
				p.name, b.ID, b.Problem.Text, p.removalAdvice(list))
			return false, ctx.Err()
		}
		for _, o := range b.Stored {
			if n := p.needs[o.Snapshot.Repository]; o.InRestic() {
				p.needs[o.Snapshot.Repository] = need{append(n.holders, holder{&list[i], o})}
			}
		}
	}
	return true, ctx.Err()
}

// prune prunes one restic repository, or deletes it if no backup refers to it. It adds a note instead if the repository
// is damaged, and skips one that an unfinished upload may need.
func (p *pruning) prune(ctx context.Context, name string) error {
	repo := p.restic(name, "")
	n, isNamed := p.needs[name]
	c, err := repo.List(ctx)
	if err == nil {
		err = repo.Sweep(ctx, c, p.now.Add(-uploadPatience))
	}
	switch {
	case err != nil:
		return err
	case p.isInUse(name, c):
		if p.released {
			p.notef("%s is not pruned now: a recent upload may still be continued", name)
		}
		return nil
	case !isNamed:
		return repo.Remove(ctx, c)
	}
	for _, h := range n.holders {
		err = cmp.Or(p.noteUnreadable(ctx, name, c.Lacks([]string{h.object.Snapshot.ID})), err)
	}
	if err == nil && c.Marks.Has(restic.Damaged) {
		err = repo.Damage(ctx)
	}
	if err == nil {
		err = p.pruneNamed(ctx, name, c)
	}
	if errors.Is(err, restic.ErrDamaged) {
		p.notef("%s: %v. New backups go into a new restic repository. The damaged one is deleted with its last backup. "+
			"To check its newest backup: requeen backup verify -repository %s %s",
			name, err, p.name, n.holders[0].backup.ID)
		return nil
	}
	return err
}

// isInUse reports whether an unfinished backup or copy, which has no manifest yet, may need the data in a restic
// repository.
func (p *pruning) isInUse(name string, c restic.Contents) bool {
	patience := firstUploadPatience
	if _, isNamed := p.needs[name]; isNamed {
		patience = uploadPatience
	}
	stem, _ := stemOf(name)
	isUploading := c.Marks.Has(restic.Uploading) && !c.Marks.IsClosed() && p.now.Sub(c.Written) < patience
	object := "password-" + stem
	// An image's object is named after its tag, so the object of any image may refer to this repository.
	if strings.HasPrefix(stem, state.DataImage+"-") {
		object = "password-" + state.DataImage + "-"
	}
	return isUploading || slices.ContainsFunc(slices.Collect(maps.Keys(p.ahead)), func(name string) bool {
		return strings.HasPrefix(name, object)
	})
}

// pruneNamed removes the unreferenced snapshots and their data from a restic repository that backups still use, if a
// prune is due.
func (p *pruning) pruneNamed(ctx context.Context, name string, c restic.Contents) error {
	repo, n := p.restic(name, ""), p.needs[name]
	strays := len(c.Unneeded(n.kept()))
	hasUnusedData := strays > 0 || c.IsHalfPruned()
	isDue := strays >= strayLimit || p.released && hasUnusedData
	if !isDue {
		return nil
	}
	err := repo.Release(ctx, c, n.kept())
	if err != nil {
		return err
	}
	if repo.Password = p.anyPassword(ctx, n.holders); repo.Password == "" {
		p.notef("%s is not pruned now: that needs the identity, or an answer from %s", name, n.holders[0].node())
		return nil
	}
	if err = repo.Prune(ctx, c, n.kept(), p.opts.Reads); errors.As(err, new(*restic.ExitError)) {
		err = cmp.Or(repo.CheckAll(ctx, n.kept()), err) // the check shows whether damage was the cause
	}
	return p.markDamage(ctx, name, repo.Password, err)
}

// node returns the name of the node whose data the snapshot holds, or "" if the manifest does not record it.
func (h holder) node() string {
	return lists.Find(h.backup.Data, func(d state.BackupData) bool { return d.Object == h.object.Name }).Node
}

// anyPassword returns the password of the restic repository that holders refer to. It decrypts the password with the
// identity, or else asks the hosts that made the backups. It returns "" if both fail.
func (r *Repository) anyPassword(ctx context.Context, holders []holder) string {
	newest := holders[0]
	password, err := r.password(ctx, newest.backup.ID, newest.object, newest.backup.PlainStored, newest.backup.Recipients)
	if err == nil {
		return password
	}
	stem, wanted := stemOf(newest.object.Snapshot.Repository)
	asked := map[string]bool{}
	for _, h := range holders {
		if r.opts.HostPasswords == nil || asked[h.node()] {
			continue
		}
		asked[h.node()] = true
		if isOfNode(h.object) { // a replacement node keeps the password under its own name
			stem = resticStem(h.node())
		}
		for _, password := range r.opts.HostPasswords(ctx, h.node(), stem) {
			if restic.IsPassword(password) && mark(password) == wanted {
				return password
			}
		}
	}
	return ""
}

// retireIfRetained retires a restic repository once it has been used long enough under a storage's retention policy.
// Such a policy protects each file only for a time after its upload, and prevents pruning. The node therefore starts a
// new restic repository after half of the retention period, or after retainedUse if that is shorter. declined is the
// error with which the storage has refused to delete a new file.
func (r *Repository) retireIfRetained(ctx context.Context, repo restic.Repository, declined error) {
	if !errors.Is(declined, store.ErrProtected) {
		return
	}
	c, err := repo.List(ctx)
	use := retainedUse
	if !c.Key.Kept.IsZero() {
		use = min(use, c.Key.Kept.Sub(c.Key.Modified)/2)
	}
	if err == nil && r.clock.Now().Sub(c.Key.Modified) >= use {
		// If this fails, the next backup tries again.
		_ = repo.Set(ctx, restic.Retired, "a retention policy counts from the upload of its first files")
	}
}

// finishUploads removes the marker Uploading from the restic repositories of stored, once a manifest refers to their
// snapshots. A marker that can't be removed only delays pruning.
func (r *Repository) finishUploads(ctx context.Context, stored []state.StoredObject) {
	for _, o := range stored {
		if o.InRestic() {
			repo := r.restic(o.Snapshot.Repository, "")
			// Deleting a marker that does not exist would leave a delete marker in a versioned bucket.
			if marks, err := repo.Marks(ctx); err == nil && !marks.Has(restic.Uploading) {
				continue
			}
			if err := repo.Clear(ctx, restic.Uploading); err != nil {
				r.retireIfRetained(ctx, repo, err)
			}
		}
	}
}
