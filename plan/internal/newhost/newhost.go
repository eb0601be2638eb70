// Package newhost compares a replacement host with the node that it replaces, in a recovery, a move, or the replacement
// of a single lost node.
package newhost

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// HostReplacement pairs a replacement host with the backed-up node whose applications it takes over.
type HostReplacement struct {
	Cluster schema.Cluster
	OldNode state.BackupNode
	NewHost *state.Host
	NewRole string // NewRole is the role that the new host is to have.
	// AllRestoredServices and AllRestoredContainers list everything that is restored, on any node.
	AllRestoredServices   []state.Application
	AllRestoredContainers []state.BackupContainer
	// NeedsFileOwnershipCheck is set if files are restored to the host, and their ownership has not been compared yet.
	NeedsFileOwnershipCheck bool
}

// Difference describes a way in which a replacement host differs from the old node, and how to fix that.
type Difference struct {
	Reason, Remedy string
	IsApprovable   bool // IsApprovable is set if the difference may be intended, so that the user can approve it.
}

// Differences returns the differences between the host and the old node that affect the restored applications. It
// returns nil for a drill's sandbox.
func (s HostReplacement) Differences() (list []Difference) {
	if s.NewHost.IsSandbox {
		return nil
	}
	found := []*Difference{s.checkMountsInOldDataRoot(), s.checkPortConflicts(), s.checkSystemPaths()}
	if s.NeedsFileOwnershipCheck {
		found = append(found, CheckUserNamespaceRemap(s.OldNode, s.NewHost))
	}
	if s.NewHost.Fresh() { // A member of the swarm keeps its addresses.
		found = append(found, CheckHostHasClusterAddresses(s.Cluster, s.NewHost, s.NewRole),
			s.checkAddressBecomesPublic(), s.checkListenAddressWidens(),
			s.checkDataPathAddressDropped(), s.checkBridgeAddressSettings())
	}
	for _, d := range found {
		if d != nil {
			list = append(list, *d)
		}
	}
	return list
}

// CheckUserNamespaceRemap returns a Difference if the host has other userns-remap settings than the old node, so that restored
// files would belong to other users inside containers. It returns nil if the settings match or are not known.
func CheckUserNamespaceRemap(old state.BackupNode, h *state.Host) *Difference {
	was, now := old.Setup, h.Setup()
	if was.DataRoot == "" || now.DataRoot == "" || h.IsSandbox {
		return nil
	}
	_, user, group := state.SplitUsernsDataRoot(was.DataRoot)
	_, userNow, groupNow := state.SplitUsernsDataRoot(now.DataRoot)
	areRangesKnown := was.IDRanges.UserIDs != "" && now.IDRanges.UserIDs != ""
	if user == userNow && group == groupNow && (!areRangesKnown || was.IDRanges == now.IDRanges) {
		return nil
	}
	const outcome = "Containers would not be able to access their files."
	if user == "" {
		return &Difference{
			Reason: fmt.Sprintf("Docker on %s uses userns-remap, but the host that wrote the data did not. %s",
				h.Name, outcome),
			Remedy: daemonJSONInstructions(h, `remove "userns-remap" from`),
		}
	}
	commands := []string{"sed -i /^dockremap:/d /etc/subuid /etc/subgid"}
	for _, file := range [][2]string{{"/etc/subuid", cmp.Or(was.IDRanges.UserIDs, user+":65536")},
		{"/etc/subgid", cmp.Or(was.IDRanges.GroupIDs, group+":65536")}} {
		for ids := range strings.FieldsSeq(file[1]) {
			commands = append(commands, "echo "+words.Argument("dockremap:"+ids)+" >>"+file[0])
		}
	}
	has := "does not use it"
	if userNow != "" {
		has = "maps to different IDs"
	}
	return &Difference{
		Reason: fmt.Sprintf("The data was written with userns-remap, but Docker on %s %s. %s", h.Name, has, outcome),
		Remedy: daemonJSONInstructions(h, `write "userns-remap": "default" into`, commands...),
	}
}

// daemonJSONInstructions returns instructions to change a host's daemon.json, run commands and restart Docker. change
// is the phrase before the file's name. The changes move the data root, so for a swarm member the text warns that
// Docker will start empty.
func daemonJSONInstructions(h *state.Host, change string, commands ...string) string {
	text := fmt.Sprintf("On %s, %s /etc/docker/daemon.json. Then run on that host, as root: %s", h.Name, change,
		strings.Join(append(commands, "systemctl restart "+h.Service.Typed()), "; "))
	if !h.Fresh() {
		return "Docker starts without its swarm and its volumes after this change, so prefer another host. " + text
	}
	return text
}

// ranOnOldNode reports whether a service had a task on the old node.
func (s HostReplacement) ranOnOldNode(a state.Application) bool {
	return slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.LastNodeID() == s.OldNode.NodeID })
}

// containersOfOldNode returns the restored containers that were on the old node.
func (s HostReplacement) containersOfOldNode() []state.BackupContainer {
	return lists.Filter(s.AllRestoredContainers, func(c state.BackupContainer) bool { return c.Node == s.OldNode.Name })
}

