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

// Salvage lets readers get past damage, with other copies and other backups. It does nothing until a read has failed.
// Checks and drills have none, since they have to report damage. Several goroutines may use it.
type Salvage struct {
	Copies []Options    // the repositories that may have the same backups; the reader's own may be among them
	Notify func(string) // gets a line for each damaged repository, and for each archive that another one replaces

	opened    memo[*Repository] // these outlive the reader that has needed them first
	salvagers memo[*restic.Salvager]
	notified  sync.Map
	traced    sync.Map // the restic repositories whose damage was traced to their backups
}

// WithSalvage returns the repository for a reader that gets past damage. It needs no Close of its own.
func (r *Repository) WithSalvage(s *Salvage) *Repository {
	with := *r
	with.opts.Salvage = s
	return &with
}

func (s *Salvage) open(ctx context.Context, o Options) (*Repository, error) {
	return s.opened.get(ctx, cacheKey{url: o.URL}, func() (*Repository, bool, error) {
		o.Salvage, o.Cache, o.Reads, o.NoNewBackups = nil, nil, nil, true
		r, err := Open(ctx, o)
		return r, err == nil, err
	})
}

// otherCopies returns the other repositories. It contacts none.
func (r *Repository) otherCopies(ctx context.Context) (list []*Repository) {
	if r.opts.Salvage == nil {
		return nil
	}
	for _, o := range r.opts.Salvage.Copies {
		if o.viewURL() == r.opts.URL {
			continue
		}
		if other, err := r.opts.Salvage.open(ctx, o); err == nil { // a plan reports the others
			list = append(list, other)
		}
	}
	return list
}

// notify reports damage once for each subject.
func (r *Repository) notify(subject, format string, args ...any) {
	s := r.opts.Salvage
	if _, wasNotified := s.notified.LoadOrStore(r.url+"\x00"+subject, true); !wasNotified && s.Notify != nil {
		s.Notify("Repository " + r.url + " is damaged: " + fmt.Sprintf(format, args...))
	}
}

// Loss is a file or a directory that no copy has whole.
type Loss = restic.Loss

// Salvaged is the readable part of a source in a damaged restic repository.
type Salvaged struct {
	restic.Salvaged
	repo   *Repository
	backup state.Backup
	object state.StoredObject // its snapshot names the source's folder
}

// IsAllLost reports whether nothing of the source is readable. A stream is either whole or lost.
func (s *Salvaged) IsAllLost() bool { return len(s.Lost) > 0 && s.Lost[0].Path == "." }

// Serve lets the restic that run starts on a host read the snapshot with the ID of s.
func (s *Salvaged) Serve(ctx context.Context, reads func(int64), run restic.Remote) error {
	_, err := s.Salvaged.Serve(ctx, restic.Access{Snapshots: []string{s.ID}, Reads: reads}, run)
	return err
}

// Open returns the readable files as a tar archive.
func (s *Salvaged) Open(ctx context.Context) io.ReadCloser {
	at := s.object.Snapshot
	at.ID = s.ID
	return s.repo.readSnapshot(ctx, s.Repository, s.backup.ID, at)
}

// SalvageSource returns the readable part of a source in restic, after a failure to read it.
// If the source is not damaged, the error is that failure.
func (r *Repository) SalvageSource(ctx context.Context, id string, d state.BackupData, failure error, reads func(int64)) (*Salvaged, error) {
	return r.salvageAfter(ctx, failure, id, d, restic.Scope{}, reads)
}

func (r *Repository) salvageAfter(ctx context.Context, failure error, id string, d state.BackupData, scope restic.Scope, reads func(int64)) (*Salvaged, error) {
	if r.opts.Salvage == nil || ctx.Err() != nil || errors.Is(failure, repoerr.ErrAway) {
		return nil, failure
	}
	s, err := r.salvage(ctx, id, d, scope, reads)
	if err != nil {
		return nil, err
	}
	if explained := new(repoerr.Error); s.Damage == nil && errors.Is(failure, restic.ErrDamaged) && errors.As(failure, &explained) {
		s.Damage = explained.Cause // it lies elsewhere in a pack that the reader takes as a whole
	}
	if s.Damage == nil {
		return nil, failure
	}
	r.notify("", "%s. Using all that can be read, there or in other copies.", s.cause())
	_ = r.noteUnreadable(ctx, s.object.Snapshot.Repository, s.Damage)
	return s, nil
}

// salvageWhole is salvageAfter for a reader that needs all of the scope.
func (r *Repository) salvageWhole(ctx context.Context, failure error, id string, d state.BackupData, scope restic.Scope) (*Salvaged, error) {
	s, err := r.salvageAfter(ctx, failure, id, d, scope, r.opts.Reads)
	if err == nil && len(s.Lost) > 0 {
		err = s.LossError(ctx, d)
	}
	return s, err
}

func (r *Repository) salvage(ctx context.Context, id string, d state.BackupData, scope restic.Scope, reads func(int64)) (*Salvaged, error) {
	b, o, err := r.object(ctx, id, d.Object)
	if err != nil {
		return nil, err
	}
	o.Snapshot = o.Snapshot.Of(d)
	name := o.Snapshot.Repository
	salvager, err := r.opts.Salvage.salvagers.get(ctx, cacheKey{url: r.opts.URL, backup: name}, func() (*restic.Salvager, bool, error) {
		password, err := r.password(ctx, id, o, b.PlainStored, b.Recipients)
		if err != nil {
			return nil, false, err
		}
		own, err := r.opts.Salvage.open(ctx, r.opts)
		if err != nil {
			return nil, false, err
		}
		var copies []restic.Repository
		for _, other := range r.otherCopies(ctx) { // they need no trust: every blob is compared with its ID
			copies = append(copies, other.restic(name, password))
		}
		return restic.NewSalvager(own.restic(name, password), copies...), true, nil
	})
	if err != nil {
		return nil, err
	}
	scope.Folder, scope.IsStream = o.Snapshot.Folder, o.Snapshot.Stream
	readable, err := salvager.Salvage(ctx, o.Snapshot.ID, scope, reads)
	if err != nil {
		return nil, r.resticFailed("reading "+name+" for backup "+id, err)
	}
	own, err := r.opts.Salvage.open(ctx, r.opts)
	if err != nil {
		return nil, err
	}
	lasting := *r // the result outlives its first reader
	lasting.store = own.store
	return &Salvaged{Salvaged: readable, repo: &lasting, backup: b, object: o}, nil
}

// password returns the password that a backup holds in an object. All backups in a restic repository have the same one.
func (r *Repository) password(ctx context.Context, id string, o state.StoredObject, plain bool, recipients []string) (string, error) {
	password, failure := r.decodePassword(ctx, id, o, plain, recipients)
	if r.opts.Salvage == nil || !errors.Is(failure, repoerr.ErrDigest) {
		return password, failure
	}
	all, err := r.newestFirst(ctx)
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
		if password, err := r.decodePassword(ctx, b.ID, b.Stored[at], b.PlainStored, b.Recipients); err == nil {
			r.notify(o.SHA256, "%s of backup %s can't be read. Using the same password from backup %s.", o.Name, id, b.ID)
			return password, nil
		}
	}
	return "", failure
}
