package cluster

import (
	"strconv"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/schema"
)

// WALArchive returns the base backups and the WAL of a database, from the repositories of the backup block that stores
// that WAL. The archive is empty if no block does.
func WALArchive(cfg *schema.Config, st *state.State, database string) walchain.Archive {
	block := cfg.WALBackup(database)
	return walchain.Of(database, lists.Filter(st.Repositories, func(r state.Repository) bool {
		return block != nil && block.HasPlace(r.Name)
	})...)
}

// RestoreArgument returns the value of -restore that repeats a restore: the time to which it replays WAL, or else its
// backup's ID.
func RestoreArgument(r state.RestoreRecord) string {
	for _, target := range r.ReplayTo { // A restore has only one target.
		if !target.IsZero() {
			return strconv.Quote(words.Second(target.UTC()))
		}
	}
	return r.Backup
}
