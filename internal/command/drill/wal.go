package drill

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/world/effects/wal"
	"github.com/requeen/requeen/plan/document"
)

// maxReplaySpan limits how far a drill takes a database beyond its backup, because its rows are compared with the
// backup's counts.
const maxReplaySpan = time.Minute

// addReplaysToPlan makes a restore's plan replay the first stored WAL after each database with a point_in_time block.
func (d *drillRun) addReplaysToPlan(ctx context.Context, p *document.Plan) error {
	d.hasReplayedWAL = false
	for _, s := range p.Steps {
		if s.Kind != document.RestoreVolume {
			continue
		}
		held := d.selection.Backup.Source(s.DataRestore.Kind + "." + s.DataRestore.Name)
		if held == nil {
			continue
		}
		for _, db := range held.PostgreSQLPrimaries() {
			base, isBase := walchain.BaseIn(s.DataRestore.Backup, *held, db.Name)
			if !isBase || d.driller.Config().WALBackup(db.Name) == nil {
				continue
			}
			switch target, err := d.replayTarget(ctx, db.Name, base); {
			case isNothingToReplay(err):
				d.printProgress("  the WAL of %s is not replayed: %s", db.Name, workspace.DescribeErrorWithoutRemedy(err))
			case err != nil:
				return err
			default:
				replay := document.Replay{Database: db.Name, Target: target, Repositories: []string{d.Repository}}
				s.DataRestore.Replays, d.hasReplayedWAL = append(s.DataRestore.Replays, replay), true
			}
		}
	}
	return nil
}

// isNothingToReplay reports whether an error says that no WAL follows a backup that this process can use. That says
// nothing about the application, and damage raises an alarm of its own.
func isNothingToReplay(err error) bool {
	return errors.Is(err, wal.ErrNoRoute) || errors.Is(err, repoerr.ErrWrongIdentity) || errors.As(err, new(*wal.IncompleteError))
}

// replayTarget returns the time up to which a drill replays a database's WAL, once that WAL has been decrypted.
func (d *drillRun) replayTarget(ctx context.Context, database string, base walchain.Base) (time.Time, error) {
	repo, err := repository.Open(ctx, d.driller.EffectsOptions().Repositories[d.Repository])
	if err != nil {
		return time.Time{}, err
	}
	defer func() { _ = repo.Close() }()
	first, err := wal.FindReplay(ctx, database, base, base.EndedAt, repo)
	if err != nil {
		return time.Time{}, err
	}
	first.Target = base.EndedAt.Add(min(first.To.Sub(base.EndedAt), maxReplaySpan))
	return first.Target, first.WriteArchive(ctx, io.Discard)
}
