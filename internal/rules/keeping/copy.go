package keeping

import (
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// CopyNow is the backup that a copy step copies, by what its source holds now: the one
// that it names, or where the plan made none since somebody else had, the newest that
// counts. It is empty where there is none.
func CopyNow(p *document.Plan, s document.Step, st *state.State) string {
	switch {
	case s.Copy == nil:
		return ""
	case s.Copy.ID != "":
		return s.Copy.ID
	}
	r := st.Repository(s.Copy.From)
	if r == nil {
		return ""
	}
	m := cluster.Measure{Cluster: p.Cluster, Block: s.Backup, SwarmID: p.SwarmID, Epoch: p.Epoch, EpochKnown: len(p.Fingerprint.Managers) > 0 && p.Recovery == nil, Now: st.ObservedAt}
	best, _, _ := m.Newest(r.Backups)
	if best == nil {
		return ""
	}
	return best.ID
}
