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
	// An upload that was interrupted is left alone for so long after its last write, for the next try to continue.
	uploadPatience      = time.Hour
	firstUploadPatience = 7 * 24 * time.Hour

	// strayLimit is how many snapshots without a backup a restic repository may have before a backup prunes it.
	strayLimit = 30

	// retainedUse is the longest time for which a source adds to a restic repository under a retention policy.
	retainedUse = 30 * 24 * time.Hour
)

// need is what the manifests need of a restic repository.
type need struct {
	holders []holder // the newest first
}

// named returns the snapshots that hold the data of backups.
func (n need) named() (snapshots []string) {
	return lists.Map(n.holders, func(h holder) string { return h.object.Snapshot.ID })
}

// kept returns those, and the parent that a backup of format 3 names for the next one.
func (n need) kept() []string { return append(n.named(), n.holders[0].object.Snapshot.Parent) }

// holder is a backup's object that stands for a snapshot.
type holder struct {
	backup *state.Backup
	object state.StoredObject
}

// stemOf returns how a restic repository's name begins, and the mark of its password.
func stemOf(name string) (stem, passwordMark string) {
	parts := strings.Split(name, ".")
	return strings.Join(parts[:len(parts)-2], ".") + ".", parts[len(parts)-2]
}

// pruning is one pass over the restic repositories.
type pruning struct {
	*Repository
	released bool // backups were removed
	now      time.Time
	needs    map[string]need // by the restic repository's name
	ahead    map[string]bool // the names of the objects that unfinished backups have stored
	notes    []string
}

// PruneSnapshots removes what restic holds and no manifest names. The caller has the lock. Unless backups
// were released, restic runs only where many snapshots without a backup have gathered. The notes say what
// has to wait, and what is damaged.
func (r *Repository) PruneSnapshots(ctx context.Context, released bool) (notes []string, _ error) {
	p := &pruning{Repository: r, released: released, now: r.clock.Now(), needs: map[string]need{}, ahead: map[string]bool{}}
	if err := r.daily(fmt.Sprint("prune ", released), func() error { return p.run(ctx) }); err != nil {
		return p.notes, repoerr.Failed(r.url, "data that no backup needs can't be removed", "They take room, and no backup is harmed",
			"fix what the message names; the next removal of a backup tries again", err)
	}
	return p.notes, nil
}

func (p *pruning) notef(format string, args ...any) {
	p.notes = append(p.notes, fmt.Sprintf(format, args...))
}

func (p *pruning) run(ctx context.Context) error {
	names, err := p.store.Names(ctx, p.resticPrefix())
	if names = slices.DeleteFunc(names, func(name string) bool { return !resticName.MatchString(name) }); err != nil || len(names) == 0 {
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
	if parts, has := store.As[store.PartSweeper](p.store); has { // as far as the credentials may
		_, _ = parts.SweepParts(ctx, p.resticPrefix(), func(_ string, begun time.Time) bool { return p.now.Sub(begun) > longUpload })
	}
	return errors.Join(failures...)
}

// readNeeds reads all manifests, and reports whether each of them is known to say what it needs.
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
		if isUnknown := len(b.Stored) == 0 || b.Problem != nil && b.Problem.Code == diag.BackupNotSigned; isUnknown {
			p.notef("no incremental data are removed from %s while backup %s may need any: %s%s", p.name, b.ID, b.Problem.Text, p.removalAdvice(list))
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
		p.notef("%s: %v. New backups go into a new restic repository. The damaged one is deleted with its last backup. To check its newest backup: requeen backup verify -repository %s %s",
			name, err, p.name, n.holders[0].backup.ID)
		return nil
	}
	return err
}

// isInUse reports whether a backup or a copy that has no manifest yet may need what lies in a restic repository.
func (p *pruning) isInUse(name string, c restic.Contents) bool {
	patience := firstUploadPatience
	if _, isNamed := p.needs[name]; isNamed {
		patience = uploadPatience
	}
	stem, _ := stemOf(name)
	isUploading := c.Marks.Has(restic.Uploading) && !c.Marks.IsClosed() && p.now.Sub(c.Written) < patience
	object := "password-" + stem
	if strings.HasPrefix(stem, state.DataImage+"-") { // an image's object goes by its tag, so any may be of this repository
		object = "password-" + state.DataImage + "-"
	}
	return isUploading || slices.ContainsFunc(slices.Collect(maps.Keys(p.ahead)), func(name string) bool { return strings.HasPrefix(name, object) })
}

func (p *pruning) pruneNamed(ctx context.Context, name string, c restic.Contents) error {
	repo, n := p.restic(name, ""), p.needs[name]
	strays := len(c.Unneeded(n.kept()))
	if isDue := strays >= strayLimit || p.released && (strays > 0 || c.IsHalfPruned()); !isDue {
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
		err = cmp.Or(repo.CheckAll(ctx, n.kept()), err) // damage, or another cause
	}
	return p.markDamage(ctx, name, repo.Password, err)
}

func (h holder) node() string {
	return lists.Find(h.backup.Data, func(d state.BackupData) bool { return d.Object == h.object.Name }).Node
}

// anyPassword returns the password of the holders' restic repository: by the identity, else from a host
// that had the source. It returns "" if neither has it.
func (r *Repository) anyPassword(ctx context.Context, holders []holder) string {
	newest := holders[0]
	if password, err := r.password(ctx, newest.backup.ID, newest.object, newest.backup.PlainStored, newest.backup.Recipients); err == nil {
		return password
	}
	stem, wanted := stemOf(newest.object.Snapshot.Repository)
	asked := map[string]bool{}
	for _, h := range holders {
		if r.opts.HostPasswords == nil || asked[h.node()] {
			continue
		}
		asked[h.node()] = true
		if isOfNode(h.object) { // a successor keeps the password under its own name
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

// retireIfRetained ends the use of a restic repository that a retention policy protects. The policy counts
// from each file's upload, and lets nothing be pruned: so a source starts afresh after half of the policy's
// time, or after retainedUse. declined is what the storage has answered to the removal of a new file.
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
		_ = repo.Set(ctx, restic.Retired, "a retention policy counts from the upload of its first files") // else the next backup does
	}
}

// finishUploads notes that a manifest names these snapshots now. A mark that stays only delays a prune.
func (r *Repository) finishUploads(ctx context.Context, stored []state.StoredObject) {
	for _, o := range stored {
		if o.InRestic() {
			repo := r.restic(o.Snapshot.Repository, "")
			if marks, err := repo.Marks(ctx); err == nil && !marks.Has(restic.Uploading) { // a bucket would keep a delete marker
				continue
			}
			if err := repo.Clear(ctx, restic.Uploading); err != nil {
				r.retireIfRetained(ctx, repo, err)
			}
		}
	}
}
