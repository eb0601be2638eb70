package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

const (
	// maxFullCheckBytes is the size in bytes up to which a check reads a restic repository or a source completely.
	maxFullCheckBytes = 1 << 30
	// largeRepositoryPortionCount is the number of daily portions into which VerifySnapshots divides a larger restic repository.
	largeRepositoryPortionCount = 8
)

// dailyPortionCount returns the number of daily portions in which VerifySnapshots reads a restic repository of a given
// size.
func dailyPortionCount(bytes int64) int64 {
	if bytes <= maxFullCheckBytes {
		return 1
	}
	return largeRepositoryPortionCount
}

// readBackDuePortions reads back today's portion of a restic repository's files. It also makes up for the days since
// the last regular backup in that repository, up to a month.
func (r *Repository) readBackDuePortions(ctx context.Context, repo restic.Repository, name string) error {
	now := r.clock.Now()
	days := int64(1)
	b, _, found := r.findNewestBackupWithSnapshot(ctx, func(h snapshotRef) bool {
		return h.object.Snapshot.Repository == name && h.backup.Kind == state.KindRegular
	})
	if found {
		lastBackupDay := b.TakenAt.Add(-b.Duration()).Truncate(24 * time.Hour)
		days = min(max(int64(now.Sub(lastBackupDay).Hours())/24, 1), 31)
	}
	_, err := repo.ReadBackPortions(ctx, now, days, state.CheckDays, r.opts.Reads)
	return err
}

// SnapshotCheck is the result of verifying one restic snapshot of a backup.
type SnapshotCheck struct {
	// Source names the data in the snapshot, such as "volume.pgdata" or "12 sources of m1".
	Source string `json:"source"`
	// Share is the number of the portion of the restic repository that was read back, from 1 to Shares. Each day reads
	// the next portion.
	Share int64 `json:"share"`
	// Shares is the number of portions into which the restic repository is divided.
	Shares int64 `json:"shares"`
	// Bytes is the size of the portion that was read back.
	Bytes int64 `json:"bytes"`
	// Opened reports that restic has checked that the index lists every chunk and that every pack exists. This check
	// needs the identity.
	Opened bool `json:"opened"`
	// Decrypted reports that all data of the snapshot was read and decrypted.
	Decrypted bool `json:"decrypted"`
	// Damage describes damage that was found in the restic repository. The snapshot itself may still be intact.
	Damage string `json:"damage,omitempty"`
}

// VerifySnapshots verifies the restic snapshots of a backup. It reads today's portion of each restic repository's
// files, or all files if all is set. If useIdentity is set, it also decrypts the passwords with the identity, and
// checks each snapshot's structure.
func (r *Repository) VerifySnapshots(ctx context.Context, id string, useIdentity, all bool) ([]SnapshotCheck, error) {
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
		if useIdentity {
			if password, err = r.resticPasswordWithFallback(ctx, id, o, b.PlainStored, b.Recipients); err != nil {
				return nil, err
			}
		}
		sources := lists.Filter(b.Data, func(d state.BackupData) bool { return d.Object == o.Name })
		check, err := r.verifySnapshotAndPortion(ctx, r.resticRepository(o.Snapshot.Repository, password), o.Snapshot.ID, all)
		if err == nil && check.Damage != "" { // this snapshot is intact, but other backups may have lost data
			_ = r.recordResticDamage(ctx, o.Snapshot.Repository, password,
				r.resticRepository(o.Snapshot.Repository, "").RecordedDamageError(ctx))
		}
		if err != nil {
			damage := r.recordDamageAndNameSources(ctx, r.resticRepository(o.Snapshot.Repository, password), o, sources, err)
			faults = append(faults, r.wrapResticError("checking "+o.Snapshot.Repository+" for backup "+id, damage))
		}
		if len(sources) == 1 {
			check.Source = sources[0].ID()
		} else if len(sources) > 1 {
			check.Source = fmt.Sprintf("%d sources of %s", len(sources), sources[0].Node)
		}
		checks = append(checks, check)
	}
	return checks, errors.Join(faults...)
}

// recordDamageAndNameSources records the damage of a node's snapshot, and returns damageErr with the names of the
// unreadable sources appended. Without the password it can't identify those sources, and appends nothing.
func (r *Repository) recordDamageAndNameSources(
	ctx context.Context, repo restic.Repository, o state.StoredObject, sources []state.BackupData, damageErr error,
) error {
	if !errors.Is(damageErr, restic.ErrDamaged) || repo.Password == "" || !isInNodeResticRepository(o) {
		return r.recordResticDamage(ctx, o.Snapshot.Repository, repo.Password, damageErr)
	}
	var names []string
	var causes []error
	for _, d := range sources {
		if err := repo.VerifyAllData(ctx, o.Snapshot.ID, d.Folder, nil); err != nil {
			names = append(names, d.ID())
			causes = append(causes, err)
		}
	}
	damageErr = r.recordResticDamage(ctx, o.Snapshot.Repository, repo.Password, damageErr, causes...)
	if ctx.Err() != nil || len(names) == 0 {
		return damageErr
	}
	return fmt.Errorf("%w. %d of its %d sources can't be read: %s",
		damageErr, len(names), len(sources), strings.Join(names, ", "))
}

