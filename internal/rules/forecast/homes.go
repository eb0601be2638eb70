package forecast

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// emptiedHomePlaceholderPrefix is the prefix of the placeholder ID for a data home that has no node ID, because the data was
// removed from that node.
const emptiedHomePlaceholderPrefix = "(emptied) "

// nodesOfHosts returns the current or former swarm nodes of the given hosts. It skips hosts that have not joined yet.
func (w *World) nodesOfHosts(hosts []state.HomeHost) (list []*Node) {
	for _, h := range lists.Filter(hosts, func(h state.HomeHost) bool { return h.NodeID != "" }) {
		list = append(list, w.findOrAddFormerNode(state.BackupNode{Name: h.Name, NodeID: h.NodeID, Hostname: h.Hostname}))
	}
	return list
}

// dataHomes returns the records of which nodes hold the service's current data. It returns nil in a recovery, because
// the recovered swarm does not exist yet.
func (s *service) dataHomes() cluster.Homes {
	if s.world.isRecovery() {
		return nil
	}
	return s.world.cluster.Homes.All().OfService(s.Name)
}

// dataHomeBeforeSwarmRestore returns the node that holds all of a single-replica service's data in the running swarm that a
// restore is about to replace, or nil if there is no such node. The backup's tasks may predate the data's move to that
// node.
func (s *service) dataHomeBeforeSwarmRestore() (home *Node) {
	if !s.world.isRecovery() || len(s.tasks) != 1 {
		return nil
	}
	for _, h := range s.world.cluster.Homes.All().OfService(s.Name) {
		if len(h.Hosts) != 1 || len(h.MisplacedHosts) > 0 {
			return nil
		}
		// The restored swarm does not know the ID of a host that has joined since the backup.
		declared := s.world.cluster.Membership.NodeOfHost(h.Hosts[0])
		isHost := func(n *Node) bool { return declared != nil && n.Declared == declared && !n.wasLostBeforeChanges }
		n := cmp.Or(s.world.nodesByID[h.Hosts[0].NodeID], lists.Find(s.world.nodes, isHost))
		if n == nil || n.wasLostBeforeChanges || home != nil && home != n {
			return nil
		}
		home = n
	}
	return home
}

// recordedHome returns the node that is recorded as holding the data of a task that is not running. isRecorded is false
// if there is no record. If several nodes are recorded, it returns the one that last ran the task, or else one that no
// other task uses.
func (s *service) recordedHome(t *task) (home *Node, isRecorded bool) {
	for _, p := range s.dataLocations(t.slot, &Node{}) {
		if c := s.world.backupMadeWhileMisplaced(p); c != nil {
			return s.world.findOrAddFormerNode(state.BackupNode{Name: c.Data.Node, NodeID: c.Data.NodeID}), true
		}
		h := s.dataHomes().Of(s.Name, p.sourceID())
		if h == nil || h.IsShare() {
			continue
		}
		if slices.ContainsFunc(h.Hosts, func(host state.HomeHost) bool { return host.NodeID == "" }) {
			// The data was restored on a host that has not joined yet. That host replaces the node that was backed up.
			if c := s.world.newestBackupOf(p, ""); c != nil && len(h.Hosts) == 1 && c.Data.Node == h.Hosts[0].Name {
				return s.world.findOrAddFormerNode(state.BackupNode{Name: c.Data.Node, NodeID: c.Data.NodeID}), true
			}
			continue
		}
		nodes := s.world.nodesOfHosts(h.Hosts)
		isFree := func(n *Node) bool {
			return !slices.ContainsFunc(s.tasks, func(o *task) bool {
				return o != t && (o.originalNode == n || o.cachedData != nil && o.cachedData.homeNode == n)
			})
		}
		if len(nodes) == 1 {
			return nodes[0], true
		}
		return cmp.Or(lists.Find(nodes, func(n *Node) bool { return n == t.lastNode }), lists.Find(nodes, isFree)), true
	}
	return nil, false
}

