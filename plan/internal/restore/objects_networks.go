package restore

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/selection"
)

// chooseNetworksAndConnections adds the missing swarm networks that restored services and containers need. It also
// records in b.connections the services and containers that have to be reconnected to the restored applications'
// networks.
func (b objectChoice) chooseNetworksAndConnections(r data.Restore) {
	isDefined := func(a state.Attachment) bool { // Another step restores it with its networks.
		return slices.ContainsFunc(slices.Concat(b.made, b.updated),
			func(o objectMade) bool { return o.Part() == a.Part() }) ||
			slices.ContainsFunc(r.Containers, func(c data.Container) bool {
				return c.BackupRecord.ID() == a.Part() && !c.OriginalExistsOnNode()
			})
	}
	for _, own := range b.parts.HeldAttachments {
		if isRestored := isDefined(own) || b.FlagsSelectApplication(own.Application); !isRestored || b.isAttachmentExcluded(own) {
			continue
		}
		n := selection.FindObjectByPartName(b.parts.Held, "network."+own.Network)
		if n != nil && !own.Local && selection.FindObjectByPartName(b.parts.Live, n.Part()) == nil {
			b.take(*n, "", "")
		}
		members := lists.Filter(b.parts.HeldAttachments, own.SharesNetwork)
		if !b.applicationOwnsNetwork(own, members) {
			members = []state.Attachment{own}
		}
		for _, held := range members {
			now, exists := b.attachmentOnSuccessorNode(held)
			isPlanned := slices.ContainsFunc(b.connections, func(c document.Connection) bool {
				return isSameAttachment(c.Attachment, now)
			})
			if !exists || isDefined(held) || b.isAttachmentExcluded(held) {
				continue
			}
			if !b.isAttached(now) && !isPlanned {
				b.connections = append(b.connections, document.Connection{For: own.Application, Attachment: now})
			}
		}
	}
}

// isAttachmentExcluded reports whether -exclude names an attachment's service or container, its application or its network.
func (b objectChoice) isAttachmentExcluded(a state.Attachment) bool {
	return slices.ContainsFunc(selection.SelectorsOfNetworkAttachment(a), func(part string) bool {
		return state.AnyPatternMatchesID(b.In.Exclude, part)
	})
}

func isSameAttachment(a, b state.Attachment) bool {
	return a.Part() == b.Part() && a.Network == b.Network
}

// isAttached reports whether an attachment to a network currently exists.
func (b objectChoice) isAttached(a state.Attachment) bool {
	return slices.ContainsFunc(b.parts.LiveAttachments, func(o state.Attachment) bool { return isSameAttachment(a, o) })
}

// applicationOwnsNetwork reports whether a network belongs to the application of the attachment own, so that its other
// members were attached for that application's sake. Members that have left a common network, such as a deployment
// panel's, are not reconnected.
func (b objectChoice) applicationOwnsNetwork(own state.Attachment, members []state.Attachment) bool {
	names := lists.SortedUnique(lists.Map(members, func(a state.Attachment) string { return a.Application }))
	isAbandoned := !slices.ContainsFunc(members, func(held state.Attachment) bool {
		now, _ := b.attachmentOnSuccessorNode(held)
		return b.isAttached(now)
	})
	for _, name := range slices.Backward(names) { // This tries shop_eu before shop.
		if strings.HasPrefix(own.Network+"_", name+"_") {
			return name == own.Application
		}
	}
	return len(names) <= 2 || isAbandoned
}

// attachmentOnSuccessorNode returns a backed-up attachment with its node replaced by that node's current successor. exists
// reports whether the attachment's service or container exists and can be reconnected.
func (b objectChoice) attachmentOnSuccessorNode(a state.Attachment) (_ state.Attachment, exists bool) {
	if a.Node == "" {
		service := b.Cluster.Workloads.ServiceByName(a.Name)
		// An update would run a job or an ended service again.
		return a, service != nil && !service.IsJob() && !service.HasEnded()
	}
	n := b.Cluster.Membership.Successor(a.Node,
		lists.Find(b.from.Backup.Containers, func(c state.BackupContainer) bool { return c.Node == a.Node }).NodeID)
	if n == nil {
		return a, false
	}
	a.Node = n.Declared.Name
	return a, n.Host.Storage.Container(a.Name) != nil
}

