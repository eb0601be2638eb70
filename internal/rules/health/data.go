package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// mostPlaces is how many volumes of a service a message names.
const mostPlaces = 6

// judgeData makes a finding that of a service without its data, if their home is another node. The volumes of a
// pending check count only where no home is known, as during the run's own wait.
func (j *judge) judgeData(f *Finding, a *state.Application, debt *state.Debt) {
	stray := j.Strays[a.Name]
	if debt != nil && len(stray.Data) == 0 {
		stray = j.awayFrom(a, lists.Filter(debt.Volumes, func(v state.NodeVolume) bool {
			return !slices.Contains(j.Data[a.Name], state.DataVolume+"."+state.SourceName(v.Volume, ""))
		}))
	}
	isGivenUp := !slices.ContainsFunc(stray.Data, func(id string) bool { return !state.NamedBy(j.GivenUp, id) })
	if f.Data = stray.Data; isGivenUp && stray.Fault == "" { // the home has already ended the faults that an approval can end
		return
	}
	f.State, f.strayText, f.Copies, f.Remedy, f.Lack = WithoutData, stray.Text, stray.Copies, stray.Remedy, ""
	codes := lists.Map(f.Data, func(id string) string { return diag.DataLeftBehind + ":" + id })
	f.GiveUp = "requeen apply -approve=" + words.Argument(strings.Join(codes, ","))
	switch f.DirectoryFault = stray.Fault; {
	case stray.IsMovedByHand: // the other ways would drop its newer writes
		f.Remedy, f.GiveUp = strings.TrimSpace("If you moved the data yourself: "+f.GiveUp+"\n"+f.Remedy), ""
	case stray.Fault == state.DirectoryMountedLate, stray.Fault == state.DirectoryMountsUnknown: // no backup can read what the task has
		f.GiveUp = ""
	}
}

// mounted returns the volumes that the tasks of a service mount, with their nodes.
func (j *judge) mounted(a *state.Application) (list []state.NodeVolume) {
	for _, task := range a.Tasks {
		n := j.nodes[task.NodeID]
		for _, m := range a.Mounts {
			if n != nil && m.Type == state.MountVolume {
				list = append(list, state.NodeVolume{Volume: state.FillTask(m.Source, task, n.Hostname), Node: j.nameOf(n)})
			}
		}
	}
	return list
}

// awayFrom finds the tasks that have started on an empty volume, while theirs lies unused on another node.
func (j *judge) awayFrom(a *state.Application, volumes []state.NodeVolume) (s Stray) {
	isInUse := func(v state.NodeVolume) bool {
		return slices.ContainsFunc(j.swarm.Applications, func(o state.Application) bool { return o.MountsVolume(v.Volume) && slices.Contains(j.mounted(&o), v) })
	}
	var nodes, places []string
	for _, m := range j.mounted(a) {
		if slices.Contains(volumes, m) {
			continue
		}
		for _, v := range lists.Filter(volumes, func(v state.NodeVolume) bool { return isSameMount(a, v.Volume, m.Volume) && !isInUse(v) }) {
			nodes, places = lists.AppendNew(nodes, m.Node), lists.AppendNew(places, "the volume "+v.Volume+" is on "+v.Node)
			s.Data = lists.AppendNew(s.Data, state.DataVolume+"."+m.Volume)
		}
	}
	if len(nodes) > 0 {
		s.Text, s.Remedy = fmt.Sprintf("runs on %s without its data: %s.", words.Some(nodes), words.Few(places, mostPlaces)), j.wayToVolumes(a, volumes)
	}
	return s
}

// isSameMount reports whether one mount of a service stands for both volumes.
func isSameMount(a *state.Application, one, other string) bool {
	return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
		return state.SourceMatches(m.Source, one) && state.SourceMatches(m.Source, other)
	})
}

// wayToVolumes returns how the replicas of a service get back to the nodes with their volumes. Replicas that have their
// data keep running.
func (j *judge) wayToVolumes(a *state.Application, volumes []state.NodeVolume) string {
	homes := j.homesOfSlots(a, volumes, int(a.Replicas))
	if a.Mode != state.ModeReplicated || len(homes) == 0 || slices.Contains(homes, nil) {
		return letHomesTakeTasks
	}
	entries := lists.Map(homes, j.st.NodeArgument)
	if len(lists.Set(entries)) == 1 {
		return WayBack(j.st, a, homes[0], "where it runs now")
	}
	hasHomeForEach := len(lists.Set(entries)) == int(a.Replicas)
	if hasHomeForEach && !slices.ContainsFunc(a.Mounts, state.DataMount.IsPerSlot) {
		return j.wayToAnyHome(a, homes, volumes)
	}
	return j.wayToOwnHome(a, homes, volumes)
}