// detectMisplacement reports whether the service runs on another node than the one that holds its current data, or has
// left writes on another node. If so, it fills in the result with that problem and its remedies.
func (r *Result) detectMisplacement() bool {
	s, w := r.service, r.service.world
	for _, h := range s.dataHomes() {
		isCurrent := func(n *Node) bool { return slices.Contains(s.possibleCurrentNodes(), n) }
		stays := lists.Filter(w.nodesOfHosts(h.MisplacedHosts), isCurrent)
		if len(stays) == 0 {
			continue
		}
		hosts := lists.Filter(h.Hosts, func(host state.HomeHost) bool {
			runsOnHost := func(t state.PlannedTask) bool { return t.NodeID == host.NodeID }
			return len(h.Hosts) == 1 || !slices.ContainsFunc(s.Tasks, runsOnHost)
		})
		for _, host := range hosts {
			nodeID := cmp.Or(host.NodeID, emptiedHomePlaceholderPrefix+host.Name)
			home := w.findOrAddFormerNode(state.BackupNode{Name: host.Name, NodeID: nodeID, Hostname: host.Hostname})
			r.addAffectedData([]*task{{cachedData: &taskData{home, []dataLocation{locationFromSourceID(h.ID)}}}})
		}
		r.NodesWithoutData = lists.AppendIfAbsent(r.NodesWithoutData, stays...)
	}
	if len(r.HomeNodes) == 0 {
		r.NodesWithoutData = nil
		return r.detectWritesOnOtherNodes()
	}
	r.Outcome, r.IsCausedByChanges, r.NodeWithAllData = document.WithoutData, false, nil
	r.Text = fmt.Sprintf("runs on %s without %s.", words.Some(nodeNames(r.NodesWithoutData)), r.describeDataLocation())
	if s.IsRefused() && !s.Ran() {
		r.Text = fmt.Sprintf("can't start on %s, which also lacks %s.",
			words.Some(nodeNames(r.NodesWithoutData)), r.describeDataLocation())
	}
	if r.wasDataMovedByHand() {
		r.Text = fmt.Sprintf("runs on %s with a copy of %s, whose home is %s.",
			r.NodesWithoutData[0].Name, words.Some(r.Data), r.HomeNodes[0].Name)
	}
	if left := s.nonHomeHostsWithWrites(); len(left) > 0 {
		r.Text += " It has also written on " + words.Some(left) + "."
	}
	r.setRemedies(r.misplacementRemedies()...)
	return true
}

// nonHomeHostsWithWrites returns the names of the other hosts on which the service has written data while it ran outside
// the node with its current data.
func (s *service) nonHomeHostsWithWrites() (hosts []string) {
	for _, h := range s.dataHomes() {
		for _, c := range h.ConflictingCopies {
			hosts = lists.AppendIfAbsent(hosts, c.Host.Name)
		}
	}
	return hosts
}

// setRemedies stores the remedies for a service that runs without its data, and sets Remedy to the first one. If the
// node with the data is lost, Remedy has all of them, because waiting for that node may not help.
func (r *Result) setRemedies(remedies ...string) {
	r.remedies = remedies
	if !r.HomeNodes[0].wasLostBeforeChanges {
		remedies = remedies[:min(1, len(remedies))]
	}
	r.Remedy = strings.Join(remedies, ". ")
}

