package drill

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/world/effects/wal"
)

// storedWALAfter returns the WAL that a repository holds after a database's copy in a backup, or nil if there is none to
// replay.
func (e *Effects) storedWALAfter(
	ctx context.Context, repo *repository.Repository, backup string, s state.BackupData, db state.Database,
) (*wal.Replay, error) {
	base, isBase := walchain.BaseIn(backup, s, db.Name)
	if repo == nil || !isBase || !e.Reach.StoresWALByDatabase[db.Name] {
		return nil, nil
	}
	replay, err := wal.FindReplay(ctx, db.Name, base, time.Time{}, repo)
	if errors.Is(err, wal.ErrNoRoute) {
		return nil, nil
	}
	return replay, err
}

// replayIn describes the replay of stored WAL in the temporary container of a database's copy.
func replayIn(db state.Database, replay *wal.Replay) database.TimelineStart {
	return database.TimelineStart{
		Directory: containerDataDirectory, WorkDirectory: containerDataDirectory + "/pgsql_tmp_requeen",
		Program: db.Program, WasRunning: true, Libraries: replay.Libraries(db.Libraries), HasStoredWAL: true,
	}
}

// appendWAL adds stored WAL to the archive of a database's copy.
func appendWAL(ctx context.Context, out *tar.Writer, db state.Database, replay *wal.Replay) error {
	template := tar.Header{Name: "data/pg_wal", Mode: 0o600}
	_, _ = fmt.Sscanf(db.User, "%d:%d", &template.Uid, &template.Gid) // Without a user, root runs the server.
	return replay.WriteEntries(ctx, out, template)
}
