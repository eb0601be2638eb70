package restore

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// knownNodeLocalVolumesOf returns the volumes that a service mounts and that the configuration declares or the backup
// lists. It omits found volumes that are shared, or of which several nodes have a copy.
func (b *objectsBack) knownNodeLocalVolumesOf(s state.Spec) (list []*cluster.Source) {
	list = lists.Filter(b.Cluster.Sources.All, func(d *cluster.Source) bool { return !d.IsDiscovered })
	a := serviceFromSpec(s)
	for _, held := range b.from.Backup.Data {
		d, placed := b.Cluster.Locator.CurrentLocationOf(b.from.Backup, held)
		if !placed || !d.IsDiscovered {
			continue
		}
		if held.Shared || held.IsLeftBehind || b.from.Backup.HoldsPerNode(held) {
			continue
		}
		if holders := b.nodesWithSource(a, held); len(holders) > 0 {
			d.Node = holders[0].Declared.Name
		}
		list = append(list, d)
	}
	return slices.DeleteFunc(list, func(d *cluster.Source) bool {
		return d.Kind != schema.DataVolume || !a.MountsVolume(d.Volume)
	})
}

// refuseStartWithEmptyVolume refuses a service if one of its volumes is on an unavailable node, or is missing and only
// in another backup. The service would start with an empty volume, and nothing would restore the data afterwards.
func (b objectChoice) refuseStartWithEmptyVolume(s state.Spec) {
	for _, d := range b.knownNodeLocalVolumesOf(s) {
		other := b.finder.CopyOfLostData(d.ID())
		n := b.Cluster.Membership.Node(d.Node)
		staysInPlace := state.AnyPatternMatchesID(b.In.Exclude, d.ID()) && n != nil && n.ContentAt(d) == cluster.ContentData
		if other == nil || staysInPlace || b.AcceptsLossOf(d.ID()) {
			continue
		}
		if why, remedy := b.whyVolumeNodeIsUnavailable(s, d); why != "" {
			b.refuse(s, remedy+". To restore everything else: "+cmdline.Exclude(s.Part()),
				"Service %s could start with an empty volume on another node: "+
					"%s is on %s, which %s, and a backup has its data", s.Name, d.Volume, d.Node, why)
		} else if n != nil && n.PresenceOf(d, state.BackupData{}) == state.Absent && !b.from.Backup.HoldsAny(d.ID()) {
			b.refuse(s, fmt.Sprintf("To start it with an empty volume, apply with %s. Or restore its data first: %s",
				selection.ApproveLossFlag([]string{d.ID()}),
				b.OfferLostData(cmdline.PlanRestore(other.ID, d.ID()))),
				"Service %s would start with an empty volume: "+
					"%s no longer exists on %s, and backup %s does not have its data",
				s.Name, d.Volume, d.Node, b.parts.Backup)
		}
	}
}

// whyVolumeNodeIsUnavailable returns a clause on why a service can't run on the node with its volume, and the remedy.
// It returns two empty strings if the node is available, or if the service's constraints keep it from starting with an
// empty volume on another node. The remedy leads to a backup only if the node is lost, because the data on an existing
// node is newer.
func (b objectChoice) whyVolumeNodeIsUnavailable(s state.Spec, d *cluster.Source) (why, remedy string) {
	n := b.Cluster.Membership.Node(d.Node)
	switch {
	case !b.mayStartAwayFromVolume(s, d):
		return "", ""
	case n.Host.Looked != state.Present && d.FollowsDataHome():
		return "can't be reached", fmt.Sprintf("Bring %[1]s back first. "+
			"If it is lost, remove its block, and add replaces = [%[1]q] to another node's block", d.Node)
	case n.Host.Looked != state.Present:
		return "can't be reached", fmt.Sprintf("Bring %s back first. "+
			"If it is lost, declare %s on another node (node = NAME)", d.Node, d.ID())
	case n.Entry == nil:
		return "is not in the swarm", "Join " + d.Node + " to the swarm first"
	case n.Entry.Down():
		return "is down", "Start Docker on " + d.Node + " first"
	case !n.Entry.TakesTasks():
		return "does not accept tasks now", "Make the node active first: docker node update --availability active " +
			b.Cluster.Membership.UniqueHostnameOrID(n.Entry)
	}
	return "", ""
}