// detectWritesOnOtherNodes reports whether Swarm has moved the service back to the node with its data while its writes
// on other nodes still await the operator's decision. Those writes may be the ones to keep. If so, it fills in the
// result with that problem and its remedies.
func (r *Result) detectWritesOnOtherNodes() bool {
	s, w := r.service, r.service.world
	homes := lists.Filter(s.dataHomes(), func(h cluster.Home) bool {
		return len(h.ConflictingCopies) > 0 && len(h.MisplacedHosts) == 0
	})
	for _, h := range homes {
		isHome := func(n *Node) bool { return h.IsShare() || slices.Contains(w.nodesOfHosts(h.Hosts), n) }
		if here := lists.Filter(s.originalNodes(), isHome); len(here) > 0 {
			r.Data = append(r.Data, h.ID)
			r.NodesWithoutData = lists.AppendIfAbsent(r.NodesWithoutData, here...)
			r.HomeNodes = lists.AppendIfAbsent(r.HomeNodes, w.nodesOfHosts(h.ConflictingHosts())...)
		}
	}
	if len(r.HomeNodes) == 0 {
		r.Data, r.NodesWithoutData = nil, nil
		return false
	}
	st, others := w.cluster.Observed, words.Some(nodeNames(r.HomeNodes))
	r.Outcome, r.IsCausedByChanges, r.HasDataToLose = document.WithoutData, false, true
	r.Text = fmt.Sprintf("is back on %s, without the writes to %s that it has made on %s.",
		r.NodesWithoutData[0].Name, words.Some(r.Data), others)
	if lists.Count(homes, cluster.Home.HasOnlyPossibleMirrorConflicts) == len(homes) {
		r.Text = cluster.DescribeUnexplainedWrites(words.Some(r.Data), others) + "."
		r.setRemedies("If another program, such as rsync, copies these files, run the approval command below once. " +
			"Later copies then raise no alarm. Otherwise save what you need from " + others + " first.")
		return true
	}
	if slices.ContainsFunc(homes, cluster.Home.NeedsApproval) {
		r.setRemedies("requeen deletes neither copy. Take what you need from the copy on " + others + ".")
		return true
	}
	if len(lists.SortedUnique(nodeNames(s.originalNodes()))) > 1 {
		// A constraint to one node would separate the other replicas from their data.
		return true
	}
	r.setRemedies(health.PinToDataNodeRemedy(st, s.Application, &r.NodesWithoutData[0].SwarmNode, "on "+others),
		health.UseOtherCopyRemedy(st, s.Application, &r.HomeNodes[0].SwarmNode, r.HomeNodes[0].Name))
	return true
}

// describeDataCopies returns one sentence about each measured copy of the service's data, on its home nodes and on the
// nodes where it runs instead. Plans omit these sentences, because every write changes them.
func (r *Result) describeDataCopies() string {
	var each []string
	for _, id := range r.Data {
		subject := "The copy"
		if len(r.Data) > 1 { // One of the sources may be empty while another is not.
			subject += " of " + id
		}
		for _, n := range slices.Concat(r.HomeNodes, r.NodesWithoutData) {
			c := n.observedStorage().Copy(id)
			if isMeasured := c != nil && (c.IsEmpty || !c.ChangedAt.IsZero()); isMeasured && !n.wasLostBeforeChanges {
				each = append(each, subject+" on "+n.Name+" "+c.Words()+".")
			}
		}
	}
	return strings.Join(each, " ")
}

