package repository

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/state"
)

// All backups of a node share the files of its restic repository, so damage would carry over to every new backup. A run
// that finds damage therefore closes the restic repository, and marks the affected sources in every backup's manifest.
// The node then starts a new restic repository.

// ResticDamageFinding describes damage that was found in a node's restic repository, and the backups that it affects.
type ResticDamageFinding struct {
	ResticName, Node, Cause string
	// DamageByBackupID holds the damage record of each backup that has lost data, keyed by backup ID.
	DamageByBackupID map[string]state.Damage
	// IsScanPartial reports that only some packs were read, so more data may be lost than this finding lists.
	IsScanPartial bool
	// ManifestUpdateErr is the error that prevented writing the damage to a manifest, or nil if all were updated.
	ManifestUpdateErr error
}

// maxFullDamageScanBytes is the size in bytes of the largest restic repository in which all packs are read to find the
// extent of damage. Tests lower it.
var maxFullDamageScanBytes int64 = maxFullCheckBytes

// recordResticDamage records damageErr, if it is a restic.ErrDamaged, in the restic repository name and in the
// manifests of the affected backups. It returns damageErr, which also wraps errDamageNotRecorded if a manifest could
// not be updated. password may be "". In a large restic repository, it reads only the packs that damageErr and
// relatedErrs mention.
func (r *Repository) recordResticDamage(ctx context.Context, name, password string, damageErr error, relatedErrs ...error) error {
	r = r.uncached()
	repo := r.resticRepository(name, password)
	if !errors.Is(repo.MarkIfDamaged(ctx, damageErr), restic.ErrDamaged) {
		return damageErr
	}
	refs := r.snapshotRefsInRestic(ctx, name)
	if len(refs) == 0 {
		return damageErr
	}
	if password == "" {
		repo.Password = r.passwordFromIdentityOrHosts(ctx, refs)
	}
	f := ResticDamageFinding{
		ResticName: r.name, Node: refs[0].nodeName(),
		Cause: strings.TrimPrefix(damageErr.Error(), restic.ErrDamaged.Error()+": "), DamageByBackupID: map[string]state.Damage{},
	}
	messages := fmt.Sprint(damageErr, " ", repo.RecordedDamageError(ctx), " ", relatedErrs)
	scan, _ := repo.ScanDamage(ctx, messages, maxFullDamageScanBytes)
	f.IsScanPartial = scan != nil && scan.SkippedSomePacks
	for _, h := range refs {
		d := state.Damage{At: r.clock.Now().UTC(), Cause: f.Cause, Sources: damagedSourceIDs(ctx, scan, h)}
		if ctx.Err() != nil {
			return damageErr
		}
		if h.backup.AddDamage(d) {
			if err := r.updateManifestCheckResults(ctx, h.backup.ID,
				func(m *state.Backup) bool { return m.AddDamage(d) }); err != nil {
				f.ManifestUpdateErr = err
			}
		}
		if len(d.Sources) > 0 {
			f.DamageByBackupID[h.backup.ID] = *h.backup.Checked.Damage
		}
	}
	if r.opts.OnDamage != nil {
		r.opts.OnDamage(f)
	}
	if f.ManifestUpdateErr != nil {
		return fmt.Errorf("%w (%w)", damageErr, errDamageNotRecorded)
	}
	return damageErr
}

// snapshotRefsInRestic returns the references from backups without a Problem to the restic repository name, newest
// first.
func (r *Repository) snapshotRefsInRestic(ctx context.Context, name string) (refs []snapshotRef) {
	all, _ := r.List(ctx) // if the storage can't be listed, its manifests can't be updated either
	for i := range all {
		for _, o := range all[i].Stored {
			if o.Snapshot.Repository == name && all[i].Problem == nil {
				refs = append(refs, snapshotRef{&all[i], o})
			}
		}
	}
	return refs
}

// damagedSourceIDs returns the IDs of the sources in h's snapshot that are not known to be intact. If scan is nil, that
// is all of them.
func damagedSourceIDs(ctx context.Context, scan *restic.DamageScan, h snapshotRef) (ids []string) {
	for _, d := range h.backup.Data {
		if d.Object == h.object.Name && (scan == nil || !scan.IsFolderIntact(ctx, h.object.Snapshot.ID, d.Folder)) {
			ids = append(ids, d.ID())
		}
	}
	return ids
}

