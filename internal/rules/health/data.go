package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// maxListedVolumes is the maximum number of a service's volumes that a message lists.
const maxListedVolumes = 6

// markIfWithoutData sets a finding's state to WithoutData if the service does not use its current data, for example
// because that data is on another node. The volumes of a pending check count only if their data home is unknown, as
// during the run's own wait.
func (j *judge) markIfWithoutData(f *Finding, a *state.Application, debt *state.Debt) {
	misplaced := j.MisplacedByService[a.Name]
	if debt != nil && len(misplaced.MissingSourceIDs) == 0 {
		misplaced = j.findMisplacedTasks(a, lists.Filter(debt.Volumes, func(v state.NodeVolume) bool {
			return !slices.Contains(j.SourceIDsByService[a.Name], state.DataVolume+"."+state.DiscoveredSourceName(v.Volume, ""))
		}))
	}
	isGivenUp := !slices.ContainsFunc(misplaced.MissingSourceIDs, func(id string) bool {
		return !state.AnyPatternMatchesID(j.GivenUp, id)
	})
	f.Data = misplaced.MissingSourceIDs
	// a fault that an approval can end has already been cleared from the data home
	if isGivenUp && misplaced.DirectoryFault == "" {
		return
	}
	f.State, f.Lack = WithoutData, ""
	f.withoutDataText, f.Copies, f.Remedy = misplaced.Text, misplaced.CopiesDescription, misplaced.Remedy
	codes := lists.Map(f.Data, func(id string) string { return diag.DataLeftBehind + ":" + id })
	f.GiveUp = "requeen apply " + cmdline.Approve(codes...)
	switch f.DirectoryFault = misplaced.DirectoryFault; {
	case misplaced.IsDataMovedByHand: // the other remedies would discard the service's newer writes
		f.Remedy, f.GiveUp = strings.TrimSpace("If you moved the data yourself: "+f.GiveUp+"\n"+f.Remedy), ""
	case misplaced.DirectoryFault == state.DirectoryMountedLate, misplaced.DirectoryFault == state.DirectoryMountsUnknown:
		// The task's data can't be accepted, because no backup could read it.
		f.GiveUp = ""
	}
}

// mountedVolumes returns the volumes that a service's tasks mount, each with the task's node.
func (j *judge) mountedVolumes(a *state.Application) (list []state.NodeVolume) {
	for _, task := range a.Tasks {
		n := j.nodes[task.NodeID]
		for _, m := range a.Mounts {
			if n != nil && m.Type == state.MountVolume {
				volume := state.ExpandTaskTemplate(m.Source, task, n.Hostname)
				list = append(list, state.NodeVolume{Volume: volume, Node: j.nodeName(n)})
			}
		}
	}
	return list
}

// findMisplacedTasks describes the tasks of a service that have started on an empty volume while the given volume with
// their data is unused on another node. The result is zero if there are no such tasks.
func (j *judge) findMisplacedTasks(a *state.Application, volumes []state.NodeVolume) (s MisplacedService) {
	isInUse := func(v state.NodeVolume) bool {
		return slices.ContainsFunc(j.swarm.Applications, func(o state.Application) bool {
			return o.MountsVolume(v.Volume) && slices.Contains(j.mountedVolumes(&o), v)
		})
	}
	var nodes, places []string
	for _, m := range j.mountedVolumes(a) {
		if slices.Contains(volumes, m) {
			continue
		}
		isLeftBehind := func(v state.NodeVolume) bool { return isSameMount(a, v.Volume, m.Volume) && !isInUse(v) }
		for _, v := range lists.Filter(volumes, isLeftBehind) {
			nodes = lists.AppendIfAbsent(nodes, m.Node)
			places = lists.AppendIfAbsent(places, "the volume "+v.Volume+" is on "+v.Node)
			s.MissingSourceIDs = lists.AppendIfAbsent(s.MissingSourceIDs, state.DataVolume+"."+m.Volume)
		}
	}
	if len(nodes) > 0 {
		s.Text = fmt.Sprintf("runs on %s without its data: %s.", words.Some(nodes), words.Few(places, maxListedVolumes))
		s.Remedy = j.returnToVolumesRemedy(a, volumes)
	}
	return s
}

