package status

import "github.com/requeen/requeen/internal/cluster"

// unfinishedMaintenance returns what reboots and upgrades have left to do. The installation on a node that is still in
// maintenance is part of that maintenance, and is not listed again.
func (j *judge) unfinishedMaintenance() []cluster.Unmet {
	list, current := j.cluster.Drift.UnfinishedMaintenance(), j.in.State.NodeInMaintenance()
	for _, u := range j.cluster.Drift.UnfinishedInstalls() {
		if current == nil || current.Name != u.Node {
			list = append(list, u)
		}
	}
	return list
}
