package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/repository/restic"
	"github.com/requeen/requeen/internal/state"
)

// SalvageContext lets reads work around damage, by using copies in other repositories and data of other backups. It does
// nothing until a read has failed. Checks and drills don't use it, because they must report damage. It is safe for
// concurrent use.
type SalvageContext struct {
	FallbackRepositories []Options    // the repositories that may hold the same backups; may include the one being read
	Notify               func(string) // gets one message for each damaged repository and each replaced archive; may be nil

	openRepositories           onceCache[*Repository] // these stay open after the read that first needed them
	salvagers                  onceCache[*restic.Salvager]
	notifiedSubjects           sync.Map
	analyzedResticRepositories sync.Map // the restic repositories whose damage was traced to their backups
}

// WithSalvage returns a copy of the repository whose reads use s to work around damage. The copy shares r's connection,
// and need not be closed.
func (r *Repository) WithSalvage(s *SalvageContext) *Repository {
	with := *r
	with.opts.Salvage = s
	return &with
}

// openRepositoryOnce returns the repository that o describes, for reading only. Each URL is opened once.
func (s *SalvageContext) openRepositoryOnce(ctx context.Context, o Options) (*Repository, error) {
	return s.openRepositories.getOrLoad(ctx, cacheKey{url: o.URL}, func() (*Repository, bool, error) {
		o.Salvage, o.Cache, o.Reads, o.Reuse = nil, nil, nil, ReuseConnections
		o.NoNewBackups = true
		r, err := Open(ctx, o)
		return r, err == nil, err
	})
}

// fallbackRepositories returns the other repositories that may hold the same backups, without contacting them. It
// returns nil if salvaging is off.
func (r *Repository) fallbackRepositories(ctx context.Context) (list []*Repository) {
	if r.opts.Salvage == nil {
		return nil
	}
	for _, o := range r.opts.Salvage.FallbackRepositories {
		if o.urlWithAsOf() == r.opts.URL {
			continue
		}
		// Planning reports the repositories that can't be opened.
		if other, err := r.opts.Salvage.openRepositoryOnce(ctx, o); err == nil {
			list = append(list, other)
		}
	}
	return list
}

// notifyDamageOnce tells the user that the repository is damaged, with the formatted details. It does so only once for
// each subject.
func (r *Repository) notifyDamageOnce(subject, format string, args ...any) {
	s := r.opts.Salvage
	if _, wasNotified := s.notifiedSubjects.LoadOrStore(r.url+"\x00"+subject, true); !wasNotified && s.Notify != nil {
		s.Notify("Repository " + r.url + " is damaged: " + fmt.Sprintf(format, args...))
	}
}

// LostEntry is a backed-up file or directory that can't be read completely from any copy of the repository.
type LostEntry = restic.LostEntry

// SalvagedSource is the part of a source that can still be read from a damaged restic repository and its copies.
type SalvagedSource struct {
	restic.SalvagedSnapshot
	repo   *Repository
	backup state.Backup
	object state.StoredObject // the source's object, with Snapshot.Folder set to the source's folder
}

// IsAllLost reports whether nothing of the source is readable. A source that is stored as one stream is either intact
// or completely lost.
func (s *SalvagedSource) IsAllLost() bool { return len(s.Lost) > 0 && s.Lost[0].Path == "." }

// ServeSnapshotToHost lets the restic that run starts on a host read the salvaged snapshot s.ID. reads is called with
// the bytes read so far.
func (s *SalvagedSource) ServeSnapshotToHost(ctx context.Context, reads func(int64), run restic.RemoteRunner) error {
	_, err := s.ServeToHost(ctx,
		restic.Access{VisibleSnapshotIDs: []string{s.SnapshotID}, OnBytesRead: reads}, run)
	return err
}

// OpenAsTar returns the readable files as a tar archive.
func (s *SalvagedSource) OpenAsTar(ctx context.Context) io.ReadCloser {
	at := s.object.Snapshot
	at.ID = s.SnapshotID
	return s.repo.openSnapshotFolderAsTar(ctx, s.Repository, s.backup.ID, at)
}

// SalvageSource returns the readable part of a source in restic, after reading it has failed with failure. It returns
// failure itself if salvaging is off or if the source is not damaged.
func (r *Repository) SalvageSource(
	ctx context.Context, id string, d state.BackupData, failure error, reads func(int64),
) (*SalvagedSource, error) {
	return r.salvageAfterReadFailure(ctx, failure, id, d, restic.SalvageScope{}, reads)
}