// mayStartAwayFromVolume reports whether a service's constraints allow another node than the one with its volume d,
// where the service would find an empty volume.
func (b *objectsBack) mayStartAwayFromVolume(s state.Spec, d *cluster.Source) bool {
	n := b.Cluster.Membership.Node(d.Node)
	if n == nil || state.AnyMountSourceMatches(s.Shared, d.Volume) || s.Fields["mode"].Value == state.ModeGlobal {
		return false
	}
	return slices.ContainsFunc(b.parts.Live, func(o state.Spec) bool {
		isOtherNode := o.Kind == "node" && b.Cluster.Membership.NodeByEntryID(o.ID) != n
		return isOtherNode && len(placement.UnsatisfiedConstraints(b.swarmNodeFromSpec(o), b.adaptedConstraints(s))) == 0
	})
}

// restoreUnpinsFromVolumeNode reports whether restoring the spec was would allow a service to leave the node with its
// volume, which the current spec now prevents.
func (b objectChoice) restoreUnpinsFromVolumeNode(now, was state.Spec) bool {
	return slices.ContainsFunc(b.knownNodeLocalVolumesOf(was), func(d *cluster.Source) bool {
		return b.mayStartAwayFromVolume(was, d) && !b.mayStartAwayFromVolume(now, d)
	})
}

// warnIfNotConstrainedToVolume warns if the constraints of a restored service either do not keep it on the node with
// its volume, or exclude that node.
func (b objectWriter) warnIfNotConstrainedToVolume(o objectMade) {
	s := o.Spec
	volumes := b.knownNodeLocalVolumesOf(s)
	for _, d := range volumes {
		n := b.Cluster.Membership.Node(d.Node)
		if o.home != "" || !isSwarmMember(n) || state.AnyMountSourceMatches(s.Shared, d.Volume) {
			continue
		}
		if away := placement.UnsatisfiedConstraints(n.Entry, b.adaptedConstraints(s)); len(away) > 0 {
			isItsVolume := d.IsDiscovered || slices.Contains(d.Quiesce, s.Name) // Otherwise it may have its own volume.
			if s.Fields["mode"].Value != state.ModeGlobal && isItsVolume {
				b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
					Code: diag.NotAsItWas,
					Node: d.Node,
					Text: fmt.Sprintf("Service %s can't start on %s, the node for its volume %s: %s %s that node.",
						s.Name, d.Node, d.Volume, words.List(away), words.Plural(len(away), "excludes", "exclude")),
					Remedy: b.Data.StartOnNodeRemedy(n, away, s.Name, false),
				})
			}
			continue
		}
		if b.mayStartAwayFromVolume(s, d) {
			remedy := fmt.Sprintf("If that happens, constrain the service to that node: "+
				"docker service update --constraint-add %s %s",
				words.Argument(b.Cluster.Observed.Tie(n.Entry)), s.Name)
			if slices.ContainsFunc(volumes, func(o *cluster.Source) bool { return o.Node != d.Node }) {
				remedy = "Don't constrain the service to one node, because its volumes are on several nodes. " +
					"To see where its tasks run: docker service ps " + s.Name
			}
			b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
				Code: diag.NotAsItWas,
				Node: d.Node,
				Text: fmt.Sprintf("Service %s may start on a node other than %s, with an empty volume: "+
					"only %s has its volume %s, and no constraint keeps the service on that node.",
					s.Name, d.Node, d.Node, d.Volume),
				Remedy: remedy,
			})
		}
	}
}

// adaptedConstraints returns a service's placement constraints, with references to replaced nodes changed to their
// successors.
func (b *objectsBack) adaptedConstraints(s state.Spec) []string {
	return placement.RewriteConstraintsToSuccessors(s.Constraints, b.to.Successions)
}

