package cluster

import (
	"github.com/requeen/requeen/internal/base/lists"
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