// salvageAfterReadFailure implements SalvageSource for the part of a source that scope selects. It also notifies the
// user and records the damage.
func (r *Repository) salvageAfterReadFailure(
	ctx context.Context, failure error, id string, d state.BackupData, scope restic.SalvageScope, reads func(int64),
) (*SalvagedSource, error) {
	if r.opts.Salvage == nil || ctx.Err() != nil || errors.Is(failure, repoerr.ErrAway) {
		return nil, failure
	}
	s, err := r.buildSalvagedSnapshot(ctx, id, d, scope, reads)
	if err != nil {
		return nil, err
	}
	explained := new(repoerr.Error)
	if s.FirstDamageErr == nil && errors.Is(failure, restic.ErrDamaged) && errors.As(failure, &explained) {
		// The failed read took a whole pack, and the damage is in a part of it that this source does not use.
		s.FirstDamageErr = explained.Cause
	}
	if s.FirstDamageErr == nil {
		return nil, failure
	}
	r.notifyDamageOnce("", "%s. Using everything that is readable in this repository or in other copies.", s.damageCause())
	_ = r.recordResticDamageOnce(ctx, s.object.Snapshot.Repository, s.FirstDamageErr)
	return s, nil
}

// salvageWithoutLoss salvages the part of a source that scope selects after the read error failure. It returns an error
// if any file within the scope is lost.
func (r *Repository) salvageWithoutLoss(
	ctx context.Context, failure error, id string, d state.BackupData, scope restic.SalvageScope,
) (*SalvagedSource, error) {
	s, err := r.salvageAfterReadFailure(ctx, failure, id, d, scope, r.opts.Reads)
	if err == nil && len(s.Lost) > 0 {
		err = s.LossError(ctx, d)
	}
	return s, err
}

// buildSalvagedSnapshot builds a snapshot of the readable files of a source within scope, from this repository and its
// copies. It does not record or report damage.
func (r *Repository) buildSalvagedSnapshot(
	ctx context.Context, id string, d state.BackupData, scope restic.SalvageScope, reads func(int64),
) (*SalvagedSource, error) {
	b, o, err := r.object(ctx, id, d.Object)
	if err != nil {
		return nil, err
	}
	o.Snapshot = o.Snapshot.Of(d)
	name := o.Snapshot.Repository
	key := cacheKey{url: r.opts.URL, backupID: name}
	salvager, err := r.opts.Salvage.salvagers.getOrLoad(ctx, key, func() (*restic.Salvager, bool, error) {
		password, err := r.resticPasswordWithFallback(ctx, id, o, b.PlainStored, b.Recipients)
		if err != nil {
			return nil, false, err
		}
		own, err := r.opts.Salvage.openRepositoryOnce(ctx, r.opts)
		if err != nil {
			return nil, false, err
		}
		var copies []restic.Repository
		// The copies need not be trusted, because every blob is verified against its ID.
		for _, other := range r.fallbackRepositories(ctx) {
			copies = append(copies, other.resticRepository(name, password))
		}
		return restic.NewSalvager(own.resticRepository(name, password), copies...), true, nil
	})
	if err != nil {
		return nil, err
	}
	scope.Folder, scope.OnlyStreamOrDump = o.Snapshot.Folder, o.Snapshot.Stream
	readable, err := salvager.Salvage(ctx, o.Snapshot.ID, scope, reads)
	if err != nil {
		return nil, r.wrapResticError("reading "+name+" for backup "+id, err)
	}
	own, err := r.opts.Salvage.openRepositoryOnce(ctx, r.opts)
	if err != nil {
		return nil, err
	}
	lasting := *r // the result may be used after r is closed, so it needs a store that stays open
	lasting.store = own.store
	return &SalvagedSource{SalvagedSnapshot: readable, repo: &lasting, backup: b, object: o}, nil
}

// resticPasswordWithFallback returns the restic password that a backup's object holds. If that object is damaged and salvaging is
// on, it takes the password from another backup in the same restic repository, since they all have the same one.
func (r *Repository) resticPasswordWithFallback(
	ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string,
) (string, error) {
	password, failure := r.decryptResticPassword(ctx, id, o, plain, recipients)
	if r.opts.Salvage == nil || !errors.Is(failure, repoerr.ErrDigest) {
		return password, failure
	}
	all, err := r.readableBackupsNewestFirst(ctx)
	if err != nil {
		return "", err
	}
	for b := range all {
		at := slices.IndexFunc(b.Stored, func(other state.StoredObject) bool {
			return other.Snapshot.Repository == o.Snapshot.Repository && other.SHA256 != o.SHA256
		})
		if at < 0 || r.trusted(b) != nil {
			continue
		}
		if password, err := r.decryptResticPassword(ctx, b.ID, b.Stored[at], b.PlainStored, b.Recipients); err == nil {
			r.notifyDamageOnce(o.SHA256, "%s of backup %s can't be read. Using the same password from backup %s.",
				o.Name, id, b.ID)
			return password, nil
		}
	}
	return "", failure
}
