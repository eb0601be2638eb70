package observe

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// adoptHistoryOfOriginal makes the backups of a copy's original count as those of the copy's running swarm. Without that
// swarm they stay the original's, so that no recovery restores them as a whole.
func adoptHistoryOfOriginal(cfg *schema.Config, st *state.State) {
	if !cfg.IsCopy() || st.Swarm == nil || st.Swarm.CreatedAs != cfg.Cluster.Name {
		return
	}
	r := &st.Repositories[0]
	newest := lists.Find(r.Backups, func(b state.Backup) bool { return b.Problem == nil && b.Kind == state.KindRegular })
	r.Backups = lists.Map(r.Backups, func(b state.Backup) state.Backup {
		if b.Cluster == cfg.HistoryName() && (b.SwarmID == newest.SwarmID || newest.SwarmID == "") {
			b.Cluster, b.SwarmID = cfg.Cluster.Name, st.Swarm.ID
		}
		return b
	})
}
