package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
)

// Inventory returns the volumes, directories and images that the applications use. It is empty unless the swarm
// answers.
func (ss *Sources) Inventory() *applications.Inventory {
	if ss.cachedInventory == nil {
		in := applications.DiscoveryInput{
			Config: ss.Declared,
			Nodes:  ss.inventoryNodes(),
			PreviouslyDiscoveredSources: applications.DiscoveredSourcesOfNewestBackups(ss.Declared.Cluster.Name,
				ss.Observed.OwnRepositories()),
		}
		if ss.quorum.IsSwarmUsable() {
			in.Swarm, in.CurrentDataLocations = ss.Observed.Swarm, ss.homes.inventoryHomes()
			in.AwaitedSourceIDs = AwaitedExcludedIDs(ss.Observed)
		}
		ss.cachedInventory = applications.DiscoverSources(in)
	}
	return ss.cachedInventory
}

// inventoryNodes returns the declared nodes, and the swarm's undeclared nodes that are not down.
func (ss *Sources) inventoryNodes() (list []applications.Node) {
	for _, n := range ss.membership.Nodes {
		out := applications.Node{
			Name: n.Declared.Name, Hostname: n.Host.Hostname, Address: n.Declared.Address,
			HasConfiguredConnection: !n.Declared.Connection.None,
		}
		if n.Doubt == nil {
			out.Host = &n.Host
		}
		if n.Entry != nil {
			out.ID, out.Hostname = n.Entry.ID, n.Entry.Hostname
		}
		list = append(list, out)
	}
	if ss.Observed.Swarm == nil {
		return list
	}
	for i := range ss.Observed.Swarm.Nodes {
		m := &ss.Observed.Swarm.Nodes[i]
		if ss.membership.NodeByEntryID(m.ID) == nil && !m.Down() && !ss.membership.wasJoinedByUnfinishedCutOver(m) {
			list = append(list, applications.Node{
				Name: ss.membership.DescribeEntry(m, nil), ID: m.ID, Hostname: m.Hostname, Address: placeOf(m),
			})
		}
	}
	return list
}

// Protection describes whether and how a source that applications use is backed up.
type Protection struct {
	applications.Source
	// BackupBlockName is a backup block that backs up the source, and IDInBlock is the source's ID in that block. Both
	// are empty if no block does.
	BackupBlockName, IDInBlock string
	// IsExcludedOnPurpose reports that no block backs up the source on purpose: because of a label, the attributes exclude or
	// images, or because a registry has the image.
	IsExcludedOnPurpose bool
	// NewestBackup is the newest usable backup of Block that holds the source, or nil.
	NewestBackup *state.Backup
	// IsInBackup reports that a usable backup holds the source, possibly under an earlier name.
	IsInBackup bool
}

// IsUnprotected reports whether no block backs up the source, and it is not excluded on purpose.
func (p Protection) IsUnprotected() bool { return p.BackupBlockName == "" && !p.IsExcludedOnPurpose }

// Protections returns how each source of the inventory is backed up, in the inventory's order. needs must include all
// backup blocks.
func (ss *Sources) Protections(needs []*Need) (list []Protection) {
	inventory := ss.Inventory()
	coverageByID := map[*Need]map[string]*Coverage{}
	for _, n := range needs {
		coverageByID[n] = map[string]*Coverage{}
		for i, c := range slices.Backward(n.Coverage) { // the first one counts
			coverageByID[n][c.ID()] = &n.Coverage[i]
		}
	}
	for _, s := range inventory.Sources {
		p := Protection{Source: s, IsExcludedOnPurpose: inventory.IsExcluded(s, nil)}
		for _, n := range needs {
			p.IsExcludedOnPurpose = p.IsExcludedOnPurpose ||
				n.Block.TakesAllApplications() && inventory.IsExcluded(s, n.Block.Applications)
			id := ss.idInBlock(n, s)
			if id == "" || p.NewestBackup != nil {
				continue
			}
			p.BackupBlockName, p.IDInBlock = n.Block.Name, id
			if c := coverageByID[n][id]; c != nil {
				p.NewestBackup, p.IsInBackup = c.Newest, p.IsInBackup || c.Last != nil
			}
		}
		p.IsExcludedOnPurpose = p.IsExcludedOnPurpose && p.BackupBlockName == ""
		if p.NewestBackup != nil && p.IDInBlock == s.ID() {
			p.Bytes = cmp.Or(p.Bytes, p.NewestBackup.Source(p.IDInBlock).Bytes)
		}
		list = append(list, p)
	}
	return list
}

// idInBlock returns the ID under which a backup block backs up a source, or "" if it does not.
func (ss *Sources) idInBlock(n *Need, s applications.Source) string {
	block := n.Block
	if current := ss.Declared.Backup(block.Name); current != nil {
		block.Data = current.Data
	}
	if d := s.ExplicitlyDeclaringDataBlock(block); d != nil {
		return d.ID()
	}
	if block.Applications == nil || s.NodeLacksConnection || ss.Inventory().IsExcluded(s, block.Applications) {
		return ""
	}
	if s.Kind == state.DataDirectory {
		for _, d := range n.Sources {
			if d.inventoryEntry.Kind == state.DataDirectory && d.inventoryEntry.DirectoryArchiveContains(s) {
				return d.ID()
			}
		}
	}
	if len(block.Included()) > 0 && !state.IncludesApplication(block.Included(), ss.workloads.ApplicationsOf(s)...) {
		return ""
	}
	return s.ID()
}