// addNetworkConnectionStep adds the step that reconnects services and containers to their networks to r, and makes r
// wait for the services that this step restarts.
func (b objectWriter) addNetworkConnectionStep(r *data.Restore) {
	if len(b.connections) == 0 {
		return
	}
	var notices []string
	var pairs []string
	risk, note := document.Safe, ""
	for _, c := range b.connections {
		a := c.Attachment
		pairs = append(pairs, a.Name+" to the network "+a.Network)
		if a.Node == "" && b.Cluster.Workloads.ServiceByName(a.Name).Ran() {
			risk, note = document.Interrupts, " This replaces the tasks of each reconnected service."
			r.ExtraWorkloadsToAwait.Services = lists.AppendIfAbsent(r.ExtraWorkloadsToAwait.Services, a.Name)
			notices = lists.AppendIfAbsent(notices, b.StopFirstNoticeIfNeeded(a.Name, b.HasStartFirstOrder(a.Name)))
		}
	}
	r.Objects.RemainingSteps.Steps = append(r.Objects.RemainingSteps.Steps, data.PendingObjectStep{
		Node: b.through,
		Step: document.Step{
			Kind:           document.Adapt,
			Risk:           risk,
			TimeoutSeconds: draft.Seconds(createTimeout),
			DataRestore:    &document.DataRestore{ID: r.ID, Backup: b.parts.Backup},
			Adapt:          &document.Adaptation{Connections: b.connections},
			Notice:         strings.TrimSpace(note + strings.Join(notices, "")),
			Reason:         "Connects " + words.List(pairs) + ", as in the backup." + note + strings.Join(notices, ""),
		},
	})
}

// diffSubnets returns the difference between the subnets of a live network and those in the backup. It returns nil if
// they are equal or unknown, and for the ingress network.
func diffSubnets(now, held state.Spec) []specdiff.Field {
	if held.Fields["ingress"].Value != "" {
		return nil
	}
	if len(now.Subnets) == 0 || len(held.Subnets) == 0 { // Each node may choose the subnets itself.
		return nil
	}
	if state.SameSubnets(now.Subnets, held.Subnets) {
		return nil
	}
	return []specdiff.Field{{Path: "subnet", Was: strings.Join(now.Subnets, ", "), Is: strings.Join(held.Subnets, ", ")}}
}

// describeNetworkDifferences describes the fields in which a live network differs from the backup.
func describeNetworkDifferences(changes []specdiff.Field) string {
	var list []string
	for _, c := range changes {
		if c.Hidden {
			list = append(list, c.Path+" differs (the values are not shown)")
			continue
		}
		list = append(list,
			fmt.Sprintf("%s: %s now, %s in the backup", c.Path, cmp.Or(c.Was, "none"), cmp.Or(c.Is, "none")))
	}
	return strings.Join(list, "; ")
}

// warnOfDifferingNetwork warns, once per network, that a live network is kept although it differs from the backup, and
// names the services that use it.
func (b objectChoice) warnOfDifferingNetwork(live state.Spec, changes []specdiff.Field) {
	if slices.Contains(b.stay, live.Part()) {
		return
	}
	b.stay = append(b.stay, live.Part())
	users := b.users(live.Part())
	for _, s := range b.parts.Held {
		if slices.Contains(s.Needs, live.Part()) && !slices.Contains(users, s.Name) &&
			selection.FindObjectByPartName(b.asked, s.Part()) != nil {
			users = append(users, s.Name)
		}
	}
	text := fmt.Sprintf("The current network %s is kept, although it differs from the one in the backup (%s)%s.",
		live.Name, describeNetworkDifferences(changes), inUse(users))
	held := selection.FindObjectByPartName(b.parts.Held, live.Part())
	// A different subnet alone is an adaptation, and needs no follow-up task.
	if held == nil || selection.IsObjectExcluded(b.In.Exclude, *held) || len(differences(live, *held)) == 0 {
		b.AddHazard(diag.NotAsItWas, 0, "", "%s", text)
		return
	}
	b.reportMissing(text, "Unless you want to keep the current network ("+cmdline.Exclude(live.Part())+
		"), remove the network and its services, and repeat the restore.")
}

// prepareOrRefuseNetwork reports whether a network can be created, and assigns other subnets to it if necessary. It
// refuses the network if a node has a local network of that name, a node lacks its driver or config-only network, or no
// subnet is free.
func (b objectChoice) prepareOrRefuseNetwork(o *objectMade) bool {
	for _, n := range b.parts.Live {
		if n.Kind != "node" || len(n.Networks) == 0 { // This node's engine was not queried.
			continue
		}
		if slices.Contains(n.Networks, o.Name) {
			b.refuse(o.Spec,
				fmt.Sprintf("Remove the local network on %s (docker network rm %s), then plan again.",
					n.Name, words.Argument(o.Name)),
				"%s has a local network named %s, so the swarm can't have a network with that name", n.Name, o.Name)
			return false
		}
		driver := o.Fields["driver"].Value
		if len(n.Drivers) > 0 &&
			!slices.ContainsFunc(o.Drivers, func(d string) bool { return slices.Contains(n.Drivers, d) }) {
			b.refuse(o.Spec,
				"Install the driver on every node first (docker plugin install), or leave the network out: "+
					cmdline.Exclude(o.Part()),
				"Network %s needs the network driver %s, which %s does not have", o.Name, driver, n.Name)
			return false
		}
		if from := o.Fields["config-from"].Value; from != "" && !slices.Contains(n.Networks, from) {
			b.refuse(o.Spec, fmt.Sprintf("Create the config-only network on every node first: "+
				"docker network create --config-only … %s. Or leave the network out: %s",
				words.Argument(from), cmdline.Exclude(o.Part())),
				"Network %s takes its settings from the config-only network %s, which %s does not have",
				o.Name, from, n.Name)
			return false
		}
	}
	return b.replaceConflictingSubnets(o)
}