// checkMountsInOldDataRoot returns a Difference if the host has another Docker data root than the old node, and services or
// containers mount paths in the old one. It returns nil otherwise.
func (s HostReplacement) checkMountsInOldDataRoot() *Difference {
	was, _, _ := state.SplitUsernsDataRoot(s.OldNode.Setup.DataRoot)
	now, _, _ := state.SplitUsernsDataRoot(s.NewHost.Engine.DataRoot)
	if was == "" || now == "" || was == now {
		return nil
	}
	var users []string
	isOnlyRead := true // Read-only mounts, as a monitoring agent has them, must not block a recovery.
	isInRoot := func(m state.DataMount) bool {
		isIn := state.IsPathWithin(m.Directory(), was)
		isOnlyRead = isOnlyRead && (!isIn || m.ReadOnly)
		return isIn
	}
	for _, a := range s.AllRestoredServices {
		if s.ranOnOldNode(a) && lists.Count(a.Mounts, isInRoot) > 0 {
			users = append(users, a.Name)
		}
	}
	for _, c := range s.containersOfOldNode() {
		if lists.Count(c.Mounts, isInRoot) > 0 {
			users = append(users, c.Name)
		}
	}
	if len(users) == 0 {
		return nil
	}
	return &Difference{
		Reason: fmt.Sprintf("%s %s a path in %s, which was Docker's data root. On %s the data root is %s.",
			words.Some(users), words.Plural(len(users), "mounts", "mount"), was, s.NewHost.Name, now),
		Remedy: "If Docker has a disk of its own, mount it at " + was + ". " + daemonJSONInstructions(s.NewHost,
			fmt.Sprintf(`write "data-root": %q into`, was)),
		IsApprovable: isOnlyRead,
	}
}

// checkSystemPaths returns a Difference if services or containers of the old node mount a path of the operating system
// that the host lacks, and nil otherwise. It is approvable, so that one such service can't block a recovery.
func (s HostReplacement) checkSystemPaths() *Difference {
	var reasons, missing []string
	check := func(user string, mounts []state.DataMount) {
		if paths := LackingSystemPaths(s.NewHost, mounts); len(paths) > 0 {
			reasons = append(reasons, fmt.Sprintf("%s mounts %s.", user, words.List(paths)))
			missing = lists.AppendIfAbsent(missing, paths...)
		}
	}
	for _, a := range s.AllRestoredServices {
		if s.ranOnOldNode(a) {
			check(a.Name, a.Mounts)
		}
	}
	for _, c := range s.containersOfOldNode() {
		if c.Running {
			check(c.Name, c.Mounts)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	remedy := fmt.Sprintf("To go on without them, approve this code. Otherwise create %s on %s.",
		words.List(missing), s.NewHost.Name)
	if slices.Contains(missing, "/etc/timezone") {
		remedy += " For the time zone, run there as root: timedatectl show -p Timezone --value >/etc/timezone"
	}
	return &Difference{
		Reason: fmt.Sprintf("%s lacks files of the operating system, which no backup holds, so what mounts them "+
			"may not start. %s", s.NewHost.Name, strings.Join(reasons, " ")),
		Remedy:       remedy,
		IsApprovable: true,
	}
}

// LackingSystemPaths returns the bind-mounted paths of the operating system that a host is known to lack.
func LackingSystemPaths(h *state.Host, mounts []state.DataMount) []string {
	return lists.Filter(h.LacksSystemPaths, func(lacking string) bool {
		return !h.IsSandbox && slices.ContainsFunc(mounts, func(m state.DataMount) bool {
			return m.Type == state.MountBind && state.IsPathWithin(m.Source, lacking)
		})
	})
}

// checkPortConflicts returns a Difference if another process on the host listens on a port that the applications
// publish, and nil otherwise. It skips the check if the host is the old machine, where the listener may be the
// application itself.
func (s HostReplacement) checkPortConflicts() *Difference {
	h := s.NewHost
	if s.OldNode.Setup.Machine != "" && s.OldNode.Setup.Machine == state.MachineMark(h.MachineID) {
		return nil
	}
	var reasons, filters []string
	check := func(user string, ports, taken []string) {
		for _, wanted := range ports {
			address, port := state.SplitPort(wanted)
			if slices.ContainsFunc(taken, func(other string) bool {
				otherAddress, otherPort := state.SplitPort(other)
				return port == otherPort && (address == otherAddress || address == "" || otherAddress == "")
			}) {
				number, _, _ := strings.Cut(port, "/")
				reasons = lists.AppendIfAbsent(reasons,
					fmt.Sprintf("%s publishes port %s, which is already in use on %s.", user, port, h.Name))
				filters = lists.AppendIfAbsent(filters, "sport = :"+number)
			}
		}
	}
	outward := lists.Filter(h.TakenPorts, func(port string) bool {
		return !strings.HasPrefix(port, "127.") && !strings.HasPrefix(port, "[::1]")
	})
	for _, a := range s.AllRestoredServices {
		if h.Fresh() { // The swarm routes an ingress port past a listener on loopback.
			check(a.Name, a.Ports, outward)
		}
		runsHere := slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return h.IsNode(t.NodeID) })
		if s.ranOnOldNode(a) && !runsHere {
			check(a.Name, a.HostPorts, h.TakenPorts)
		}
	}
	for _, c := range s.containersOfOldNode() {
		if namesake := h.Storage.Container(c.Name); namesake == nil || !namesake.Running {
			check(c.Name, c.Ports, h.TakenPorts)
		}
	}
	if len(reasons) == 0 {
		return nil
	}
	return &Difference{
		Reason: strings.Join(reasons, " "),
		Remedy: fmt.Sprintf("Stop the program that listens on the port, or give it another port. To find that "+
			"program, run on %s, as root: docker ps; ss -lntup '%s'", h.Name, strings.Join(filters, " or ")),
	}
}
