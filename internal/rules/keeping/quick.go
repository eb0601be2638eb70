package keeping

import (
	"slices"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/rules/retention"
	"github.com/requeen/requeen/internal/state"
)

// decideQuickBackupRetention decides for each of a block's quick backups whether it is kept. The keep rules ignore
// quick backups, so that they never displace a regular backup.
func decideQuickBackupRetention(
	m cluster.Measure, l lineage.Lineage, list []state.Backup, forget []string,
) (verdicts []retention.Verdict) {
	for _, b := range list {
		if b.Kind != state.KindQuick || b.Backup != m.Block {
			continue
		}
		if b.Cluster != m.Cluster || b.SwarmID != m.SwarmID {
			continue
		}
		v := retention.Verdict{ID: b.ID, At: b.TakenAt, Keep: true}
		last := sourceIDsWithoutNewerRegularCopy(m, l, list, &b, forget)
		switch newest, _, _ := m.Newest(list); {
		case b.Pinned != nil:
			v.Reason = retention.Kept + "pinned"
		case slices.Contains(m.Restoring, b.ID):
			v.Reason = retention.Kept + "a saved plan or an interrupted run restores it"
		case l.MayBelongToAnotherSwarm(b.Epoch, m.Epoch, m.Now.Add(-branchKept)):
			v.Reason = retention.Kept + ofAnother
		case newest == nil || newest.TakenAt.Sub(b.TakenAt) < retention.QuickKept:
			v.Reason = retention.Kept + "a quick backup stays for 14 days"
		case len(last) > 0:
			v.For, v.Reason = retention.Sources(last), retention.Kept+"it has the last good copy of "+words.Some(last)
		default:
			v.Keep, v.Reason = false, retention.Removed+"a quick backup stays for 14 days only"
		}
		verdicts = append(verdicts, v)
	}
	return verdicts
}

// sourceIDsWithoutNewerRegularCopy returns the IDs of the sources in the backup quick for which no newer regular backup has an
// equally good copy.
func sourceIDsWithoutNewerRegularCopy(
	m cluster.Measure, l lineage.Lineage, list []state.Backup, quick *state.Backup, forget []string,
) []string {
	return slices.DeleteFunc(cluster.HeldBy(quick, forget), func(id string) bool {
		return slices.ContainsFunc(list, func(o state.Backup) bool {
			return o.TakenAt.After(quick.TakenAt) && o.HoldsAsWell(id, quick) && m.Sound(&o) && l.IsBackupInHistory(&o, m.Epoch)
		})
	})
}