// VerifySourceBeforeRestore verifies one source in restic before it is restored, which needs the identity. It reads a
// small source completely. For a large source it only checks the snapshot's structure, unless damage is known. It does
// not read the daily portion of files, because that covers the whole node.
func (r *Repository) VerifySourceBeforeRestore(ctx context.Context, id string, d state.BackupData) error {
	o, password, err := r.objectAndResticPassword(ctx, id, d.Object)
	if err != nil {
		return err
	}
	switch repo := r.resticRepository(o.Snapshot.Repository, password); {
	case d.Folder == "":
		_, err = r.verifySnapshotAndPortion(ctx, repo, o.Snapshot.ID, false)
	case d.Bytes <= maxFullCheckBytes || repo.RecordedDamageError(ctx) != nil ||
		repo.CheckSnapshotStructure(ctx, o.Snapshot.ID) != nil:
		err = r.recordResticDamageOnce(ctx, o.Snapshot.Repository, repo.VerifyAllData(ctx, o.Snapshot.ID, d.Folder, r.opts.Reads))
	}
	if err != nil {
		return r.wrapResticError("checking "+d.ID()+" in "+o.Snapshot.Repository+" for backup "+id, err)
	}
	return nil
}

// verifySnapshotAndPortion verifies one snapshot and today's portion of its restic repository, or all files if all is set. Damage
// anywhere in the restic repository is an error, unless the password is known and all data of this snapshot can still
// be decrypted.
func (r *Repository) verifySnapshotAndPortion(
	ctx context.Context, repo restic.Repository, snapshot string, all bool,
) (SnapshotCheck, error) {
	shares := dailyPortionCount
	if all {
		shares = func(int64) int64 { return 1 }
	}
	share, err := r.verifySnapshotFileAndPortion(ctx, repo, snapshot, shares)
	check := SnapshotCheck{Share: share.Number, Shares: share.PortionCount, Bytes: share.Bytes, Opened: repo.Password != ""}
	if !check.Opened {
		return check, err
	}
	// A failed check is repeated, because a concurrent prune may have caused the failure.
	if err == nil && repo.CheckSnapshotStructure(ctx, snapshot) != nil {
		err = repo.MarkIfDamaged(ctx, repo.CheckSnapshotStructure(ctx, snapshot))
	}
	if errors.Is(err, restic.ErrDamaged) {
		check.Damage = err.Error()
		all = true // only decrypting everything shows whether the damage affects this snapshot
		err = nil
	}
	check.Decrypted = all
	if all && err == nil {
		err = repo.MarkIfDamaged(ctx, repo.VerifyAllData(ctx, snapshot, "", r.opts.Reads))
	}
	return check, err
}

// verifySnapshotFileAndPortion verifies a snapshot's file and today's portion of its restic repository, without needing
// the password. It also fails for damage that was recorded earlier, because that may be in another portion.
func (r *Repository) verifySnapshotFileAndPortion(
	ctx context.Context, repo restic.Repository, snapshot string, shares func(int64) int64,
) (share restic.ReadBackPortion, err error) {
	if err = repo.RecordedDamageError(ctx); err == nil {
		err = repo.VerifyKeyAndSnapshotFile(ctx, snapshot)
	}
	if err == nil {
		share, err = repo.ReadBackPortions(ctx, r.clock.Now(), 1, shares, r.opts.Reads)
	}
	return share, repo.MarkIfDamaged(ctx, err)
}

// verifyResticKeyAndSnapshotFile verifies the key files and the snapshot file that an object refers to, and records any
// damage. It reads almost no data, and returns nil for an object that is not in restic.
func (r *Repository) verifyResticKeyAndSnapshotFile(ctx context.Context, id string, o state.StoredObject) error {
	if !o.InRestic() {
		return nil
	}
	repo := r.resticRepository(o.Snapshot.Repository, "")
	if err := repo.VerifyKeyAndSnapshotFile(ctx, o.Snapshot.ID); err != nil {
		err = r.recordResticDamage(ctx, o.Snapshot.Repository, "", err)
		return r.wrapResticError("checking "+o.Snapshot.Repository+" for backup "+id, err)
	}
	return nil
}