// eligibleNodeIDs returns the IDs of the live nodes that accept tasks and satisfy a service's constraints.
func (b *objectsBack) eligibleNodeIDs(s state.Spec) (ids []string) {
	for _, n := range b.parts.Live {
		if n.Kind != "node" {
			continue
		}
		if node := b.swarmNodeFromSpec(n); node.TakesTasks() &&
			len(placement.UnsatisfiedConstraints(node, b.adaptedConstraints(s))) == 0 {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// warnOfUnschedulableServices warns about the restored services whose constraints no node satisfies.
func (b objectChoice) warnOfUnschedulableServices() {
	meets := func(constraint string) bool {
		return slices.ContainsFunc(b.parts.Live, func(n state.Spec) bool {
			return n.Kind == "node" && len(placement.UnsatisfiedConstraints(b.swarmNodeFromSpec(n), []string{constraint})) == 0
		})
	}
	// one groups services by a single constraint that no node satisfies. together groups those for which only the
	// combination of their constraints fails.
	var one, together alike
each:
	for _, s := range slices.Concat(b.made, b.updated) {
		for _, c := range b.adaptedConstraints(s.Spec) {
			if b.warnIfConstraintHasStaleNodeID(s.Spec, c) {
				continue each
			}
			if !meets(c) {
				one.add(c, s.Name)
				continue each
			}
		}
		if len(s.Constraints) > 0 && len(b.eligibleNodeIDs(s.Spec)) == 0 {
			together.add(words.List(s.Constraints), s.Name)
		}
	}
	for _, constraint := range one.what {
		who := one.names[constraint]
		b.AddHazard(diag.NotAsItWas, 0, "", "%s will not start: no node meets %s constraint %s any more",
			Services(who), words.Plural(len(who), "its", "their"), constraint)
	}
	for _, constraints := range together.what {
		who := together.names[constraints]
		b.AddHazard(diag.NotAsItWas, 0, "", "%s will not start: no active node meets all of %s constraints (%s)",
			Services(who), words.Plural(len(who), "its", "their"), constraints)
	}
}

// warnIfConstraintHasStaleNodeID reports whether a constraint names the ID of a node that has rejoined with a new ID
// since the backup. If so, it adds a warning.
func (b objectChoice) warnIfConstraintHasStaleNodeID(s state.Spec, constraint string) bool {
	c := placement.Parse(constraint)
	id := c.Value
	at := slices.IndexFunc(b.parts.Held, func(n state.Spec) bool { return n.Kind == "node" && n.ID == id })
	if c.Key != "node.id" || at < 0 {
		return false
	}
	var now []state.Spec // now holds the nodes that have that ID or hostname, and are not down.
	for _, n := range b.parts.Live {
		if n.Kind == "node" && (n.ID == id || n.Name == b.parts.Held[at].Name) && !b.swarmNodeFromSpec(n).Down() {
			now = append(now, n)
		}
	}
	if len(now) != 1 || now[0].ID == id {
		return false
	}
	text := "may start on " + now[0].Name
	if c.IsEqualsOperator {
		text = "will not start"
	}
	b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
		Code: diag.NotAsItWas,
		Text: fmt.Sprintf("Service %s %s: its constraint %s refers to %s, which got a new ID when it rejoined the swarm.",
			s.Name, text, constraint, now[0].Name),
		Remedy: fmt.Sprintf("Once the service exists: "+
			"docker service update --constraint-rm %s --constraint-add %s %s",
			words.SingleQuoted(constraint), words.SingleQuoted("node.id"+c.Operator()+now[0].ID), s.Name),
	})
	return true
}

// swarmNodeFromSpec converts the spec of a live node to a state.SwarmNode, against which constraints can be evaluated.
func (b *objectsBack) swarmNodeFromSpec(s state.Spec) *state.SwarmNode {
	n := state.SwarmNode{
		ID:           s.ID,
		Hostname:     s.Name,
		Role:         s.Fields["role"].Value,
		Availability: s.Fields["availability"].Value,
		Labels:       map[string]string{},
	}
	entry := b.Cluster.Membership.SwarmEntryByID(s.ID)
	for key, f := range s.Fields {
		label, ok := strings.CutPrefix(key, "labels.")
		if !ok {
			continue
		}
		n.Labels[label] = f.Value
		if f.SHA256 != "" && entry != nil { // The value is redacted, but a constraint may still refer to it.
			n.Labels[label] = entry.Labels[label]
		}
	}
	if entry != nil {
		n.Status = entry.Status
	}
	return &n
}

// ingressPorts returns the ports that a service publishes on every node through the routing mesh, including those that
// the swarm has assigned.
func ingressPorts(s state.Spec) []string { return slices.Concat(s.Ports, s.ChosenPorts) }

// conflictingPorts returns the published ports of service s that conflict with those of service o. isLive means that o is
// a live service, whose automatically assigned ports count too.
func conflictingPorts(s, o state.Spec, isLive bool) (ports []string) {
	theirs := o.Ports
	if isLive {
		theirs = ingressPorts(o)
	}
	for _, port := range slices.Concat(s.Ports, s.HostPorts) {
		if slices.Contains(theirs, port) || slices.Contains(o.HostPorts, port) && slices.Contains(s.Ports, port) {
			ports = append(ports, port)
		}
	}
	return ports
}

// describePorts formats ports for a sentence, as "port 80/tcp" or "ports 80/tcp and 443/tcp".
func describePorts(ports []string) string {
	return words.Plural(len(ports), "port ", "ports ") + words.List(ports)
}

// unpublishPortsCommand returns the docker command that stops a live service from publishing some ports. Docker
// identifies them by their target ports, and needs the publishing mode for a host-mode port.
func unpublishPortsCommand(o state.Spec, ports []string) string {
	var remove []string
	for _, port := range ports {
		published, protocol, _ := strings.Cut(port, "/")
		if slices.Contains(o.ChosenPorts, port) {
			published = "0"
		}
		for entry := range strings.SplitSeq(o.Fields["ports"].Value, ", ") {
			from, to, _ := strings.Cut(entry, " -> ")
			target, mode, _ := strings.Cut(to, " ")
			number, speaks, _ := strings.Cut(target, "/")
			if from != published || speaks != protocol {
				continue
			}
			if mode == "host" {
				target = fmt.Sprintf("target=%s,protocol=%s,mode=host", number, protocol)
			}
			remove = lists.AppendIfAbsent(remove, "--publish-rm "+target)
		}
	}
	return strings.Join(slices.Concat([]string{"docker service update"}, remove, []string{o.Name}), " ")
}

// refuseOrWarnOfPortConflicts refuses the restored services whose published ports conflict with those of other services, and
// warns about ports that will differ from the backup. It takes into account that services are updated before others are
// created.
func (b objectChoice) refuseOrWarnOfPortConflicts() {
	planned := lists.Filter(slices.Concat(b.updated, b.made), func(o objectMade) bool { return o.Kind == "service" })
	stay := slices.DeleteFunc(slices.Clone(b.parts.Live), func(o state.Spec) bool {
		return o.Kind != "service" || slices.ContainsFunc(planned, func(s objectMade) bool { return s.Name == o.Name })
	})
	for _, o := range b.updated { // An updated service keeps the ports that the swarm has assigned to it.
		if len(o.ChosenPorts) > 0 {
			stay = append(stay,
				state.Spec{Kind: o.Kind, Name: o.Name, ChosenPorts: o.now.ChosenPorts, Fields: o.now.Fields})
		}
	}
	for i, s := range planned {
		for _, o := range stay {
			if ports := conflictingPorts(s.Spec, o, true); len(ports) > 0 && o.Name != s.Name {
				b.refuse(s.Spec, fmt.Sprintf("Leave this service out (%s), or remove %s from %s: %s",
					cmdline.Exclude(s.Part()),
					words.Plural(len(ports), "the port", "the ports"), o.Name, unpublishPortsCommand(o, ports)),
					"Service %s publishes %s, which %s uses now", s.Name, describePorts(ports), o.Name)
			}
		}
		for _, o := range planned[i+1:] {
			if ports := conflictingPorts(s.Spec, o.Spec, false); len(ports) > 0 {
				b.refuse(s.Spec, fmt.Sprintf("Leave one of them out: %s, or %s",
					cmdline.Exclude(s.Part()), cmdline.Exclude(o.Part())),
					"Services %s and %s both publish %s in the backup", s.Name, o.Name, describePorts(ports))
			} else if ports := conflictingPorts(s.Spec, o.now, true); len(ports) > 0 {
				b.refuse(s.Spec, fmt.Sprintf("Remove %s from %s first: %s",
					words.Plural(len(ports), "the port", "the ports"), o.Name, unpublishPortsCommand(o.now, ports)),
					"Service %s publishes %s, which %s still uses until that service is restored too",
					s.Name, describePorts(ports), o.Name)
			}
		}
		if s.now.ID == "" {
			b.warnOfReassignedPorts(s.Spec, stay)
		}
	}
	b.warnOfHostPortShortage(planned, stay)
}

// warnOfReassignedPorts warns that the swarm may assign other published ports to a recreated service than it had in the
// backup. stay lists the live services that keep their ports.
func (b objectChoice) warnOfReassignedPorts(s state.Spec, stay []state.Spec) {
	if len(s.ChosenPorts) == 0 {
		return
	}
	gets, why := "may get", ""
	for _, o := range stay {
		i := slices.IndexFunc(s.ChosenPorts, func(port string) bool {
			return slices.Contains(slices.Concat(ingressPorts(o), o.HostPorts), port)
		})
		if i >= 0 {
			gets, why = "gets", fmt.Sprintf(": %s uses %s now", o.Name, s.ChosenPorts[i])
		}
	}
	b.Plan.Hazards = append(b.Plan.Hazards, document.Hazard{
		Code: diag.NotAsItWas,
		Text: fmt.Sprintf("Service %s %s a different port than %s, which the swarm had assigned to it%s.",
			s.Name, gets, words.List(s.ChosenPorts), why),
		Remedy: "Point its clients to the new port",
	}.AsTask(document.TaskRequired, "docker service ls --filter name="+s.Name))
}

// warnOfHostPortShortage warns if more tasks publish the same host-mode port than there are nodes to run them.
func (b objectChoice) warnOfHostPortShortage(planned []objectMade, stay []state.Spec) {
	services := slices.Clone(stay)
	var ports []string
	for _, s := range planned {
		services, ports = append(services, s.Spec), append(ports, s.HostPorts...)
	}
	for _, port := range lists.SortedUnique(ports) {
		var names []string
		tasks, nodes := 0, map[string]bool{}
		for _, s := range services {
			if !slices.Contains(s.HostPorts, port) {
				continue
			}
			fit := b.eligibleNodeIDs(s)
			tasks += concurrentTaskCount(s, len(fit))
			names = append(names, s.Name)
			for _, id := range fit {
				nodes[id] = true
			}
		}
		if len(nodes) > 0 && tasks > len(nodes) { // A service with no node at all has its own warning.
			b.AddHazard(diag.NotAsItWas, 0, "",
				"Not all tasks of %s will start: each needs port %s on its node, and only %s can run them",
				words.List(names), port, words.Count(len(nodes), "node", "nodes"))
		}
	}
}

// concurrentTaskCount returns how many tasks a service runs at once, given the number of nodes that can run them.
func concurrentTaskCount(s state.Spec, nodes int) int {
	if strings.HasPrefix(s.Fields["mode"].Value, state.ModeGlobal) {
		return nodes
	}
	n, err := strconv.Atoi(s.Fields["replicas"].Value)
	if err != nil || s.Fields["mode"].Value != state.ModeReplicated { // Not all tasks of a job run at once.
		return 1
	}
	return n
}
