package swarmobjects

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/state"
)

// Objects are what a swarm was asked for. Out of a backup they have values, which are never
// printed, logged or stored.
type Objects struct {
	Services []swarm.Service
	Secrets  []swarm.Secret
	Configs  []swarm.Config
	Networks []network.Inspect
	Nodes    []swarm.Node
	// ClusterVolumes are those of CSI plugins.
	ClusterVolumes []ClusterVolume
	// Predefined are the names, by ID, of the networks that every node has by itself.
	Predefined map[string]string
	// RegistryAuth is what the nodes show the registry to pull a service's image, by the
	// service's ID. A living swarm does not tell it.
	RegistryAuth map[string]string
	// Swap is what services may use of swap, by their IDs.
	Swap map[string]Swap
	// NoSwap says of a backup's objects that the living swarm knows no Swap.
	NoSwap bool
	// Unreadable says of services, by ID, why nothing but their names and labels is known.
	Unreadable map[string]string
	// Tasks are those of a backup that were to run, by the name of their service.
	Tasks map[string][]state.PlannedTask
	// Finished has the names of the services of a backup that had finished.
	Finished map[string]bool
	// Reverted has the names of the services of a backup that have the spec from before their stuck update.
	Reverted map[string]bool
	// FormerVariables are those that AdaptToCopy has set.
	FormerVariables []FormerVariable
}

// ClusterVolume is a volume that the swarm keeps as an object.
type ClusterVolume struct{ ID, Name, Driver, Group string }

// String keeps the values out of whatever is printed.
func (o *Objects) String() string { return "the objects of a swarm" }

// GoString is String.
func (o *Objects) GoString() string { return o.String() }

// Specs tells the objects, sorted by kind, name and ID. Of what may hold a password it has
// digests alone.
func (o *Objects) Specs() []state.Spec {
	var list []state.Spec
	for i := range o.Services {
		list = append(list, o.ServiceSpec(&o.Services[i]))
	}
	for _, s := range o.Secrets {
		spec := object("secret", s.ID, s.Spec.Name, s.Spec.Labels)
		spec.driver("secret", s.Spec.Driver)
		spec.templating(s.Spec.Templating)
		if s.Spec.Data != nil {
			spec.Fields["data"] = hidden(s.Spec.Data)
		}
		list = append(list, spec.Spec)
	}
	for _, c := range o.Configs {
		spec := object("config", c.ID, c.Spec.Name, c.Spec.Labels)
		spec.templating(c.Spec.Templating)
		spec.Fields["data"] = hidden(c.Spec.Data)
		list = append(list, spec.Spec)
	}
	for _, n := range o.Networks {
		list = append(list, NetworkSpec(n))
	}
	for _, v := range o.ClusterVolumes {
		spec := object(state.KindClusterVolume, v.ID, v.Name, nil)
		spec.set("driver", v.Driver)
		spec.set("group", v.Group)
		list = append(list, spec.Spec)
	}
	for _, n := range o.Nodes {
		spec := object("node", n.ID, n.Description.Hostname, n.Spec.Labels)
		spec.set("role", string(n.Spec.Role))
		spec.set("availability", string(n.Spec.Availability))
		for _, p := range n.Description.Engine.Plugins {
			spec.Drivers = append(spec.Drivers, strings.ToLower(p.Type)+" "+withoutTag(p.Name))
		}
		list = append(list, spec.Spec)
	}
	slices.SortFunc(list, func(a, b state.Spec) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	return list
}

// spec is a state.Spec that is being filled.
type spec struct{ state.Spec }

func object(kind, id, name string, labels map[string]string) spec {
	s := spec{state.Spec{Kind: kind, ID: id, Name: name, Fields: map[string]state.SpecField{}}}
	s.addRedactedLabelFields("labels", labels)
	return s
}

// set leaves an empty value out.
func (s *spec) set(path, value string) {
	if value != "" {
		s.Fields[path] = state.SpecField{Value: value}
	}
}

func (s *spec) flag(path string, yes bool) {
	if yes {
		s.set(path, "yes")
	}
}

// list has the same text in whatever order the entries are.
func (s *spec) list(path string, entries []string) {
	s.set(path, strings.Join(slices.Sorted(slices.Values(entries)), ", "))
}

func (s *spec) options(path string, options map[string]string) {
	for k, v := range options {
		s.Fields[path+"."+k] = hidden([]byte(v))
	}
}

func (s *spec) driver(kind string, d *swarm.Driver) {
	if d == nil || d.Name == "" {
		return
	}
	s.set("driver", d.Name)
	s.options("driver.options", d.Options)
	s.needsDriver(kind, d.Name)
}

func (s *spec) templating(d *swarm.Driver) {
	if d != nil {
		s.set("templating", d.Name)
	}
}

func (s *spec) needsDriver(kind, name string) {
	if driver := kind + " " + withoutTag(name); name != "" && !slices.Contains(s.Drivers, driver) {
		s.Drivers = append(s.Drivers, driver)
	}
}

// withoutTag is the name of a plugin as services call it.
func withoutTag(plugin string) string { return strings.TrimSuffix(plugin, ":latest") }

// vxlanIDs is an option that a swarm gives each network by itself.
const vxlanIDs = "com.docker.network.driver.overlay.vxlanid_list"

// NetworkSpec tells what a network was asked for.
func NetworkSpec(n network.Inspect) state.Spec {
	s := object("network", n.ID, n.Name, n.Labels)
	s.set("driver", cmp.Or(n.Driver, "overlay"))
	s.needsDriver("network", cmp.Or(n.Driver, "overlay"))
	s.flag("attachable", n.Attachable)
	s.flag("internal", n.Internal)
	s.flag("ingress", n.Ingress)
	s.flag("ipv6", n.EnableIPv6)
	s.set("config-from", n.ConfigFrom.Network)
	for k, v := range n.Options {
		if k != vxlanIDs {
			s.Fields["options."+k] = hidden([]byte(v))
		}
	}
	for _, c := range n.IPAM.Config {
		if c.Subnet != "" {
			s.Subnets = append(s.Subnets, masked(c.Subnet))
		}
	}
	return s.Spec
}

// masked writes 10.0.3.1/24 as 10.0.3.0/24: engines since 25 take nothing else.
func masked(subnet string) string {
	prefix, err := netip.ParsePrefix(subnet)
	if err != nil {
		return subnet
	}
	return prefix.Masked().String()
}

func hidden(value []byte) state.SpecField {
	sum := sha256.Sum256(value)
	return state.SpecField{SHA256: hex.EncodeToString(sum[:])}
}