// WayBack returns the remedy that ties a service to the node with its data. where says where its newer writes stay.
func WayBack(st *state.State, a *state.Application, home *state.SwarmNode, where string) string {
	return "To send it back, which leaves its newer writes " + where + ", on a manager: " +
		"docker service update" + sentBackFlag(st, a) + tying(st, a, home)
}

// sentBackFlag returns the flag that sets state.SentBackLabel, or "" if the record has every node that the service leaves,
// and a constraint is enough to end its conflict.
func sentBackFlag(st *state.State, a *state.Application) string {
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
			needsLabel := (h.IsMovedByHand || h.HasUnseenWrites) && slices.ContainsFunc(h.Others, isNode)
			if hasTask && (needsLabel || !slices.ContainsFunc(h.KnownWriters(), isNode)) {
				nodes = lists.AppendNew(nodes, st.NodeArgument(&n))
			}
		}
	}
	if len(nodes) == 0 {
		return ""
	}
	return " --label-add " + words.Argument(state.SentBackLabel+"="+string(state.NewSentBack(nodes, reviewedAt)))
}

// WayToOneReplica is WayBack for a service that has one replica at its home, and others without the data.
func WayToOneReplica(st *state.State, a *state.Application, home *state.SwarmNode, where string) string {
	return "To keep the replica that has the data, which leaves the newer writes " + where + ", on a manager: " +
		"docker service update --replicas 1" + sentBackFlag(st, a) + tying(st, a, home)
}

// WayToStay returns the remedy that ties a service to the home to which the swarm has brought it back.
func WayToStay(st *state.State, a *state.Application, home *state.SwarmNode, where string) string {
	return "To tie it there, which leaves its newer writes " + where + ", on a manager: " + TieCommand(st, a, home)
}

// WayToOtherCopy returns the remedy that sends a service to a node on which it has worked away from its home.
func WayToOtherCopy(st *state.State, a *state.Application, n *state.SwarmNode, name string) string {
	return "To start it on the copy of " + name + ", which you can then accept, on a manager: " + TieCommand(st, a, n)
}

// TieCommand returns the command that ties a service to a node.
func TieCommand(st *state.State, a *state.Application, home *state.SwarmNode) string {
	return "docker service update" + tying(st, a, home)
}

// tying returns the arguments of docker service update that tie a service to a node.
func tying(st *state.State, a *state.Application, home *state.SwarmNode) string {
	return constraining(a, placement.Unfulfilled(home, state.OwnConstraints(a.Constraints)), st.Tie(home))
}

// constraining returns the arguments of docker service update that change the constraints of a service with data.
// If the update replaces a task, the old one has to stop first, or two servers could write to one volume.
func constraining(a *state.Application, removed []string, added ...string) string {
	arguments := constraintRemovals(removed)
	for _, constraint := range added {
		arguments += " --constraint-add " + words.Argument(constraint)
	}
	if a.StartsFirst {
		arguments += " --update-order stop-first"
	}
	return arguments + " " + a.Name
}

// WayToHomes returns how each replica of a service starts on the node with its volume. The volumes name their nodes by ID.
func WayToHomes(st *state.State, a *state.Application, volumes []state.NodeVolume) string {
	names := map[string]Node{}
	for _, n := range st.Swarm.Nodes {
		names[n.ID] = Node{Name: n.ID}
	}
	return newJudge(st, Expected{Nodes: names}).wayToVolumes(a, volumes)
}

// SlotHomes returns the nodes with a service's volumes, in the order of its slots, up to the first that takes no tasks.
func SlotHomes(st *state.State, a *state.Application, volumes []state.NodeVolume) (homes []state.Home) {
	own := lists.Filter(volumes, func(v state.NodeVolume) bool { return a.MountsVolume(v.Volume) })
	if len(own) == 0 {
		return nil
	}
	for _, n := range newJudge(st, Expected{}).homesOfSlots(a, own, len(own)) {
		if n == nil {
			break
		}
		homes = append(homes, state.Home(n.ID))
	}
	return homes
}

// homesOfSlots returns the nodes with a service's volumes, in the order of its slots. One that takes no tasks is nil.
func (j *judge) homesOfSlots(a *state.Application, volumes []state.NodeVolume, slots int) (homes []*state.SwarmNode) {
	mounts := slices.Concat(lists.Filter(a.Mounts, state.DataMount.IsPerSlot), a.Mounts)
	left := slices.Clone(volumes)
	for slot := 1; slot <= slots; slot++ {
		at := -1
		for i := 0; i < len(mounts) && at < 0; i++ {
			at = slices.IndexFunc(left, func(v state.NodeVolume) bool {
				return v.Volume == state.FillTask(mounts[i].Source, state.PlannedTask{Slot: slot}, "")
			})
		}
		if at < 0 {
			break
		}
		home := lists.Pointer(j.swarm.Nodes, func(n *state.SwarmNode) bool { return n.TakesTasks() && j.nameOf(n) == left[at].Node })
		homes, left = append(homes, home), slices.Delete(left, at, at+1)
	}
	return homes
}
