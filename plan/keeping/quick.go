package keeping

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/retention"
	"github.com/requeen/requeen/internal/state"
)

// quickKept is how long a quick backup stays. It is measured up to the newest regular backup, so none goes while those fail.
const quickKept = 14 * 24 * time.Hour

// judgeQuick judges a block's quick backups. The keep rules do not see them, so they push no other backup out.
func judgeQuick(m cluster.Measure, l lineage.Lineage, list []state.Backup) (verdicts []retention.Verdict) {
	for _, b := range list {
		if b.Kind != state.KindQuick || b.Backup != m.Block || b.Cluster != m.Cluster || b.SwarmID != m.SwarmID {
			continue
		}
		v := retention.Verdict{ID: b.ID, At: b.TakenAt, Keep: true}
		switch newest, _, _ := m.Newest(list); {
		case b.Pinned != nil:
			v.Reason = retention.Kept + "pinned"
		case slices.Contains(m.Restoring, b.ID):
			v.Reason = retention.Kept + "a saved plan or an interrupted run restores it"
		case l.MayBelongToAnother(b.Epoch, m.Epoch, m.Now.Add(-branchKept)):
			v.Reason = retention.Kept + ofAnother
		case newest == nil || newest.TakenAt.Sub(b.TakenAt) < quickKept:
			v.Reason = retention.Kept + "a quick backup stays for 14 days"
		default:
			v.Keep, v.Reason = false, retention.Removed+"a quick backup stays for 14 days only"
		}
		verdicts = append(verdicts, v)
	}
	return verdicts
}
