package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const (
	// A check reads a restic repository of up to smallRestic bytes in full, and a larger one in checkShares days.
	smallRestic = 1 << 30
	checkShares = 8
)

func sharesOfCheck(bytes int64) int64 {
	if bytes <= smallRestic {
		return 1
	}
	return checkShares
}

// readDueShares reads today's share back, and those of up to a month of days without a backup.
func (r *Repository) readDueShares(ctx context.Context, repo restic.Repository, name string) error {
	now, days := r.clock.Now(), int64(1)
	if b, _, found := r.newestSnapshot(ctx, func(h holder) bool { return h.object.Snapshot.Repository == name && h.backup.Kind == state.KindRegular }); found {
		days = min(max(int64(now.Sub(b.TakenAt.Add(-b.Duration()).Truncate(24*time.Hour)).Hours())/24, 1), 31)
	}
	_, err := repo.ReadBack(ctx, now, days, state.CheckDays, r.opts.Reads)
	return err
}

// SnapshotCheck is what a check has proved of a source that restic holds.
type SnapshotCheck struct {
	Source string `json:"source"` // such as volume.pgdata, or "12 sources of m1"
	// Share is which of Shares parts of its restic repository was read back. Each day has the next.
	Share  int64 `json:"share"`
	Shares int64 `json:"shares"`
	Bytes  int64 `json:"bytes"` // of that part
	// Opened reports that restic has found every chunk in the index, and every pack. It needs the identity.
	Opened bool `json:"opened"`
	// Decrypted reports that all data of the snapshot were read and decrypted.
	Decrypted bool `json:"decrypted"`
	// Damage is that of its restic repository, where the snapshot is whole all the same.
	Damage string `json:"damage,omitempty"`
}

// VerifySnapshots checks the sources that restic holds of a backup: the day's share of their files, or all of
// them. With opens it uses the identity too.
func (r *Repository) VerifySnapshots(ctx context.Context, id string, opens, all bool) ([]SnapshotCheck, error) {
	b, err := r.getTrusted(ctx, id)
	if err != nil {
		return nil, err
	}
	var checks []SnapshotCheck
	var faults []error
	for _, o := range b.Stored {
		if !o.InRestic() {
			continue
		}
		password := ""
		if opens {
			if password, err = r.password(ctx, id, o, b.PlainStored, b.Recipients); err != nil {
				return nil, err
			}
		}
		held := lists.Filter(b.Data, func(d state.BackupData) bool { return d.Object == o.Name })
		check, err := r.verifySnapshot(ctx, r.restic(o.Snapshot.Repository, password), o.Snapshot.ID, all)
		if err == nil && check.Damage != "" { // other backups may have lost data
			_ = r.markDamage(ctx, o.Snapshot.Repository, password, r.restic(o.Snapshot.Repository, "").Damage(ctx))
		}
		if err != nil {
			faults = append(faults, r.resticFailed("checking "+o.Snapshot.Repository+" for backup "+id, r.withDamagedSources(ctx, r.restic(o.Snapshot.Repository, password), o, held, err)))
		}
		if len(held) == 1 {
			check.Source = held[0].ID()
		} else if len(held) > 1 {
			check.Source = fmt.Sprintf("%d sources of %s", len(held), held[0].Node)
		}
		checks = append(checks, check)
	}
	return checks, errors.Join(faults...)
}

// withDamagedSources marks the damage of a node's snapshot, and adds to it which of its sources can't be read.
func (r *Repository) withDamagedSources(ctx context.Context, repo restic.Repository, o state.StoredObject, held []state.BackupData, found error) error {
	if !errors.Is(found, restic.ErrDamaged) || repo.Password == "" || !isOfNode(o) {
		return r.markDamage(ctx, o.Snapshot.Repository, repo.Password, found)
	}
	var names []string
	var causes []error
	for _, d := range held {
		if err := repo.ReadAll(ctx, o.Snapshot.ID, d.Folder, nil); err != nil {
			names, causes = append(names, d.ID()), append(causes, err)
		}
	}
	found = r.markDamage(ctx, o.Snapshot.Repository, repo.Password, found, causes...)
	if ctx.Err() != nil || len(names) == 0 {
		return found
	}
	return fmt.Errorf("%w. %d of its %d sources can't be read: %s", found, len(names), len(held), strings.Join(names, ", "))
}

// VerifySource checks one source before it is restored, with the identity. It reads a small source to its end. Of a
// large one it checks the structure, unless damage is known: the day's share would be that of the whole node.
func (r *Repository) VerifySource(ctx context.Context, id string, d state.BackupData) error {
	o, password, err := r.snapshotObject(ctx, id, d.Object)
	if err != nil {
		return err
	}
	switch repo := r.restic(o.Snapshot.Repository, password); {
	case d.Folder == "":
		_, err = r.verifySnapshot(ctx, repo, o.Snapshot.ID, false)
	case d.Bytes <= smallRestic || repo.Damage(ctx) != nil || repo.Check(ctx, o.Snapshot.ID) != nil:
		err = r.noteUnreadable(ctx, o.Snapshot.Repository, repo.ReadAll(ctx, o.Snapshot.ID, d.Folder, r.opts.Reads))
	}
	if err != nil {
		return r.resticFailed("checking "+d.ID()+" in "+o.Snapshot.Repository+" for backup "+id, err)
	}
	return nil
}

