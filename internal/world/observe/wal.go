package observe

import (
	"context"
	"io"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
)

// addWALServers asks the host's PostgreSQL servers that a point_in_time block names for their settings and their slots.
func (l *look) addWALServers(ctx context.Context, e engineAPI, storage *state.Storage) {
	for i, server := range storage.Databases {
		if server.Kind != state.PostgreSQL || l.cfg.WALBackup(storage.DatabaseName(server)) == nil {
			continue
		}
		status, err := withOneRetry(ctx, l.o.HostTimeout, func(ctx context.Context) (database.WALStatus, error) {
			run := func(command []string, stdout io.Writer) error {
				return e.RunAsDatabaseUser(ctx, server, command, stdout)
			}
			return database.WALClient{Directory: server.Directory, Run: run}.Status()
		})
		observed := &state.WALServer{}
		if cause, remedy := status.Obstacle(); err != nil {
			observed.Problem = &state.Problem{Text: err.Error()}
		} else if cause != "" {
			observed.Problem = &state.Problem{Code: diag.WALRefused, Text: cause, Remedy: remedy}
		} else {
			observed.Mark, observed.Timeline = status.Mark(), status.Timeline
			observed.StartedAt = time.Unix(status.StartedAt, 0).UTC()
			observed.KeptFrom, observed.KeepLimitBytes = state.LSN(status.KeptFrom), status.KeepLimitBytes
			observed.OtherSlots, observed.HasUnloggedTables = status.OtherSlots, status.HasUnloggedTables
		}
		storage.Databases[i].WAL = observed
	}
}