// verifyUncommittedSnapshot verifies that the snapshot of an object which was uploaded before its backup's commit still
// exists, and that its restic repository is not marked as damaged.
func (r *Repository) verifyUncommittedSnapshot(ctx context.Context, o state.StoredObject) error {
	if !o.InRestic() {
		return nil
	}
	repo := r.uncached().resticRepository(o.Snapshot.Repository, "")
	// A failure is not recorded as damage: the snapshot may have been pruned since, which harms no other backup.
	failures := parallel.Do(
		func() error { return repo.VerifyKeyAndSnapshotFile(ctx, o.Snapshot.ID) },
		func() error { return repo.RecordedDamageError(ctx) },
	)
	if err := cmp.Or(failures...); err != nil {
		return r.wrapResticError("reading "+o.Snapshot.Repository+" back", err)
	}
	return nil
}

// reuseIfUsable reports whether the node can keep using the restic repository in.resticName. If so, it chooses the
// parent snapshot and marks the start of an upload. If the previous upload did not result in a backup, restic checks
// the repository first, because damage may have been the cause.
func (in *NodeResticRepository) reuseIfUsable(ctx context.Context) (bool, error) {
	_, o, hasParent := in.repo.findNewestBackupWithSnapshot(ctx, func(h snapshotRef) bool {
		return h.object.Snapshot.Repository == in.resticName
	})
	in.ParentSnapshotID = o.Snapshot.ID
	var err error
	var asking sync.WaitGroup
	if hasParent {
		asking.Go(func() { err = in.restic.VerifyKeyAndSnapshotFile(ctx, in.ParentSnapshotID) })
	}
	_, listsNoMD5 := store.As[store.FileSystemStore](in.repo.store)
	if in.repo.opts.Upkeep != "" && !listsNoMD5 { // A copy on the disk is found by the object's listed MD5.
		asking.Go(func() { store.Relist(ctx, in.repo.store, in.restic.Prefix) })
	}
	marks, markErr := in.repo.uncached().resticRepository(in.resticName, "").Marks(ctx)
	isOpen := markErr == nil && marks.HasConfig() && !marks.IsClosedToNewSnapshots()
	if isOpen {
		markErr = in.repo.setUploadingMark(ctx, in.restic, in.node) // It has no effect once the repository is closed.
	}
	asking.Wait()
	if !isOpen {
		return false, markErr
	}
	if err == nil && marks.Has(restic.MarkUploading) {
		err = in.restic.RunStructureCheck(ctx, []string{in.ParentSnapshotID})
	}
	if errors.Is(in.recordIfDamage(ctx, err), restic.ErrDamaged) {
		return false, nil
	}
	err = cmp.Or(err, markErr)
	return err == nil, err
}

// setUploadingMark sets restic.MarkUploading in a restic repository. A schedule with several runs a day sets it only
// once a day, because a versioned bucket keeps two versions for each time that it is set and removed.
func (r *Repository) setUploadingMark(ctx context.Context, repo restic.Repository, text string) error {
	return r.runOncePerDay("mark "+repo.Prefix, func() error { return repo.SetMark(ctx, restic.MarkUploading, text) })
}

// flagBackupsWithMissingRestic sets the Problem of each backup in list that refers to a missing restic repository. If
// the restic repositories can't be listed, it marks those backups as unread instead of damaged.
func (r *Repository) flagBackupsWithMissingRestic(ctx context.Context, list []state.Backup) {
	usesRestic := func(b state.Backup) bool { return slices.ContainsFunc(b.Stored, state.StoredObject.InRestic) }
	if !slices.ContainsFunc(list, usesRestic) {
		return
	}
	names, err := r.store.ListNames(ctx, r.resticKeyPrefix())
	isThere := map[string]bool{}
	for _, name := range names {
		isThere[name] = true
	}
	for i := range list {
		b := &list[i]
		at := slices.IndexFunc(b.Stored, func(o state.StoredObject) bool {
			return o.InRestic() && !isThere[o.Snapshot.Repository]
		})
		switch {
		case at < 0 || b.Problem != nil:
		case err != nil:
			b.Problem = &state.Problem{
				Code: diag.BackupUnread, Text: r.resticKeyPrefix() + " can't be listed now: " + err.Error(),
				Remedy: diag.Remedy(diag.BackupUnread),
			}
		default:
			b.Problem = &state.Problem{
				Code: diag.BackupDamaged, Text: r.resticKeyPrefix() + b.Stored[at].Snapshot.Repository + " is missing",
				Remedy: "don't rely on this backup; find out what changed the repository",
			}
		}
	}
}