// isSameMount reports whether two volume names match the same mount of a service, whose source may be a template.
func isSameMount(a *state.Application, one, other string) bool {
	return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
		return state.MountSourceMatches(m.Source, one) && state.MountSourceMatches(m.Source, other)
	})
}

// returnToVolumesRemedy returns the remedy that moves a service's replicas back to the nodes with their volumes. The
// remedy leaves replicas that already have their data running.
func (j *judge) returnToVolumesRemedy(a *state.Application, volumes []state.NodeVolume) string {
	homes := j.volumeNodesBySlot(a, volumes, int(a.Replicas))
	if a.Mode != state.ModeReplicated || len(homes) == 0 || slices.Contains(homes, nil) {
		return activateVolumeNodesRemedy
	}
	entries := lists.Map(homes, j.st.NodeArgument)
	if len(lists.SortedUnique(entries)) == 1 {
		return ReturnToDataRemedy(j.st, a, homes[0], "where it runs now")
	}
	hasHomeForEach := len(lists.SortedUnique(entries)) == int(a.Replicas)
	if hasHomeForEach && !slices.ContainsFunc(a.Mounts, state.DataMount.IsPerSlot) {
		return j.excludeOtherNodesRemedy(a, homes, volumes)
	}
	return j.moveOneReplicaRemedy(a, homes, volumes)
}

// ReturnToDataRemedy returns the remedy that moves a service back to the node with its data, by adding a placement constraint.
// where is a phrase for the place at which the service's newer writes remain.
func ReturnToDataRemedy(st *state.State, a *state.Application, home *state.SwarmNode, where string) string {
	return "To send it back, which leaves its newer writes " + where + ", on a manager: " +
		"docker service update" + sentBackLabelFlagIfNeeded(st, a) + pinToNodeArguments(st, a, home)
}

// sentBackLabelFlagIfNeeded returns the "docker service update" flag that sets state.ReturnedToDataNodeLabel. The
// result is "" if the state record already knows every node that the service is leaving, so that a constraint alone
// resolves the conflict.
func sentBackLabelFlagIfNeeded(st *state.State, a *state.Application) string {
	var nodes []string
	var reviewedAt time.Time
	for _, h := range st.Swarm.Homes {
		if h.Service != a.Name || h.ReviewedAt.IsZero() || h.IsShare() {
			continue
		}
		if h.ReviewedAt.After(reviewedAt) {
			reviewedAt = h.ReviewedAt
		}
		for _, n := range st.Swarm.Nodes {
			hasTask := slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.NodeID == n.ID })
			isNode := func(o state.HomeHost) bool { return o.NodeID == n.ID }
			needsLabel := h.HasRole(state.CopyMoved, state.CopyDiverged, state.CopyUnexplained) &&
				slices.ContainsFunc(h.Others, isNode)
			if hasTask && (needsLabel || !slices.ContainsFunc(h.KnownWriters(), isNode)) {
				nodes = lists.AppendIfAbsent(nodes, st.NodeArgument(&n))
			}
		}
	}
	if len(nodes) == 0 {
		return ""
	}
	return " --label-add " + words.Argument(state.ReturnedToDataNodeLabel+
		"="+string(state.NewReturnedToDataNodeValue(nodes, reviewedAt)))
}

// KeepOneReplicaRemedy returns the remedy that scales a service down to the one replica on the node with its data. where is
// a phrase for the place at which the other replicas' writes remain.
func KeepOneReplicaRemedy(st *state.State, a *state.Application, home *state.SwarmNode, where string) string {
	return "To keep only the replica that has the data, which leaves the newer writes " + where + ", on a manager: " +
		"docker service update --replicas 1" + sentBackLabelFlagIfNeeded(st, a) + pinToNodeArguments(st, a, home)
}