// verifySnapshot counts damage of the restic repository against the snapshot, unless all of that can be decrypted.
func (r *Repository) verifySnapshot(ctx context.Context, repo restic.Repository, snapshot string, all bool) (SnapshotCheck, error) {
	shares := sharesOfCheck
	if all {
		shares = func(int64) int64 { return 1 }
	}
	share, err := r.readBack(ctx, repo, snapshot, shares)
	check := SnapshotCheck{Share: share.Number, Shares: share.Of, Bytes: share.Bytes, Opened: repo.Password != ""}
	if !check.Opened {
		return check, err
	}
	if err == nil && repo.Check(ctx, snapshot) != nil { // once more: a prune may have run meanwhile
		err = repo.NoteDamage(ctx, repo.Check(ctx, snapshot))
	}
	if errors.Is(err, restic.ErrDamaged) {
		check.Damage, all, err = err.Error(), true, nil
	}
	if check.Decrypted = all; all && err == nil {
		err = repo.NoteDamage(ctx, repo.ReadAll(ctx, snapshot, "", r.opts.Reads))
	}
	return check, err
}

// readBack checks a snapshot's file and the day's share of its restic repository. Damage that was found
// earlier counts, since it may lie in another share.
func (r *Repository) readBack(ctx context.Context, repo restic.Repository, snapshot string, shares func(int64) int64) (share restic.Share, err error) {
	if err = repo.Damage(ctx); err == nil {
		err = repo.Holds(ctx, snapshot)
	}
	if err == nil {
		share, err = repo.ReadBack(ctx, r.clock.Now(), 1, shares, r.opts.Reads)
	}
	return share, repo.NoteDamage(ctx, err)
}

// holds is the part of a check that reads next to nothing.
func (r *Repository) holds(ctx context.Context, id string, o state.StoredObject) error {
	if !o.InRestic() {
		return nil
	}
	repo := r.restic(o.Snapshot.Repository, "")
	if err := repo.Holds(ctx, o.Snapshot.ID); err != nil {
		return r.resticFailed("checking "+o.Snapshot.Repository+" for backup "+id, r.markDamage(ctx, o.Snapshot.Repository, "", err))
	}
	return nil
}

// holdsAhead checks a snapshot that is to become a part of a backup.
func (r *Repository) holdsAhead(ctx context.Context, o state.StoredObject) error {
	if !o.InRestic() {
		return nil
	}
	repo := r.restic(o.Snapshot.Repository, "")
	if err := cmp.Or(repo.Holds(ctx, o.Snapshot.ID), repo.Damage(ctx)); err != nil { // it may have been pruned since, which is no damage of the others
		return r.resticFailed("reading "+o.Snapshot.Repository+" back", err)
	}
	return nil
}

// resume reports whether the node can go on with its restic repository, and marks the start of an upload.
// After a try that has not ended in a backup restic checks it first: damage may have been the cause.
func (in *Incremental) resume(ctx context.Context) (bool, error) {
	store.Refresh(ctx, in.repo.store, in.restic.Prefix)
	store.Refresh(ctx, in.repo.store, in.repo.clusterPrefix())
	marks, err := in.restic.Marks(ctx)
	if err != nil || !marks.Exists() || marks.IsClosed() {
		return false, err
	}
	_, o, hasParent := in.repo.newestSnapshot(ctx, func(h holder) bool { return h.object.Snapshot.Repository == in.name })
	if in.Parent = o.Snapshot.ID; hasParent {
		err = in.restic.Holds(ctx, in.Parent)
	}
	if err == nil && marks.Has(restic.Uploading) {
		err = in.restic.CheckAll(ctx, []string{in.Parent})
	}
	if errors.Is(in.noteDamage(ctx, err), restic.ErrDamaged) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, in.repo.markUpload(ctx, in.restic, in.node)
}

// markUpload sets the mark Uploading. A frequent schedule does so once a day: a bucket keeps two versions of each mark.
func (r *Repository) markUpload(ctx context.Context, repo restic.Repository, text string) error {
	return r.daily("mark "+repo.Prefix, func() error { return repo.Set(ctx, restic.Uploading, text) })
}

// noteLost gives a Problem to the backups that name a restic repository which is not there.
func (r *Repository) noteLost(ctx context.Context, list []state.Backup) {
	if !slices.ContainsFunc(list, func(b state.Backup) bool { return slices.ContainsFunc(b.Stored, state.StoredObject.InRestic) }) {
		return
	}
	names, err := r.store.Names(ctx, r.resticPrefix())
	isThere := map[string]bool{}
	for _, name := range names {
		isThere[name] = true
	}
	for i := range list {
		b := &list[i]
		at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool { return o.InRestic() && !isThere[o.Snapshot.Repository] })
		switch {
		case at < 0 || b.Problem != nil:
		case err != nil:
			b.Problem = &state.Problem{Code: diag.BackupUnread, Text: r.resticPrefix() + " can't be listed now: " + err.Error(), Remedy: diag.Remedy(diag.BackupUnread)}
		default:
			b.Problem = &state.Problem{Code: diag.BackupDamaged, Text: r.resticPrefix() + b.Stored[at].Snapshot.Repository + " is missing",
				Remedy: "don't rely on this backup; find out what changed the repository"}
		}
	}
}
