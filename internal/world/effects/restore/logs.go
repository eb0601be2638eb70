package restore

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/scaling"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// setLogsAside keeps stopped containers from replaying their SQLite logs onto restored files that they mount alone.
func (room *Room) setLogsAside(ctx context.Context, d ports.DataRestore, held state.BackupData) error {
	hasSQLite := slices.ContainsFunc(held.Databases, func(db state.Database) bool { return db.Kind == state.SQLite })
	if d.Kind != state.DataDirectory || d.OnlyStage || !held.File && !hasSQLite {
		return nil
	}
	isRestored := func(source string) bool { // an excluded file stays, and needs its log
		return state.Within(source, d.Path) && (source == d.Path || !host.IsExcluded(strings.TrimPrefix(source, d.Path+"/"), held.Exclude))
	}
	return room.Reach.OnEngineFor(ctx, d.Node, scaling.ContainersTimeout, func(ctx context.Context, c *engine.Client) error {
		logs, err := c.FileLogs(ctx, isRestored, database.SQLiteLogs...)
		for _, log := range logs {
			if err == nil && !log.IsUp {
				err = c.SetLogAside(ctx, log, ".requeen-"+d.RestoreID)
			}
		}
		return err
	})
}
