package data

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// PlanRestoresSource reports whether the volume or directory held is restored by r, or by a step that the plan already has.
func (p *Planner) PlanRestoresSource(r Restore, held state.BackupData) bool {
	isListed := slices.ContainsFunc(r.Sources, func(o RestoredSource) bool { return o.BackupRecord.ID() == held.ID() })
	return isListed || slices.ContainsFunc(p.Plan.Steps, func(s document.Step) bool {
		return s.Kind == document.RestoreVolume && s.DataRestore.Kind == held.Kind && s.DataRestore.Name == held.Name
	})
}

// VolumeLocationsAfterPlan returns the volume held once for each node that holds its current data after the plan has run.
// It returns nothing for a restored volume that has no files, since a task finds the same on any node.
func (p *Planner) VolumeLocationsAfterPlan(r Restore, held state.BackupData, place *cluster.Source) []document.VolumeAt {
	if held.Empty() && p.PlanRestoresSource(r, held) {
		return nil
	}
	nodes := []string{place.Node}
	if !p.PlanRestoresSource(r, held) && p.Plan.Move == nil {
		nodes = p.Cluster.Homes.NodeNamesWithCurrentData(r.From.Backup, held, place)
	}
	return lists.Map(nodes, func(node string) document.VolumeAt {
		return document.VolumeAt{Volume: place.Volume, Node: node}
	})
}

// constraintsForSurvivingData returns placement constraints for the services whose data is still on its host, and which
// the restored swarm could start on another node. Services that wait for the restore are left out, because the step
// that starts them adds their constraint.
func (p *Planner) constraintsForSurvivingData(r Restore, results []forecast.Result) (list []document.Tie) {
	for _, result := range results {
		a := result.Service
		waitsForImage := p.Plan.ImageOf(a.Name).Pin != "" && r.HasSourcesImagesOrContainers()
		waitsForRestore := result.IsAnyDataRestored() || waitsForImage || slices.Contains(r.serviceNamesToStop(), a.Name)
		canBeTied := a.Mode == state.ModeReplicated && a.Replicas == 1 && !a.NoPlacement && r.wasRunningOrWaitingAtBackup(a)
		if waitsForRestore || !canBeTied {
			continue
		}
		homes := p.nodeNamesWithServiceData(r.From.Backup, a)
		// The backup has none of the service's data.
		if len(homes) == 0 && result.NodeWithAllData != nil && result.NodeWithAllData.Declared != nil {
			homes = []string{result.NodeWithAllData.Declared.Declared.Name}
		}
		if len(homes) != 1 || slices.Equal(result.After, homes) {
			continue
		}
		isHome := func(n TargetNode) bool { return n.Declared != nil && n.Declared.Declared.Name == homes[0] }
		switch n := lists.Find(r.Target.EligibleNodes(a), isHome); {
		case n.Declared == nil: // The service's own constraints exclude the node. The wait step reports that.
		case n.Declared.Host.IsNode(n.ID):
			list = append(list, document.Tie{Service: a.Name, Home: state.Home(n.ID)})
		default:
			list = append(list, document.Tie{Service: a.Name, Home: p.Cluster.Observed.ComingHome(homes[0], n.Hostname)})
		}
	}
	return list
}

// nodeNamesWithServiceData returns the names of the nodes whose local disks hold the data that service a used at the time of
// backup b.
func (p *Planner) nodeNamesWithServiceData(b *state.Backup, a *state.Application) (homes []string) {
	for _, held := range b.Data {
		place, isPlaced := p.Cluster.Locator.CurrentLocationOf(b, held)
		// The tasks that b lists say nothing about a copy that comes from another backup.
		isOnlyCopyOfOtherBackup := held.Earlier != "" && !held.IsLeftBehind && !b.HoldsPerNode(held)
		isOwn := ServiceUsedCopyAtBackup(a, place, held) || isOnlyCopyOfOtherBackup && ServiceMountsSource(a, place)
		if !isPlaced || held.Shared {
			continue
		}
		if isOwn && !p.Cluster.Durability.IsDisposableInBackup(held) {
			homes = lists.AppendIfAbsent(homes, p.Cluster.Homes.NodeNamesWithCurrentData(b, held, place)...)
		}
	}
	return homes
}