// misplacementRemedies returns the remedies that bring a misplaced service and its data together again, the safest one
// first.
func (r *Result) misplacementRemedies() (remedies []string) {
	s, c := r.service, r.service.world.cluster
	home, here := r.HomeNodes[0], words.Some(nodeNames(r.NodesWithoutData))
	mayBeThere := func(id string) bool { return home.Declared == nil || !home.Declared.IsSeenWithoutFiles(id) }
	canBeBrought := !slices.ContainsFunc(r.Data, func(id string) bool {
		isFoundSource := func(d *cluster.Source) bool { return d.IsDiscovered && d.ID() == id }
		return c.Homes.OnlyMisplacedNode(id) == nil || !slices.ContainsFunc(c.Sources.All, isFoundSource)
	})
	homeNodeIDs := lists.SortedUnique(lists.Map(s.homeVolumes(), func(v state.NodeVolume) string { return v.Node }))
	hasOneHome := len(homeNodeIDs) == 1 || len(s.tasks) == 1 && len(r.HomeNodes) == 1
	isAtHomeToo := slices.Contains(s.originalNodes(), home)
	wouldLeaveOtherData := len(s.tasks) == 1 && slices.ContainsFunc(s.dataHomes(), func(h cluster.Home) bool {
		return len(h.MisplacedHosts) == 0 && len(h.StartHosts) == 1 && h.StartHosts[0].NodeID == r.NodesWithoutData[0].ID
	})
	isTemplate := func(m state.DataMount) bool { return state.IsTemplate(m.Source) }
	switch {
	case slices.ContainsFunc(r.HomeNodes, (*Node).WasLostBeforeChanges),
		len(r.HomeNodes) == 1 && !slices.ContainsFunc(r.Data, mayBeThere):
		mayBootLate := home.wasLostBeforeChanges && home.Declared != nil &&
			s.world.Successor(home) == nil && !home.Declared.Fresh()
		if mayBootLate {
			remedies = append(remedies, fmt.Sprintf("If %s is only slow to start, wait for it, "+
				"because its data is newer than any backup. Then see how to move the service back: requeen status",
				home.Name))
		}
		if r.NewestBackupID != "" {
			remedies = append(remedies, "To restore the data on the node where the service runs now: "+
				c.Advisor.Offer(c.History.WithStoredCommits(cmdline.PlanRestore(r.NewestBackupID, r.SourceIDsInBackup...))))
		}
		return remedies
	case wouldLeaveOtherData && canBeBrought:
		return []string{r.moveDataRemedy()}
	case isAtHomeToo && hasOneHome && !slices.ContainsFunc(s.Mounts, isTemplate):
		return []string{health.KeepOneReplicaRemedy(c.Observed, s.Application, &home.SwarmNode, "on "+here)}
	case !hasOneHome:
		return []string{health.ReturnReplicasToDataRemedy(c.Observed, s.Application, s.homeVolumes())}
	}
	remedies = []string{health.ReturnToDataRemedy(c.Observed, s.Application, &home.SwarmNode, "on "+here)}
	if home.Declared != nil && home.Declared.Declared.Availability == schema.AvailabilityDrain {
		remedies[0] = fmt.Sprintf(`%s is drained: first write availability = "active" into its node block, and apply. `,
			home.Name) + remedies[0]
	}
	if canBeBrought {
		remedies = append(remedies, r.moveDataRemedy())
	}
	return remedies
}

// moveDataRemedy returns the remedy that copies a misplaced service's data to the node where the service now runs. It
// recommends the restore only if a backup has the last writes on the home node. Otherwise it recommends a backup first.
func (r *Result) moveDataRemedy() string {
	w, home := r.service.world, r.HomeNodes[0]
	isBackedUp := func(id string) bool {
		c := w.newestBackupOf(locationFromSourceID(id), home.ID)
		if c == nil || c.Backup.ID != r.NewestBackupID || c.Data.AwayOn == "" {
			return false
		}
		// The service had already left when the backup was made, so only a measured later write counts against it.
		measured := home.observedStorage().Copy(id)
		return measured == nil || !measured.ChangedAt.After(c.Backup.TakenAt)
	}
	bring := "To bring its data to " + words.Some(nodeNames(r.NodesWithoutData))
	if lists.Count(r.Data, isBackedUp) < len(r.Data) {
		return bring + ", back the data up first. That run prints the restore command: requeen apply -backup"
	}
	return bring + ", which sets its newer writes aside: " +
		r.service.world.cluster.Advisor.Offer(cmdline.ApplyRestore(r.NewestBackupID, r.Data...))
}

// homeVolumes returns the service's volumes and directories, each with the ID of a node that holds its current data.
func (s *service) homeVolumes() (list []state.NodeVolume) {
	for _, h := range s.dataHomes() {
		for _, host := range h.Hosts {
			list = append(list, state.NodeVolume{Volume: locationFromSourceID(h.ID).nameOrPath, Node: host.NodeID})
		}
	}
	return list
}

