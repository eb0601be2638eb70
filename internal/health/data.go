package health

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// mostPlaces is how many volumes of a service a message names.
const mostPlaces = 6

// judgeData makes a finding that of a service without its data, if a run or the backups have those on another node.
func (j *judge) judgeData(f *Finding, a *state.Application, debt *state.Debt) {
	stray := j.Strays[a.Name]
	codes := lists.Map(stray.Sources, func(id string) string { return diag.DataShrunk + ":" + id })
	if debt != nil && len(debt.Volumes) > 0 {
		if own := j.awayFrom(a, debt.Volumes); len(own.Data) > 0 {
			stray, codes = own, append(codes, diag.ServicesDown+":"+debt.ID())
		}
	}
	if f.Data = stray.Data; !slices.ContainsFunc(f.Data, func(id string) bool { return !state.NamedBy(j.GivenUp, id) }) {
		return
	}
	f.State, f.strayText, f.Remedy, f.Lack = WithoutData, stray.Text, stray.Remedy, ""
	f.GiveUp = "requeen apply -backup -approve=" + words.Argument(strings.Join(codes, ","))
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

// wayToVolumes returns how each replica of a service starts on the node with its volume. The swarm has no constraint
// for a single task, so the replicas start one by one while only their own node takes tasks.
func (j *judge) wayToVolumes(a *state.Application, volumes []state.NodeVolume) string {
	homes := j.homesOfSlots(a, volumes)
	if a.Mode != state.ModeReplicated || len(homes) == 0 || slices.Contains(homes, nil) {
		return "Let the nodes with its volumes take tasks, and then: requeen status"
	}
	entries := lists.Map(homes, j.st.NodeArgument)
	if len(lists.Set(entries)) == 1 {
		return WayBack(j.st, a, homes[0], "where it runs now")
	}
	able := lists.Filter(j.fitting(a), (*state.SwarmNode).TakesTasks)
	each := "for node in " + strings.Join(lists.Set(lists.Map(able, j.st.NodeArgument)), " ") + "; do docker node update --availability %s $node; done"
	return fmt.Sprintf("To start each task on the node with its volume, on a manager:\n$ docker service scale %s=0; n=0; for home in %s; do %s; docker node update --availability active $home; "+
		"docker service scale -d %[1]s=$((n+=1)); sleep 3; done; %[4]s; docker service scale -d %[1]s=%[5]d", a.Name, strings.Join(entries, " "), fmt.Sprintf(each, "pause"), fmt.Sprintf(each, "active"), a.Replicas)
}

// WayBack returns the remedy that ties a service to the node with its data. where says where its newer writes stay.
func WayBack(st *state.State, a *state.Application, home *state.SwarmNode, where string) string {
	removals := constraintRemovals(state.Unfulfilled(home, state.OwnConstraints(a.Constraints)))
	return fmt.Sprintf("To send it back, which leaves its newer writes %s, on a manager: docker service update%s --constraint-add %s %s", where, removals, st.Tie(home), a.Name)
}

// homesOfSlots returns the nodes with a service's volumes, in the order of its slots. One that takes no tasks is nil.
func (j *judge) homesOfSlots(a *state.Application, volumes []state.NodeVolume) (homes []*state.SwarmNode) {
	bySlot := func(m state.DataMount) bool { return strings.Contains(m.Source, ".Task.Slot") }
	mounts := slices.Concat(lists.Filter(a.Mounts, bySlot), a.Mounts)
	left := slices.Clone(volumes)
	for slot := 1; slot <= int(a.Replicas); slot++ {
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
