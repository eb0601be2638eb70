package restore

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/specdiff"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// otherSubnets is what differs where a living network has other subnets than in the backup.
func otherSubnets(now, held state.Spec) []specdiff.Field {
	if held.Fields["ingress"].Value != "" || len(now.Subnets) == 0 || len(held.Subnets) == 0 || state.SameSubnets(now.Subnets, held.Subnets) { // each node may choose them
		return nil
	}
	return []specdiff.Field{{Path: "subnet", Was: strings.Join(now.Subnets, ", "), Is: strings.Join(held.Subnets, ", ")}}
}

// inNetwork names what differs of a network that stays.
func inNetwork(changes []specdiff.Field) string {
	var list []string
	for _, c := range changes {
		if c.Hidden {
			list = append(list, c.Path+": another value")
			continue
		}
		list = append(list, fmt.Sprintf("%s: %s now, %s in the backup", c.Path, cmp.Or(c.Was, "none"), cmp.Or(c.Is, "none")))
	}
	return strings.Join(list, "; ")
}

// keepNetwork tells once of a network that stays, though it differs, and whom that touches.
func (b *objectsBack) keepNetwork(there state.Spec, changes []specdiff.Field) {
	if slices.Contains(b.stay, there.Part()) {
		return
	}
	b.stay = append(b.stay, there.Part())
	users := b.users(there.Part())
	for _, s := range b.parts.Held {
		if slices.Contains(s.Needs, there.Part()) && !slices.Contains(users, s.Name) && find(b.asked, s.Part()) != nil {
			users = append(users, s.Name)
		}
	}
	text := fmt.Sprintf("The current network %s stays, though it differs from the one in the backup (%s)%s.", there.Name, inNetwork(changes), inUse(users))
	if held := find(b.parts.Held, there.Part()); held == nil || excluded(b.in.Exclude, *held) || len(differences(there, *held)) == 0 { // another subnet is an adaptation
		b.hazard(diag.NotAsItWas, 0, "", "%s", text)
		return
	}
	b.reportMissing(text, "Unless you want it that way (-exclude="+there.Part()+"), remove the network and its services, and repeat the restore.")
}

// networkFits refuses a network that no manager would make, or that gets no addresses.
func (b *objectsBack) networkFits(o *objectMade) bool {
	for _, n := range b.parts.Live {
		if n.Kind != "node" || len(n.Networks) == 0 { // whose engine was not asked
			continue
		}
		if slices.Contains(n.Networks, o.Name) {
			b.refuse(o.Spec, fmt.Sprintf("Remove that one on %s (docker network rm %s), then plan again.", n.Name, o.Name),
				"%s has a network of its own named %s, so the swarm can't have one of that name", n.Name, o.Name)
			return false
		}
		if driver := o.Fields["driver"].Value; len(n.Drivers) > 0 && !slices.ContainsFunc(o.Drivers, func(d string) bool { return slices.Contains(n.Drivers, d) }) {
			b.refuse(o.Spec, "Install it on every node first (docker plugin install), or leave the network out: -exclude="+o.Part(),
				"Network %s needs the network driver %s, which %s does not have", o.Name, driver, n.Name)
			return false
		}
		if from := o.Fields["config-from"].Value; from != "" && !slices.Contains(n.Networks, from) {
			b.refuse(o.Spec, fmt.Sprintf("Create it on every node first: docker network create --config-only … %s. Or leave the network out: -exclude=%s", from, o.Part()),
				"Network %s takes its settings from the config-only network %s, which %s does not have", o.Name, from, n.Name)
			return false
		}
	}
	return b.addresses(o)
}

// addresses gives a network that is made other subnets in the place of those that are taken by now. A swarm that
// chooses gives one IPv4 subnet and nothing else, so that it is let choose only where there was no more.
func (b *objectsBack) addresses(o *objectMade) bool {
	taken := slices.DeleteFunc(slices.Clone(o.Subnets), func(subnet string) bool { return b.subnetTaken(subnet) == "" })
	if len(taken) == 0 {
		return true
	}
	other := b.subnetTaken(taken[0])
	if o.otherSubnet = len(o.Subnets) == 1 && isIPv4(taken[0]); o.otherSubnet {
		b.hazard(diag.NotAsItWas, 0, "", "Network %s gets another subnet, because network %s now uses its old one, %s", o.Name, other, taken[0])
		return true
	}
	for _, subnet := range o.Subnets {
		was := subnet
		if slices.Contains(taken, was) {
			if subnet = ""; isIPv4(was) {
				subnet = b.freeSubnet(o.subnets)
			}
		}
		if subnet == "" {
			b.refuse(o.Spec, fmt.Sprintf("Create the network yourself with a free one (docker network create --subnet), or remove network %s. Then plan again.", b.subnetTaken(was)),
				"Network %s had the subnet %s, which network %s uses now, and the swarm chooses no other for it", o.Name, was, b.subnetTaken(was))
			return false
		}
		o.subnets = append(o.subnets, subnet)
	}
	b.hazard(diag.NotAsItWas, 0, "", "Network %s gets the subnets %s, because network %s now uses %s", o.Name, words.List(o.subnets), other, words.List(taken))
	return true
}

func isIPv4(subnet string) bool {
	prefix, err := netip.ParsePrefix(subnet)
	return err == nil && prefix.Addr().Is4()
}

// subnetTaken names a living network that has addresses of a subnet.
func (b *objectsBack) subnetTaken(subnet string) string {
	for _, o := range b.parts.Live {
		if o.Kind == "network" && state.Overlapping([]string{subnet}, o.Subnets) != "" {
			return o.Name
		}
	}
	return ""
}

// freeSubnet is the first of the swarm's own address pool that no network has, also none of the backup's, which may
// come back later; "" where there is none.
func (b *objectsBack) freeSubnet(but []string) string {
	used := slices.Clone(but)
	for _, o := range slices.Concat(b.parts.Live, b.parts.Held) {
		used = append(used, o.Subnets...)
	}
	for _, o := range b.made {
		used = append(used, o.subnets...)
	}
	pools, bits := []string{"10.0.0.0/8"}, 24
	if s := cmp.Or(b.cluster.Observed.Swarm, &state.Swarm{}).Settings; s != nil && len(s.DefaultAddrPool) > 0 {
		pools, bits = s.DefaultAddrPool, int(s.DefaultAddrPoolMaskLength)
	}
	for _, text := range pools {
		pool, err := netip.ParsePrefix(text)
		if err != nil || !pool.Addr().Is4() || bits < pool.Bits() || bits > 30 {
			continue
		}
		for at := pool.Masked().Addr(); at.IsValid() && pool.Contains(at); at = after(at, bits) {
			if subnet := netip.PrefixFrom(at, bits).String(); state.Overlapping([]string{subnet}, used) == "" {
				return subnet
			}
		}
	}
	return ""
}

// after is the first address behind an IPv4 subnet, the zero value behind the last.
func after(at netip.Addr, bits int) netip.Addr {
	a := at.As4()
	next := uint64(a[0])<<24 | uint64(a[1])<<16 | uint64(a[2])<<8 | uint64(a[3]) + 1<<(32-bits)
	if next > 1<<32-1 {
		return netip.Addr{}
	}
	return netip.AddrFrom4([4]byte{byte(next >> 24), byte(next >> 16), byte(next >> 8), byte(next)})
}