// setOutcomeForTasklessService fills in the result for a service that is to have no task. It sets an outcome only if the changes
// remove the node with the service's data, or make that node violate the service's constraints.
func (r *Result) setOutcomeForTasklessService() {
	s := r.service
	for _, h := range s.dataHomes() {
		for _, n := range s.world.nodesOfHosts(h.Hosts) {
			if s.permanentlyLosesNode(n) {
				r.addAffectedData([]*task{{cachedData: &taskData{n, []dataLocation{locationFromSourceID(h.ID)}}}})
			}
		}
	}
	if len(r.HomeNodes) > 0 {
		r.Outcome, r.IsCausedByChanges, r.LeavesDataBehind, r.NodeWithAllData = document.NoNode, true, true, nil
		r.Text = fmt.Sprintf("is not running now, and would start without %s.", r.describeDataLocation())
	}
}

// permanentlyLosesNode reports whether the simulated changes permanently keep the service from a node that is not lost:
// they remove the node, or make it violate constraints that it satisfied before.
func (s *service) permanentlyLosesNode(n *Node) bool {
	if n.wasLostBeforeChanges {
		return false
	}
	didFit := len(placement.UnsatisfiedConstraints(s.world.cluster.Membership.SwarmEntryByID(n.ID), s.userConstraints)) == 0
	if n.isOutOfSwarm {
		return !s.world.hasRejoined(n)
	}
	return didFit && len(s.unsatisfiedConstraints(n)) > 0
}

// UnconstrainedDataService is a service that Swarm may start on a node without its data, because no constraint prevents that.
type UnconstrainedDataService struct {
	Service string
	// SourceIDs lists the source IDs of the service's data.
	SourceIDs []string
	// Homes lists the nodes that hold the data.
	Homes []*Node
}

// UnconstrainedDataServices returns the replicated services that still run with their data, but that Swarm could move to a node
// without it.
func (w *World) UnconstrainedDataServices() (list []UnconstrainedDataService) {
	for _, s := range w.services {
		if s.Finished {
			continue
		}
		u := UnconstrainedDataService{Service: s.Name}
		for _, h := range lists.Filter(s.dataHomes(), func(h cluster.Home) bool { return !h.IsShare() }) {
			u.SourceIDs = append(u.SourceIDs, h.ID)
			u.Homes = lists.AppendIfAbsent(u.Homes, w.nodesOfHosts(h.Hosts)...)
		}
		isAway := slices.ContainsFunc(s.dataHomes(), func(h cluster.Home) bool {
			return len(h.MisplacedHosts)+len(h.ConflictingCopies) > 0
		})
		isOtherTaker := func(n *Node) bool {
			if slices.Contains(u.Homes, n) || n.wasLostBeforeChanges || len(s.unsatisfiedConstraints(n)) > 0 ||
				slices.ContainsFunc(s.userConstraints, n.cannotEvaluate) {
				return false
			}
			return s.schedulingRequirements().CheckPlatformAndPlugins(n.schedulerFilterProperties()) == nil &&
				!strings.HasPrefix(s.missingBindPathOrImage(n), "/")
		}
		if len(u.Homes) == 0 || s.Mode != state.ModeReplicated || s.constrainedToNode != "" {
			continue
		}
		if !isAway && !slices.ContainsFunc(u.Homes, (*Node).WasLostBeforeChanges) && slices.ContainsFunc(w.nodes, isOtherTaker) {
			list = append(list, u)
		}
	}
	return list
}

// hasFilesIn reports whether the node was observed to have files in the volume or directory with the given source ID.
func (n *Node) hasFilesIn(id string) bool {
	return n.observedStorage() != nil && n.Declared.ContentAt(cluster.SourceFromID(id)) == cluster.ContentData &&
		!n.Declared.IsSeenWithoutFiles(id)
}
