package verdict

import (
	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
)

// checkPerTaskVolumes adds a flaw for each service with several tasks that keeps files in their anonymous volumes. Those
// of a job end with its run.
func (j *judge) checkPerTaskVolumes(n *cluster.Need) {
	if !n.Block.TakesAllApplications() {
		return
	}
	for _, v := range j.Cluster.Sources.UncoveredAnonymousVolumes() {
		if !v.MayHaveFiles || j.Cluster.Workloads.ServiceByName(v.Service).IsJob() {
			continue
		}
		ids := []string{v.ID()}
		_, remedy := applications.PerTaskVolumesWarning(ids)
		j.addSetupFlaw(Flaw{
			Kind: PerTaskVolumes, Code: diag.DataUnprotected, BackupBlockName: n.Block.Name, Sources: ids,
			Applications: []string{j.Cluster.Workloads.ApplicationOf(v.Service)}, remedy: remedy,
			causeTemplate: "no backup holds the files in " + sourcesPlaceholder +
				", because each of the service's tasks has an anonymous volume of its own",
		})
	}
}
