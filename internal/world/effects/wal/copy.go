package wal

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
)

// Copied is the result of Copy.
type Copied struct {
	Database string `json:"database"`
	// Batches counts those that the target did not have intact.
	Batches int `json:"batches"`
	// Until is the latest time to which the backup can be restored from the target. It is zero if no WAL follows it there.
	Until time.Time `json:"until,omitzero"`
	// IsIncomplete reports that later WAL is stored, which follows some that is damaged or missing.
	IsIncomplete bool `json:"is_incomplete,omitempty"`
}

// Copy gives a repository all WAL that can be replayed on a base backup. It reads each batch from the first of the other
// repositories that has it intact. Only the first of them has to be readable.
func Copy(
	ctx context.Context, database string, base walchain.Base, to *repository.Repository, from ...*repository.Repository,
) (Copied, error) {
	c := &copier{base: base, result: Copied{Database: database}}
	err := c.copyRoutes(ctx, to, from)
	if errors.Is(err, fs.ErrNotExist) { // a run has replaced the manifest of an idle server since the listing
		err = c.copyRoutes(ctx, to, from)
	}
	return c.result, err
}

type copier struct {
	base    walchain.Base
	sources []*repository.Repository
	target  *place
	// damageByStreamID has the batches of the target, as damageByBatch returns them.
	damageByStreamID map[string]map[state.WALBatch]bool
	result           Copied
}

func (c *copier) copyRoutes(ctx context.Context, to *repository.Repository, from []*repository.Repository) error {
	database := c.result.Database
	sources := listedPlaces(ctx, database, from)
	if sources[0].err != nil {
		return sources[0].err
	}
	archive := sources.archive(database)
	routes := archive.RoutesFrom(c.base)
	c.result.IsIncomplete = archive.LacksWALAfter(c.base) || archive.IsCutByDamage(c.base)
	if len(routes) == 0 {
		return nil
	}
	targets := listedPlaces(ctx, database, []*repository.Repository{to})
	if err := targets.failures(); err != nil {
		return err
	}
	c.sources, c.target, c.damageByStreamID = sources.repositories(), targets[0], map[string]map[state.WALBatch]bool{}
	var storedUntil time.Time
	for _, route := range routes {
		if until := route.Stream().Until(); until.After(storedUntil) {
			storedUntil = until
		}
		for _, leg := range route.Legs {
			if err := c.copyLeg(ctx, leg); err != nil {
				return err
			}
		}
	}
	targets.list(ctx, database)
	reached, _ := targets.archive(database).RouteTo(c.base, time.Time{})
	endsEarly := storedUntil.After(reached.To) && storedUntil.After(c.base.EndedAt)
	c.result.Until, c.result.IsIncomplete = reached.To, c.result.IsIncomplete || endsEarly
	return targets.failures()
}

func (c *copier) copyLeg(ctx context.Context, leg walchain.Leg) error {
	stream, to := leg.Stream.WALStream, c.target.repo.WAL()
	own := lists.Find(c.target.streams, func(s repository.StoredStream) bool { return s.ID == stream.ID })
	if c.damageByStreamID[stream.ID] == nil {
		c.damageByStreamID[stream.ID] = damageByBatch(own.Batches)
	}
	isDamagedByBatch := c.damageByStreamID[stream.ID]
	var last state.WALBatch
	for _, b := range leg.Batches {
		isDamaged, isThere := isDamagedByBatch[b.Intact()]
		if isThere && !isDamaged || b.IsDamaged {
			continue
		}
		err := withAnyCopy(c.sources, func(from repository.WALArchive) error { return to.ImportBatch(ctx, from, stream, b) })
		if err == nil && isDamaged {
			err = to.RecordIntact(ctx, stream, b)
		}
		if isDamage(err) { // The later batches show a recovery from the target what it misses.
			continue
		}
		if err != nil {
			return err
		}
		isDamagedByBatch[b], last = false, b
		c.result.Batches++
	}
	to.RemoveIdleBatches(ctx, &own.WALStream, last)
	return nil
}
