package state

import (
	"slices"
	"strconv"
	"strings"
)

// ScaleLabel is the label on a service that requeen has scaled to 0, or a global one
// that it keeps from every node: its value is the number of replicas that the service
// is to have, or ScaleGlobal. It is set in the very update that takes the tasks away,
// and removed in the one that lets them come back, so that a run that is cut anywhere
// leaves the record in the swarm.
const ScaleLabel = "io.requeen.scale"

// ScaleGlobal is the value of ScaleLabel on a global service.
const ScaleGlobal = "global"

// ScaleConstraint is the placement constraint that keeps a global service from every
// node: no node has such an ID. It is there as long as ScaleLabel is.
const ScaleConstraint = "node.id==io.requeen.quiesced"

// homeMark begins a placement constraint that every node fulfils. It names the node to which requeen has tied a
// service until its tasks are back there, and so tells which other constraint is requeen's own. Who replaces
// the constraints, as a deployment does, takes both away; docker service update sorts them.
const homeMark = "node.id!=io.requeen.home."

// Home names the node to which requeen ties a service: by its ID, or by its hostname while it is not in the
// swarm, since it gets another ID when it joins. If other hosts have that hostname, by its node block. "" is none.
type Home string

// hostMark begins a placement constraint that every node fulfils, too. It names the hostname of a home that is told by its
// ID: the node may have joined again under another one since.
const hostMark = "node.id!=io.requeen.host."

const (
	byHostname = "hostname."
	byBlock    = "block."
)

// HomeNamed is the home on a node that is to join.
func HomeNamed(hostname string) Home { return byHostname + Home(hostname) }

// HomeOfBlock is the home on a host that is to join, and has no hostname of its own. No node fulfils its constraint:
// the run replaces it once the host has an ID.
func HomeOfBlock(name string) Home { return byBlock + Home(name) }

// Is tells whether a node is the home.
func (h Home) Is(n *SwarmNode) bool {
	return h == Home(n.ID) || strings.EqualFold(string(h), string(HomeNamed(n.Hostname)))
}

// Hostname is the hostname of a home that is not in the swarm yet, "" of any other.
func (h Home) Hostname() string { return h.after(byHostname) }

// Block returns the name of the node block that a home names, "" for any other home.
func (h Home) Block() string { return h.after(byBlock) }

func (h Home) after(prefix string) string {
	if name, found := strings.CutPrefix(string(h), prefix); found {
		return name
	}
	return ""
}

// Comes tells whether the home need not be in the swarm yet.
func (h Home) Comes() bool { return strings.HasPrefix(string(h), byHostname) || h.Block() != "" }

func (h Home) constraint() string {
	if name, named := strings.CutPrefix(string(h), byHostname); named {
		return "node.hostname==" + name
	}
	return "node.id==" + string(h)
}

// HomeIn gives the home of a service by its placement constraints.
func HomeIn(constraints []string) Home {
	for _, c := range constraints {
		if home, marked := strings.CutPrefix(c, homeMark); marked {
			return Home(home)
		}
	}
	return ""
}

// WithHome gives the constraints of a service that has a home, or none for "". Those of its owner stay.
func WithHome(constraints []string, home Home) []string {
	list := slices.Clone(constraints)
	if was := HomeIn(list); was != "" {
		list = slices.DeleteFunc(list, func(c string) bool { return strings.HasPrefix(c, homeMark) || strings.HasPrefix(c, hostMark) })
		if at := slices.Index(list, was.constraint()); at >= 0 {
			list = slices.Delete(list, at, at+1)
		}
	}
	if home != "" {
		list = append(list, homeMark+string(home), home.constraint())
	}
	return list
}

// OwnConstraints returns the placement constraints of a service without those that requeen has added.
func OwnConstraints(constraints []string) []string {
	return slices.DeleteFunc(WithHome(constraints, ""), func(c string) bool { return c == ScaleConstraint || IsSlotConstraint(c) })
}

// slotMark begins the constraints that keep a service from nodes while its slots start one by one. Swarm ignores the case
// of a key, so the capitals show that these are not the owner's.
const slotMark = "Node.Id!="

// IsSlotConstraint reports whether WithoutNodes has added a constraint.
func IsSlotConstraint(constraint string) bool { return strings.HasPrefix(constraint, slotMark) }

// WithoutNodes returns constraints that also exclude the nodes with some IDs. It adds one even for no node.
func WithoutNodes(constraints, ids []string) []string {
	list := append(slices.Clone(constraints), slotMark+"io.requeen.slots")
	for _, id := range ids {
		list = append(list, slotMark+id)
	}
	return list
}

// WithHomeAt is WithHome for a node whose hostname no other node has; "" is not known.
func WithHomeAt(constraints []string, home Home, hostname string) []string {
	list := WithHome(constraints, home)
	if home != "" && !home.Comes() && hostname != "" {
		list = append(list, hostMark+hostname)
	}
	return list
}

// HostnameIn gives the hostname that a service's home had, by its placement constraints; "" where they do not tell.
func HostnameIn(constraints []string) string {
	for _, c := range constraints {
		if hostname, marked := strings.CutPrefix(c, hostMark); marked {
			return hostname
		}
	}
	return ""
}

// NoPlacementLabel is the label on a global service at rest whose spec had no placement at all before
// ScaleConstraint. It gets none again: a manager crashes if a spec without a placement replaces one that
// the service's tasks were made with.
const NoPlacementLabel = "io.requeen.scale-no-placement"

// ScaleValue is the value of ScaleLabel for a replicated service.
func ScaleValue(replicas uint64) string { return strconv.FormatUint(replicas, 10) }

// ParseScale reads a value of ScaleLabel; ok is false where it is none.
func ParseScale(value string) (replicas uint64, global, ok bool) {
	if value == ScaleGlobal {
		return 0, true, true
	}
	n, err := strconv.ParseUint(value, 10, 64)
	return n, false, err == nil
}

// IsPerSlot reports whether each slot of a service has its own source for a mount.
func (m DataMount) IsPerSlot() bool { return strings.Contains(m.Source, ".Task.Slot") }
