package effects

import (
	"context"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/engine"
	"github.com/requeen/requeen/internal/state"
)

// setLogsAside keeps stopped containers from replaying their SQLite logs onto restored files that they mount alone.
func (w *World) setLogsAside(ctx context.Context, d ports.DataRestore, held state.BackupData) error {
	hasSQLite := slices.ContainsFunc(held.Databases, func(db state.Database) bool { return db.Kind == state.SQLite })
	if d.Kind != state.DataDirectory || d.OnlyStage || !held.File && !hasSQLite {
		return nil
	}
	return w.onEngineFor(ctx, d.Node, containersTimeout, func(ctx context.Context, c *engine.Client) error {
		logs, err := c.FileLogs(ctx, func(source string) bool { return state.Within(source, d.Path) }, database.SQLiteLogs...)
		for _, log := range logs {
			if err == nil && !log.IsUp {
				err = c.SetLogAside(ctx, log, ".requeen-"+d.RestoreID)
			}
		}
		return err
	})
}
