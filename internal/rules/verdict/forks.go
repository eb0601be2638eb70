package verdict

import (
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
)

// addForkFlaw adds the flaw for a source whose host does not continue what is stored of it. The flaws of one fork are merged.
func (j *judge) addForkFlaw(n *cluster.Need, s sourceWithBackups, fork *cluster.HostFork) {
	j.flaws = append(j.flaws, Flaw{
		Kind: Forked, State: AtRisk, Code: diag.HostForked, BackupBlockName: n.Block.Name, Node: fork.Node,
		Applications: s.applications, Sources: []string{s.id},
		causeTemplate: fork.Reason(), remedy: fork.Remedy(j.Cluster, j.Cluster.Advisor),
	})
}
