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

// copyMissing gives each repository the batches that it has missed, and lists the repositories afresh.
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
		own := lists.Find(to.streams, func(s repository.StoredStream) bool { return s.ID == stream.ID })
		missing := to.missingBatches(stream.WALStream, own.Batches)
		for _, b := range missing {
			if err := to.repo.WAL().CopyBatch(ctx, from.repo.WAL(), &stream.WALStream, b); err != nil {
				return err
			}
			hasCopied = true
		}
		if len(missing) > 0 {
			to.repo.WAL().RemoveIdleBatches(ctx, &own.WALStream, missing[len(missing)-1])
		}
	}
	if hasCopied {
		to.streams, err = to.repo.WAL().Streams(ctx, database)
	}
	return err
}

// missingBatches returns the batches of another repository's stream that this one lacks. It leaves out what lies before
// this repository's own WAL, which a prune has deleted here and perhaps could not delete there.
func (to *place) missingBatches(stream state.WALStream, own []state.WALBatch) []state.WALBatch {
	if len(own) == 0 {
		if len(to.streams) > 0 && stream.ID < to.streams[0].ID {
			return nil
		}
		return stream.Batches
	}
	return lists.Filter(stream.Batches, func(b state.WALBatch) bool {
		isSuperseded := !b.HasSegments() && !b.Until.After(state.LastWALTime(own))
		return b.End > own[0].Start && !isSuperseded && !slices.Contains(own, b)
	})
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