// PinToDataNodeRemedy returns the remedy that constrains a service to the node with its data, after the swarm has moved the
// service back there by itself. where is a phrase for the place at which its newer writes remain.
func PinToDataNodeRemedy(st *state.State, a *state.Application, home *state.SwarmNode, where string) string {
	return "To tie it there, which leaves its newer writes " + where + ", on a manager: " + PinToNodeCommand(st, a, home)
}

// UseOtherCopyRemedy returns the remedy that starts a service on node n, which holds another copy of its data than the
// authoritative one. name is the node's name in the message.
func UseOtherCopyRemedy(st *state.State, a *state.Application, n *state.SwarmNode, name string) string {
	return "To start it with the copy on " + name + ", which you can then accept, on a manager: " + PinToNodeCommand(st, a, n)
}

// PinToNodeCommand returns the docker command that constrains a service to a node.
func PinToNodeCommand(st *state.State, a *state.Application, home *state.SwarmNode) string {
	return "docker service update" + pinToNodeArguments(st, a, home)
}

// pinToNodeArguments returns the "docker service update" arguments that constrain a service to a node, and remove the
// constraints that conflict with that node.
func pinToNodeArguments(st *state.State, a *state.Application, home *state.SwarmNode) string {
	return constraintUpdateArguments(a, placement.UnsatisfiedConstraints(home, state.OwnConstraints(a.Constraints)), st.Tie(home))
}

// constraintUpdateArguments returns the "docker service update" arguments that remove and add constraints of a service
// with data. If the update replaces a task, the old task has to stop first, or two servers could write to one volume.
func constraintUpdateArguments(a *state.Application, removed []string, added ...string) string {
	arguments := constraintRemovalFlags(removed)
	for _, constraint := range added {
		arguments += " --constraint-add " + words.Argument(constraint)
	}
	if a.StartsFirst {
		arguments += " --update-order stop-first"
	}
	return arguments + " " + a.Name
}

// ReturnReplicasToDataRemedy returns the remedy that starts each replica of a service on the node with its volume. The
// Node field of each volume must be a swarm node ID.
func ReturnReplicasToDataRemedy(st *state.State, a *state.Application, volumes []state.NodeVolume) string {
	names := map[string]DeclaredNode{}
	for _, n := range st.Swarm.Nodes {
		names[n.ID] = DeclaredNode{Name: n.ID}
	}
	return newJudge(st, Expected{DeclaredNodesByID: names}).returnToVolumesRemedy(a, volumes)
}

// DataNodesBySlot returns the node that holds the volume of each of a service's slots, in slot order. The list ends before
// the first node that accepts no tasks.
func DataNodesBySlot(st *state.State, a *state.Application, volumes []state.NodeVolume) (homes []state.Home) {
	own := lists.Filter(volumes, func(v state.NodeVolume) bool { return a.MountsVolume(v.Volume) })
	if len(own) == 0 {
		return nil
	}
	for _, n := range newJudge(st, Expected{}).volumeNodesBySlot(a, own, len(own)) {
		if n == nil {
			break
		}
		homes = append(homes, state.Home(n.ID))
	}
	return homes
}

// volumeNodesBySlot returns the node that holds the volume of each of a service's slots, in slot order. An element is
// nil if that node accepts no tasks.
func (j *judge) volumeNodesBySlot(a *state.Application, volumes []state.NodeVolume, slots int) (homes []*state.SwarmNode) {
	mounts := slices.Concat(lists.Filter(a.Mounts, state.DataMount.IsPerSlot), a.Mounts)
	left := slices.Clone(volumes)
	for slot := 1; slot <= slots; slot++ {
		at := -1
		for i := 0; i < len(mounts) && at < 0; i++ {
			at = slices.IndexFunc(left, func(v state.NodeVolume) bool {
				return v.Volume == state.ExpandTaskTemplate(mounts[i].Source, state.PlannedTask{Slot: slot}, "")
			})
		}
		if at < 0 {
			break
		}
		home := lists.FindPointer(j.swarm.Nodes, func(n *state.SwarmNode) bool {
			return n.TakesTasks() && j.nodeName(n) == left[at].Node
		})
		homes = append(homes, home)
		left = slices.Delete(left, at, at+1)
	}
	return homes
}
