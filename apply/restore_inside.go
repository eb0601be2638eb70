package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/parallel"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

// The end of a restore asks whether each task and container has the restored data behind its mounts.

// faultsInside names the containers that do not see a place which the run has restored, or can't use its files.
func (t *task) faultsInside(ctx context.Context) (texts []string) {
	inspector, canInspect := t.Applications.(ports.MountInspector)
	if !canInspect {
		return nil
	}
	restored := lists.Filter(t.plan.Steps, func(s plan.Step) bool {
		return t.hasRestored(s) && s.DataRestore.Dump == nil
	})
	nodes := lists.Filter(t.engineNodes(), func(node string) bool {
		return slices.ContainsFunc(restored, func(s plan.Step) bool { return s.Node == node })
	})
	found := parallel.Map(nodes, parallel.All, func(node string) []string {
		stepsOf := func(m state.LiveMount) []plan.Step {
			return lists.Filter(restored, func(s plan.Step) bool {
				return s.Node == node && m.PlaceIn(s.DataRestore.Volume, s.DataRestore.Path) != ""
			})
		}
		mounts, err := inspector.LiveMounts(ctx, node, t.host(node).MachineID, func(m state.LiveMount) bool { return len(stepsOf(m)) > 0 })
		if err != nil {
			return []string{fmt.Sprintf("It is not known whether the containers on %s see the restored data: %s", node, oneText(err))}
		}
		return lists.Map(mounts, func(m state.LiveMount) string { return mountFault(m, node, t.placesAtBackup(m, stepsOf(m))) })
	})
	return lists.Filter(lists.AppendNew(nil, slices.Concat(found...)...), func(text string) bool { return text != "" })
}

// hasRestored reports whether a step has put data in their place.
func (r *runner) hasRestored(s plan.Step) bool {
	outcome, isDone := r.journal.Outcomes[s.ID]
	isPassedOver := outcome.Kept || outcome.LeftOut
	return s.Kind == plan.RestoreVolume && isDone && !isPassedOver
}

// placeAtBackup is a mounted path as containers saw it at a backup.
type placeAtBackup struct {
	state.MountedPlace
	backup, source string
	restoredAt     time.Time
}

// placesAtBackup returns the backups' notes of a mount that some steps have restored. Older backups have none.
func (t *task) placesAtBackup(m state.LiveMount, steps []plan.Step) (places []placeAtBackup) {
	for _, s := range steps {
		r := s.DataRestore
		for _, p := range t.heldSource(r.Backup, sourceOf(s)).Places {
			if p.Path == m.PlaceIn(r.Volume, r.Path) {
				places = append(places, placeAtBackup{p, r.Backup, sourceOf(s), t.journal.Outcomes[s.ID].At})
			}
		}
	}
	return places
}

// mountFault says what is wrong with a mount, and how to fix that. It is "" for nothing.
func mountFault(m state.LiveMount, node string, before []placeAtBackup) string {
	subject, restart := "Container "+m.Container, "On "+node+":\n$ docker restart "+m.Container
	if m.Service != "" {
		subject, restart = "Service "+m.Service, "On a manager:\n$ docker service update --force "+m.Service
	}
	if m.Seen == nil {
		return ""
	}
	hasItsOwner := slices.ContainsFunc(before, func(p placeAtBackup) bool { return p.Owner == m.Seen.Owner })
	switch {
	case m.IsOutdated:
		return fmt.Sprintf("%s on %s has other files at %s than the restored %s. A restart brings the restored ones. %s", subject, node, m.Target, m.Path, restart)
	case m.Seen.Owner == state.ForeignOwner && m.IsPlainVolume && !hasItsOwner: // the host's root often owns another directory
		return fmt.Sprintf("%s on %s can't use the volume %s, whose owner is no user of its container. Set userns-remap in /etc/docker/daemon.json as it was on the old host, and restore again.",
			subject, node, m.Volume)
	case len(before) == 0 || m.ChangedAt.After(m.StartedAt) || m.ChangedAt.After(before[0].restoredAt): // an application may empty a directory, or take it over
		return ""
	case before[0].HasFiles && !m.Seen.HasFiles:
		return fmt.Sprintf("%s on %s has no files at %s, and had some at the backup. To restore them again:\n$ requeen apply -restore=%s -only=%s",
			subject, node, m.Target, before[0].backup, words.Argument(before[0].source))
	case !hasItsOwner && before[0].Owner != state.ForeignOwner:
		return fmt.Sprintf("%s on %s sees another owner of %s than user %d, who had it at the backup. On %[2]s:\n$ chown -hR --from=%[5]d %[6]d %[7]s",
			subject, node, m.Target, before[0].Owner, m.HostOwner, before[0].Owner+m.UserOffset, words.Argument(m.Path))
	}
	return ""
}