// recordResticDamageOnce records damage that a read has run into, as recordResticDamage does, and returns damageErr. It
// skips a restic repository whose damage is already known, so that the analysis is not repeated for each source.
func (r *Repository) recordResticDamageOnce(ctx context.Context, name string, damageErr error) error {
	if !errors.Is(damageErr, restic.ErrDamaged) || r.resticRepository(name, "").RecordedDamageError(ctx) != nil {
		return damageErr
	}
	if s := r.opts.Salvage; s != nil { // a read-only repository can't store the marker, so remember it in memory
		if _, wasTraced := s.analyzedResticRepositories.LoadOrStore(r.url+"/"+name, true); wasTraced {
			return damageErr
		}
	}
	return r.recordResticDamage(ctx, name, "", damageErr)
}

// recordIfDamage records err in the node's restic repository and in the affected manifests if it reports damage. It
// returns err.
func (in *NodeResticRepository) recordIfDamage(ctx context.Context, err error) error {
	return in.repo.recordResticDamage(ctx, in.resticName, in.restic.Password, err)
}

// CheckIfDamaged checks the restic repository after a failed upload, and reports whether it is damaged. If so, the next
// OpenOrCreateNodeRestic creates a new one.
func (in *NodeResticRepository) CheckIfDamaged(ctx context.Context) bool {
	_ = in.restic.Uploads.Flush() // The check shows what a failure has left.
	store.Forget(in.repo.store, in.restic.Prefix)
	err := in.restic.RecordedDamageError(ctx)
	if err == nil {
		err = in.recordIfDamage(ctx, in.stored().RunStructureCheck(ctx, []string{in.ParentSnapshotID}))
	}
	return errors.Is(err, restic.ErrDamaged)
}

// ReadBackDailyPortion reads back today's portion of the restic repository that holds a node's newest backup, before the next
// backup builds on its data. Damage is recorded in the repository, and is not returned as an error.
func (r *Repository) ReadBackDailyPortion(ctx context.Context, node string) error {
	err := r.runOncePerDay("read "+node, func() error { return r.readBackNodeData(ctx, node) })
	if !errors.Is(err, errNoBackupToReadBack) {
		return err
	}
	return nil
}

// errNoBackupToReadBack reports that no backup of the node was found to read back. It keeps the daily task due for the
// next run, because a failing storage also shows no backups.
var errNoBackupToReadBack = errors.New("the node has no backup")

// readBackNodeData implements ReadBackDailyPortion, without the limit of once a day.
func (r *Repository) readBackNodeData(ctx context.Context, node string) error {
	_, o, found := r.findNewestBackupWithSnapshot(ctx, func(h snapshotRef) bool { return h.nodeName() == node })
	repo := r.resticRepository(o.Snapshot.Repository, "")
	if !found {
		return errNoBackupToReadBack
	}
	store.Relist(ctx, r.store, repo.Prefix)
	if errors.Is(repo.RecordedDamageError(ctx), restic.ErrDamaged) {
		return nil
	}
	err := r.verifyFullyIfSuspect(ctx, repo)
	if err == nil {
		err = r.readBackDuePortions(ctx, repo, o.Snapshot.Repository)
	}
	if err == nil || errors.Is(r.recordResticDamage(ctx, o.Snapshot.Repository, "", err), restic.ErrDamaged) {
		return nil
	}
	return r.wrapResticError("reading "+o.Snapshot.Repository+" back", err)
}

// errDamageNotRecorded reports that damage was found, but could not be recorded in the affected manifests.
var errDamageNotRecorded = errors.New("the damage could not be recorded in the repository")

// IsOnlyRecordedResticDamage reports whether err consists only of damage that is already recorded for the affected
// sources. The rest of their backups is still usable.
func IsOnlyRecordedResticDamage(err error) bool {
	return hasDamageOfSources(err) && !errors.Is(err, errDamageNotRecorded) && !hasNonResticDamage(err)
}

func hasDamageOfSources(err error) bool {
	return errors.Is(err, restic.ErrDamaged) || errors.As(err, new(*recordedArchiveDamage))
}

// hasNonResticDamage reports whether err, or any error that it wraps, reports a damaged object outside a restic
// repository whose sources are not marked.
func hasNonResticDamage(err error) bool {
	if !hasDamageOfSources(err) {
		return errors.Is(err, repoerr.ErrDigest)
	}
	switch e := err.(type) {
	case *recordedArchiveDamage:
		return false
	case *repoerr.Error: // its Kind is ErrDigest for restic's damage too, so only the cause counts
		return hasNonResticDamage(e.Cause)
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), hasNonResticDamage)
	}
	return hasNonResticDamage(errors.Unwrap(err))
}
