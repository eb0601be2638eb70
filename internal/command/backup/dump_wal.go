package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/world/effects/wal"
	"github.com/requeen/requeen/schema"
)

// walUpToNamedTime returns the stored WAL that brings a database to the time that an argument names. It returns nil if the
// argument is no time, or if no point_in_time block names the database.
func (s *Commands) walUpToNamedTime(ctx context.Context, cfg *schema.Config, h storedDatabase, argument string) (*wal.Replay, error) {
	target, isTime := state.ParseBackupCutoffTime(argument, s.Now().Local())
	block := cfg.WALBackup(h.db.Name)
	if !isTime || block == nil {
		return nil, nil
	}
	target = target.Truncate(time.Second)
	base, _ := walchain.BaseIn(h.backupID, h.source, h.db.Name) // Without a base there is no route.
	replay, err := wal.FindReplay(ctx, h.db.Name, base, target, h.repo)
	if errors.Is(err, wal.ErrNoRoute) {
		return nil, diag.Diagnostic{Severity: diag.Error, Code: diag.TimeNotRestorable,
			Summary: fmt.Sprintf("%s can't be dumped as of %s", h.db.Name, words.Second(target.UTC())),
			Detail:  fmt.Sprintf("The stored WAL does not lead from backup %s to that time.", h.backupID),
			Remedy: fmt.Sprintf("To dump that backup without WAL, name its ID. If the time is very recent, first run: "+
				"requeen backup wal %s", block.Name)}
	}
	if err == nil {
		_, _ = fmt.Fprintf(s.Err, "The WAL of %s is replayed up to %s.\n", h.db.Name, words.Second(target.UTC()))
	}
	return replay, err
}
