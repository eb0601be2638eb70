package wal

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
)

// listingTimeout limits the wait for a repository's listing, so that a storage that hangs does not hold up the others.
const listingTimeout = time.Minute

// place is a repository with the streams that it has of one database.
type place struct {
	repo    *repository.Repository
	streams []repository.StoredStream
	err     error // err is why the repository can't be used in this run.
	// hasNewDamage reports that this run has found one of its batches damaged.
	hasNewDamage bool
}

// placeList holds a backup block's repositories, in the order in which they are tried.
type placeList []*place

func (e *Effects) openPlaces(ctx context.Context, database string, names []string) (places placeList) {
	for _, name := range names {
		p := &place{}
		p.repo, p.err = e.Reach.OpenRepository(ctx, name)
		places = append(places, p)
	}
	places.list(ctx, database)
	return places
}

// listedPlaces lists a database's streams in repositories that are open.
func listedPlaces(ctx context.Context, database string, repositories []*repository.Repository) placeList {
	places := placeList(lists.Map(repositories, func(r *repository.Repository) *place { return &place{repo: r} }))
	places.list(ctx, database)
	return places
}

// archive returns the streams of the repositories that could be listed, without their base backups.
func (places placeList) archive(database string) walchain.Archive {
	return walchain.Of(database, lists.Map(places.usable(), func(p *place) state.Repository {
		streams := lists.Map(p.streams, func(s repository.StoredStream) state.WALStream { return s.WALStream })
		return state.Repository{Name: p.repo.Name(), Looked: state.Present, WAL: streams}
	})...)
}

func (places placeList) close() {
	for _, p := range places {
		if p.repo != nil {
			_ = p.repo.Close()
		}
	}
}

func (places placeList) usable() placeList {
	return lists.Filter(places, func(p *place) bool { return p.err == nil })
}

// repositories returns those that have not failed.
func (places placeList) repositories() []*repository.Repository {
	return lists.Map(places.usable(), func(p *place) *repository.Repository { return p.repo })
}

// first returns the first repository that has not failed, or nil.
func (places placeList) first() *place {
	return lists.Find(places, func(p *place) bool { return p.err == nil })
}

func (places placeList) failures() error {
	return errors.Join(lists.Map(places, func(p *place) error { return p.err })...)
}

func (places placeList) list(ctx context.Context, database string) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()
	parallel.Each(places.usable(), parallel.Unlimited, func(p *place) {
		p.streams, p.err = p.repo.WAL().Streams(ctx, database)
	})
}

// catchUp calls copyMissing if the last listings show a need for it. Those listings can't tell what to copy, because
// another run may have replaced or pruned a batch since.
func (places placeList) catchUp(ctx context.Context, database string) {
	if places.lackBatches() {
		places.copyMissing(ctx, database)
	}
}

// lackBatches reports whether the last listings show a batch that one repository needs from another.
func (places placeList) lackBatches() bool {
	for _, to := range places.usable() {
		for _, from := range places.usable() {
			isNeeded := func(stream repository.StoredStream) bool {
				missing, damaged := to.neededBatches(stream.WALStream, to.stream(stream.ID).Batches)
				return len(missing)+len(damaged) > 0
			}
			if from != to && slices.ContainsFunc(from.streams, isNeeded) {
				return true
			}
		}
	}
	return false
}

// stream returns the listed stream with an ID, or the zero value.
func (to *place) stream(id string) repository.StoredStream {
	return lists.Find(to.streams, func(s repository.StoredStream) bool { return s.ID == id })
}

// copyMissing gives each repository the batches that it has missed or that are damaged there, and lists the repositories afresh.
func (places placeList) copyMissing(ctx context.Context, database string) {
	if len(places.usable()) < 2 {
		return
	}
	places.list(ctx, database)
	for _, to := range places.usable() {
		for _, from := range places.usable() {
			if from != to && to.err == nil {
				to.err = to.copyMissing(ctx, from, database)
			}
		}
	}
}

func (to *place) copyMissing(ctx context.Context, from *place, database string) (err error) {
	hasCopied := false
	for _, stream := range from.streams {
		own := to.stream(stream.ID)
		missing, damaged := to.neededBatches(stream.WALStream, own.Batches)
		var last state.WALBatch
		for _, b := range missing {
			switch err := to.repo.WAL().CopyBatch(ctx, from.repo.WAL(), &stream.WALStream, b); {
			case isDamage(err):
				from.hasNewDamage = true
			case err != nil:
				return err
			default:
				hasCopied, last = true, b
			}
		}
		to.repo.WAL().RemoveIdleBatches(ctx, &own.WALStream, last)
		for _, b := range damaged {
			// A storage that lets nothing be replaced keeps the damaged copy, and still takes new batches.
			err := to.repo.WAL().CopyBatch(ctx, from.repo.WAL(), &stream.WALStream, b)
			if err == nil {
				err = to.repo.WAL().RecordIntact(ctx, &stream.WALStream, b)
			}
			hasCopied, from.hasNewDamage = hasCopied || err == nil, from.hasNewDamage || isDamage(err)
		}
	}
	if hasCopied {
		to.streams, err = to.repo.WAL().Streams(ctx, database)
	}
	return err
}

// neededBatches returns the intact batches of another repository's stream that are missing or damaged in this one. It
// leaves out what lies before this repository's own WAL, which a prune has deleted here and perhaps could not delete there.
func (to *place) neededBatches(stream state.WALStream, own []state.WALBatch) (missing, damaged []state.WALBatch) {
	if len(own) == 0 && len(to.streams) > 0 && stream.ID < to.streams[0].ID {
		return nil, nil
	}
	isDamagedByBatch, ownUntil := damageByBatch(own), state.LastWALTime(own)
	for _, b := range stream.Batches {
		isDamagedHere, isHere := isDamagedByBatch[b.Intact()]
		isSuperseded := !b.HasSegments() && !b.Until.After(ownUntil)
		isPruned := len(own) > 0 && b.End <= own[0].Start
		switch {
		case b.IsDamaged:
		case isDamagedHere:
			damaged = append(damaged, b)
		case !isHere && !isSuperseded && !isPruned:
			missing = append(missing, b)
		}
	}
	return missing, damaged
}

// damageByBatch has an entry for each batch, which says whether that is damaged.
func damageByBatch(batches []state.WALBatch) map[state.WALBatch]bool {
	isDamaged := make(map[state.WALBatch]bool, len(batches))
	for _, b := range batches {
		isDamaged[b.Intact()] = b.IsDamaged
	}
	return isDamaged
}

// PruneWAL deletes expired WAL from a repository.
func (e *Effects) PruneWAL(
	ctx context.Context, name, database string, expired []walchain.Expired,
) (pruned ports.PrunedWAL, _ error) {
	repo, err := e.Reach.OpenRepository(ctx, name)
	if err != nil {
		return pruned, err
	}
	defer func() { _ = repo.Close() }()
	endByStream := map[string]state.LSN{}
	for _, part := range expired {
		endByStream[part.Stream] = part.End
	}
	pruned.Bytes, pruned.IsRetained, err = repo.WAL().RemoveExpired(ctx, database, endByStream)
	return pruned, err
}
