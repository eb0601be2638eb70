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

// Finding describes damage that was found in a node's restic repository, and the backups that it affects.
type Finding struct {
	Repository, Node, Cause string
	// Backups holds the damage record of each backup that has lost data, keyed by backup ID.
	Backups map[string]state.Damage
	// IsPartial reports that only some packs were read, so more data may be lost than Backups shows.
	IsPartial bool
	// Unrecorded is the error that prevented writing the damage to a manifest, or nil if all were updated.
	Unrecorded error
}

// traceLimit is the size in bytes of the largest restic repository in which all packs are read to find the extent of
// damage. Tests lower it.
var traceLimit int64 = smallRestic

// markDamage records the error found, if it is a restic.ErrDamaged, in the restic repository name and in the manifests
// of the affected backups. It returns found, which also wraps errUnmarked if a manifest could not be updated. password
// may be "". In a large restic repository, it reads only the packs that the errors found and further mention.
func (r *Repository) markDamage(ctx context.Context, name, password string, found error, further ...error) error {
	repo := r.restic(name, password)
	if !errors.Is(repo.NoteDamage(ctx, found), restic.ErrDamaged) {
		return found
	}
	holders := r.holdersOf(ctx, name)
	if len(holders) == 0 {
		return found
	}
	if password == "" {
		repo.Password = r.anyPassword(ctx, holders)
	}
	f := Finding{
		Repository: r.name, Node: holders[0].node(),
		Cause: strings.TrimPrefix(found.Error(), restic.ErrDamaged.Error()+": "), Backups: map[string]state.Damage{},
	}
	trace, _ := repo.NewTrace(ctx, fmt.Sprint(found, " ", repo.Damage(ctx), " ", further), traceLimit)
	f.IsPartial = trace != nil && trace.IsPartial
	for _, h := range holders {
		d := state.Damage{At: r.clock.Now().UTC(), Cause: f.Cause, Sources: damagedSources(ctx, trace, h)}
		if ctx.Err() != nil {
			return found
		}
		if h.backup.AddDamage(d) {
			if err := r.record(ctx, h.backup.ID, func(m *state.Backup) bool { return m.AddDamage(d) }); err != nil {
				f.Unrecorded = err
			}
		}
		if len(d.Sources) > 0 {
			f.Backups[h.backup.ID] = *h.backup.Checked.Damage
		}
	}
	if r.opts.OnDamage != nil {
		r.opts.OnDamage(f)
	}
	if f.Unrecorded != nil {
		return fmt.Errorf("%w (%w)", found, errUnmarked)
	}
	return found
}

// holdersOf returns the references from backups without a Problem to the restic repository name, newest first.
func (r *Repository) holdersOf(ctx context.Context, name string) (holders []holder) {
	all, _ := r.List(ctx) // if the storage can't be listed, its manifests can't be updated either
	for i := range all {
		for _, o := range all[i].Stored {
			if o.Snapshot.Repository == name && all[i].Problem == nil {
				holders = append(holders, holder{&all[i], o})
			}
		}
	}
	return holders
}

// damagedSources returns the IDs of the sources in h's snapshot that are not known to be intact. If trace is nil, that
// is all of them.
func damagedSources(ctx context.Context, trace *restic.Trace, h holder) (ids []string) {
	for _, d := range h.backup.Data {
		if d.Object == h.object.Name && (trace == nil || !trace.IsWhole(ctx, h.object.Snapshot.ID, d.Folder)) {
			ids = append(ids, d.ID())
		}
	}
	return ids
}

// noteUnreadable records damage that a read has run into, as markDamage does, and returns found. It skips a restic
// repository whose damage is already known, so that the analysis is not repeated for each source.
func (r *Repository) noteUnreadable(ctx context.Context, name string, found error) error {
	if !errors.Is(found, restic.ErrDamaged) || r.restic(name, "").Damage(ctx) != nil {
		return found
	}
	if s := r.opts.Salvage; s != nil { // a read-only repository can't store the marker, so remember it in memory
		if _, wasTraced := s.traced.LoadOrStore(r.url+"/"+name, true); wasTraced {
			return found
		}
	}
	return r.markDamage(ctx, name, "", found)
}

// noteDamage records err in the node's restic repository and in the affected manifests if it reports damage. It returns
// err.
func (in *Incremental) noteDamage(ctx context.Context, err error) error {
	return in.repo.markDamage(ctx, in.name, in.restic.Password, err)
}

// IsDamaged checks the restic repository after a failed upload, and reports whether it is damaged. If so, the next
// OpenIncremental creates a new one.
func (in *Incremental) IsDamaged(ctx context.Context) bool {
	store.Forget(in.repo.store, in.restic.Prefix)
	err := in.restic.Damage(ctx)
	if err == nil {
		err = in.noteDamage(ctx, in.restic.CheckAll(ctx, []string{in.Parent}))
	}
	return errors.Is(err, restic.ErrDamaged)
}

// ReadShare reads back today's portion of the restic repository that holds a node's newest backup, before the next
// backup builds on its data. Damage is recorded in the repository, and is not returned as an error.
func (r *Repository) ReadShare(ctx context.Context, node string) error {
	if err := r.daily("read "+node, func() error { return r.readShare(ctx, node) }); !errors.Is(err, errNoShare) {
		return err
	}
	return nil
}

// errNoShare reports that no backup of the node was found to read back. It keeps the daily task due for the next run,
// because a failing storage also shows no backups.
var errNoShare = errors.New("the node has no backup")

// readShare implements ReadShare, without the limit of once a day.
func (r *Repository) readShare(ctx context.Context, node string) error {
	_, o, found := r.newestSnapshot(ctx, func(h holder) bool { return h.node() == node })
	repo := r.restic(o.Snapshot.Repository, "")
	if !found {
		return errNoShare
	}
	if errors.Is(repo.Damage(ctx), restic.ErrDamaged) {
		return nil
	}
	err := r.readIfSuspect(ctx, repo)
	if err == nil {
		err = r.readDueShares(ctx, repo, o.Snapshot.Repository)
	}
	if err == nil || errors.Is(r.markDamage(ctx, o.Snapshot.Repository, "", err), restic.ErrDamaged) {
		return nil
	}
	return r.resticFailed("reading "+o.Snapshot.Repository+" back", err)
}

// errUnmarked reports that damage was found, but could not be recorded in the affected manifests.
var errUnmarked = errors.New("the repository did not take the marks")

// IsMarked reports whether err consists only of restic damage that is already recorded for the affected sources. The
// rest of their backups is still usable.
func IsMarked(err error) bool {
	return errors.Is(err, restic.ErrDamaged) && !errors.Is(err, errUnmarked) && !hasArchiveDamage(err)
}

// hasArchiveDamage reports whether err, or any error that it wraps, reports a damaged object outside a restic
// repository.
func hasArchiveDamage(err error) bool {
	if !errors.Is(err, restic.ErrDamaged) {
		return errors.Is(err, repoerr.ErrDigest)
	}
	switch e := err.(type) {
	case *repoerr.Error: // its Kind is ErrDigest for restic's damage too, so only the cause counts
		return hasArchiveDamage(e.Cause)
	case interface{ Unwrap() []error }:
		return slices.ContainsFunc(e.Unwrap(), hasArchiveDamage)
	}
	return hasArchiveDamage(errors.Unwrap(err))
}
