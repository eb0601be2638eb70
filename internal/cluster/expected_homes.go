package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// NodeNamesWithCurrentData returns the names of the nodes that hold the current data of a backup's volume or directory,
// if no plan restores it. Without a recorded data home, that is the node of place, or the node to which a later restore
// has brought the data.
func (dh *DataHomes) NodeNamesWithCurrentData(b *state.Backup, held state.BackupData, place *Source) []string {
	id := held.Kind + "." + state.DiscoveredSourceName(cmp.Or(place.Volume, place.Path), "")
	hosts, _ := dh.homeAndMisplacedHosts(id)
	homes := lists.Map(hosts, dh.membership.NodeOfHost)
	switch {
	case slices.Contains(homes, nil), slices.Contains(homes, dh.membership.Node(place.Node)):
		// If a home is lost, place names its successor.
		return []string{place.Node}
	case len(homes) > 0:
		return lists.Map(homes, func(n *Node) string { return n.Declared.Name })
	}
	home, newest := place.Node, cmp.Or(held.Earlier, b.ID)
	for _, n := range dh.membership.Nodes {
		if restore := n.Host.LastRestoreOf(held.ID()); restore > newest && !n.ContentAt(place).IsMissingOrEmpty() {
			home, newest = n.Declared.Name, restore
		}
	}
	return []string{home}
}

// hostsOfPendingCheck returns the hosts on which a pending check expects a service to find a volume.
func (f *homeFinder) hostsOfPendingCheck(service, id string) (hosts []state.HomeHost) {
	debts := state.PendingWorkInSwarm(f.Observed.Swarm).Debts
	for _, v := range lists.Find(debts, func(d state.Debt) bool { return d.Name == service && d.Node == "" }).Volumes {
		if n := f.membership.Node(v.Node); n != nil && v.Volume == SourceFromID(id).Volume {
			hosts = lists.AppendIfAbsent(hosts, homeHostOf(n))
		}
	}
	return hosts
}