// placedVolume is a volume that a task mounts on its node.
type placedVolume struct {
	service, hostname string
	plan.VolumeAt
}

// withoutData names the tasks that have started on an empty volume, while theirs lies unused on another node.
func (t *task) withoutData() (texts []string) {
	var all []placedVolume
	inUse := map[plan.VolumeAt]bool{}
	for _, a := range t.seen.Swarm.Applications {
		for _, task := range a.Tasks {
			n := t.listed(task.NodeID)
			for _, m := range a.Mounts {
				if n != nil && m.Type == state.MountVolume {
					at := plan.VolumeAt{Volume: state.FillTask(m.Source, task, n.Hostname), Node: t.nameOf(n.ID)}
					all, inUse[at] = append(all, placedVolume{a.Name, cmp.Or(at.Node, n.Hostname), at}), true
				}
			}
		}
	}
	for _, mounted := range words.Alike(all, func(m placedVolume) string { return m.service }) {
		a := state.FindApplication(t.seen.Swarm.Applications, mounted[0].service)
		var nodes, places []string
		for _, m := range mounted {
			unused := lists.Filter(t.step.Await.Volumes, func(v plan.VolumeAt) bool { return !inUse[v] && sameMount(a, v.Volume, m.Volume) })
			if len(unused) > 0 && !slices.Contains(t.step.Await.Volumes, m.VolumeAt) {
				nodes = lists.AppendNew(nodes, m.hostname)
				places = lists.AppendNew(places, lists.Map(unused, func(v plan.VolumeAt) string { return "the volume " + v.Volume + " is on " + v.Node })...)
			}
		}
		if len(nodes) > 0 {
			texts = append(texts, fmt.Sprintf("Service %s runs on %s without its data: %s.%s", a.Name, words.Some(nodes), words.Few(places, mostPlaces), t.wayToVolumes(a)))
		}
	}
	return texts
}

// mostPlaces is how many volumes of a service a message names.
const mostPlaces = 6

// wayToVolumes returns the command that starts each replica of a service on the node with its volume, "" for none. The
// swarm has no constraint for a single task, so the replicas start one by one while only their own node takes tasks.
func (t *task) wayToVolumes(a *state.Application) string {
	homes := t.homesOfSlots(a)
	if a.Mode != state.ModeReplicated || len(homes) == 0 || slices.Contains(homes, "") {
		return ""
	}
	if len(lists.Set(homes)) == 1 {
		return fmt.Sprintf(" To bring it to them, on a manager:\n$ docker service update --constraint-add node.hostname==%s %s", homes[0], a.Name)
	}
	able := lists.Filter(t.seen.Swarm.Nodes, func(n state.SwarmNode) bool { return n.TakesTasks() && len(state.Unfulfilled(&n, a.Constraints)) == 0 })
	each := "for node in " + strings.Join(lists.Set(lists.Map(able, func(n state.SwarmNode) string { return n.Hostname })), " ") + "; do docker node update --availability %s $node; done"
	return fmt.Sprintf(" To start each task on the node with its volume, on a manager:\n$ docker service scale %s=0; n=0; for home in %s; do %s; docker node update --availability active $home; "+
		"docker service scale -d %[1]s=$((n+=1)); sleep 3; done; %[4]s; docker service scale -d %[1]s=%[5]d", a.Name, strings.Join(homes, " "), fmt.Sprintf(each, "pause"), fmt.Sprintf(each, "active"), a.Replicas)
}

// homesOfSlots returns the hostnames of the nodes with a service's volumes, in the order of its slots. One that takes no tasks is "".
func (t *task) homesOfSlots(a *state.Application) (homes []string) {
	bySlot := func(m state.DataMount) bool { return strings.Contains(m.Source, ".Task.Slot") }
	mounts := slices.Concat(lists.Filter(a.Mounts, bySlot), a.Mounts)
	left := slices.Clone(t.step.Await.Volumes)
	for slot := 1; slot <= int(a.Replicas); slot++ {
		at := -1
		for i := 0; i < len(mounts) && at < 0; i++ {
			at = slices.IndexFunc(left, func(v plan.VolumeAt) bool {
				return v.Volume == state.FillTask(mounts[i].Source, state.PlannedTask{Slot: slot}, "")
			})
		}
		if at < 0 {
			break
		}
		hostname := ""
		if h := t.seen.Host(left[at].Node); h != nil && t.listed(h.NodeID()) != nil && t.listed(h.NodeID()).TakesTasks() {
			hostname = t.listed(h.NodeID()).Hostname
		}
		homes, left = append(homes, hostname), slices.Delete(left, at, at+1)
	}
	return homes
}

// sameMount reports whether one mount of a service stands for both volumes.
func sameMount(a *state.Application, one, other string) bool {
	return slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool {
		return state.SourceMatches(m.Source, one) && state.SourceMatches(m.Source, other)
	})
}
