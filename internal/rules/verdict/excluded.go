package verdict

import (
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
)

// applicationsWaitingFor returns the applications that need an excluded source. Only a backup knows those of containers
// that have not been created yet.
func (j *judge) applicationsWaitingFor(s sourceWithBackups) []string {
	deployed := lists.Filter(s.applications, func(name string) bool { return j.applications[name] != nil })
	return lists.AppendIfAbsent(deployed, applicationsOf(s.newestBackup.Source(s.id))...)
}

// addAwaitedSourceFlaw adds the flaw for a missing source that was excluded from a restore. It replaces the source's
// other flaws, because no backup can end them.
func (j *judge) addAwaitedSourceFlaw(n *cluster.Need, s sourceWithBackups) {
	j.flaws = append(j.flaws, Flaw{
		Kind: Missing, State: AtRisk, Code: diag.ExcludedDataMissing,
		Applications: s.applications, BackupBlockName: n.Block.Name, Sources: []string{s.id},
		causeTemplate: "a restore has left out " + sourcesPlaceholder,
		remedy:        "To see how to restore that data, or to give it up: requeen plan",
	})
}