// replaceConflictingSubnets replaces the subnets of a restored network that other networks now use, and reports whether that
// succeeded. If not, it refuses the network. Swarm allocates only a single IPv4 subnet by itself, so the choice is left
// to Swarm only for a network that had nothing more.
func (b objectChoice) replaceConflictingSubnets(o *objectMade) bool {
	taken := slices.DeleteFunc(slices.Clone(o.Subnets), func(subnet string) bool {
		return b.networkUsingSubnet(subnet) == ""
	})
	if len(taken) == 0 {
		return true
	}
	other := b.networkUsingSubnet(taken[0])
	o.otherSubnet = len(o.Subnets) == 1 && isIPv4(taken[0])
	if o.otherSubnet {
		b.AddHazard(diag.NotAsItWas, 0, "",
			"Network %s gets another subnet, because network %s now uses its old one, %s", o.Name, other, taken[0])
		return true
	}
	for _, subnet := range o.Subnets {
		was := subnet
		if slices.Contains(taken, was) {
			subnet = ""
			if isIPv4(was) {
				subnet = b.firstFreeSubnet(o.subnets)
			}
		}
		if subnet == "" {
			b.refuse(o.Spec, fmt.Sprintf("Create the network yourself with a free subnet "+
				"(docker network create --subnet), or remove network %s. Then plan again.", b.networkUsingSubnet(was)),
				"Network %s had the subnet %s, which network %s uses now, "+
					"and no replacement subnet can be chosen automatically",
				o.Name, was, b.networkUsingSubnet(was))
			return false
		}
		o.subnets = append(o.subnets, subnet)
	}
	b.AddHazard(diag.NotAsItWas, 0, "", "Network %s gets the subnets %s, because network %s now uses %s",
		o.Name, words.List(o.subnets), other, words.List(taken))
	return true
}

func isIPv4(subnet string) bool {
	prefix, err := netip.ParsePrefix(subnet)
	return err == nil && prefix.Addr().Is4()
}

// networkUsingSubnet returns the name of a live network that overlaps a subnet, or "" if there is none.
func (b objectChoice) networkUsingSubnet(subnet string) string {
	for _, o := range b.parts.Live {
		if o.Kind == "network" && state.FirstOverlappingSubnet([]string{subnet}, o.Subnets) != "" {
			return o.Name
		}
	}
	return ""
}

// firstFreeSubnet returns the first subnet in the swarm's address pool that overlaps no live or planned network and
// none of the given subnets, or "" if there is none. It also avoids the backup's networks, which may be restored later.
func (b objectChoice) firstFreeSubnet(reserved []string) string {
	used := slices.Clone(reserved)
	for _, o := range slices.Concat(b.parts.Live, b.parts.Held) {
		used = append(used, o.Subnets...)
	}
	for _, o := range b.made {
		used = append(used, o.subnets...)
	}
	pools, bits := []string{"10.0.0.0/8"}, 24
	if swarm := b.Cluster.Observed.Swarm; swarm != nil && swarm.Settings != nil && len(swarm.Settings.DefaultAddrPool) > 0 {
		pools, bits = swarm.Settings.DefaultAddrPool, int(swarm.Settings.DefaultAddrPoolMaskLength)
	}
	for _, text := range pools {
		pool, err := netip.ParsePrefix(text)
		if err != nil || !pool.Addr().Is4() || bits < pool.Bits() || bits > 30 {
			continue
		}
		for at := pool.Masked().Addr(); at.IsValid() && pool.Contains(at); at = addressAfterSubnet(at, bits) {
			if subnet := netip.PrefixFrom(at, bits).String(); state.FirstOverlappingSubnet([]string{subnet}, used) == "" {
				return subnet
			}
		}
	}
	return ""
}

// addressAfterSubnet returns the first address after the IPv4 subnet with the given base address and prefix length. It
// returns the zero value at the end of the address space.
func addressAfterSubnet(at netip.Addr, bits int) netip.Addr {
	a := at.As4()
	next := uint64(a[0])<<24 | uint64(a[1])<<16 | uint64(a[2])<<8 | uint64(a[3]) + 1<<(32-bits)
	if next > 1<<32-1 {
		return netip.Addr{}
	}
	return netip.AddrFrom4([4]byte{byte(next >> 24), byte(next >> 16), byte(next >> 8), byte(next)})
}
