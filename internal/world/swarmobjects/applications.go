package swarmobjects

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// Applications returns the services with what they need to run, sorted by name.
func Applications(services []swarm.Service, tasks []swarm.Task) []state.Application {
	byService := map[string][]swarm.Task{}
	for i := range tasks {
		byService[tasks[i].ServiceID] = append(byService[tasks[i].ServiceID], tasks[i])
	}
	var list []state.Application
	for i := range services {
		a := application(&services[i])
		var failed *swarm.Task
		if a.Tasks, failed = plannedTasks(byService[services[i].ID]); failed != nil {
			a.FailedTask, a.Failure = failed.ID, mountPassword.ReplaceAllString(strings.Join(strings.Fields(failed.Status.Err), " "), "$1=(sensitive)")
		}
		a.CrashedAt, a.UpdatedAt = crashTime(byService[services[i].ID]), services[i].UpdatedAt
		isScaled := a.Replicas > 0 || a.Mode == state.ModeGlobal
		a.Finished = isScaled && len(a.Tasks) == 0 && mayFinish(&services[i]) && WorkDone(byService[services[i].ID]) > 0
		if a.Finished {
			a.LastTaskAt = slices.MaxFunc(byService[services[i].ID], func(x, y swarm.Task) int { return x.CreatedAt.Compare(y.CreatedAt) }).CreatedAt
		}
		a.Demands = demandsOf(&services[i].Spec.TaskTemplate, byService[services[i].ID])
		a.Reserves = !a.Demands.Reserved.IsZero()
		addHistory(&a, &services[i], byService[services[i].ID])
		isDown := func(t state.PlannedTask) bool { return !t.Running && !t.IsBetweenRuns }
		if len(a.Tasks) > 0 && !slices.ContainsFunc(a.Tasks, isDown) {
			a.FailedTask, a.Failure = "", ""
			// The swarm pauses an update when a new task ends soon, even with status 0.
			isOutdated := func(t state.PlannedTask) bool { return t.Outdated }
			if a.IsUpdatePaused() && a.IsBetweenRuns() && !slices.ContainsFunc(a.Tasks, isOutdated) {
				a.Update = ""
			}
		}
		a.Ended = !a.Finished && hasEnded(&a, byService[services[i].ID])
		addFormerImages(&a, byService[services[i].ID])
		list = append(list, a)
	}
	slices.SortFunc(list, func(a, b state.Application) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// hasEnded reports whether a job has completed, or a service that is never restarted has failed.
func hasEnded(a *state.Application, tasks []swarm.Task) bool {
	var last []swarm.TaskState
	for _, history := range slotHistories(tasks) {
		last = lists.AppendNew(last, history[0].Status.State)
	}
	if a.IsJob() {
		return slices.Equal(last, []swarm.TaskState{swarm.TaskStateComplete})
	}
	isNeverRestarted := a.RestartCondition == string(swarm.RestartPolicyConditionNone)
	return isNeverRestarted && len(a.Tasks) == 0 && slices.Contains(last, swarm.TaskStateFailed)
}

// addFormerImages notes the images of the tasks that an update has not replaced.
func addFormerImages(a *state.Application, tasks []swarm.Task) {
	for _, t := range tasks {
		if c := t.Spec.ContainerSpec; c != nil && c.Image != a.Image {
			if planned := lists.Pointer(a.Tasks, func(p *state.PlannedTask) bool { return p.ID == t.ID }); planned != nil {
				planned.Image = c.Image
			}
		}
	}
}

// crashTime returns when the newest task that has ended did so, if it has failed.
func crashTime(tasks []swarm.Task) time.Time {
	var last swarm.Task
	for _, t := range tasks {
		isOver := slices.Contains([]swarm.TaskState{swarm.TaskStateFailed, swarm.TaskStateComplete, swarm.TaskStateShutdown}, t.Status.State)
		if isOver && t.CreatedAt.After(last.CreatedAt) {
			last = t
		}
	}
	if last.Status.State != swarm.TaskStateFailed {
		return time.Time{}
	}
	return last.Status.Timestamp
}

// mayFinish reports whether the swarm leaves a task of the service that has completed.
func mayFinish(s *swarm.Service) bool {
	p := s.Spec.TaskTemplate.RestartPolicy
	return p != nil && (p.Condition == swarm.RestartPolicyConditionNone || p.Condition == swarm.RestartPolicyConditionOnFailure)
}

func application(s *swarm.Service) state.Application {
	a := state.Application{Name: s.Spec.Name, Stack: s.Spec.Labels[state.StackLabel], Mode: state.ModeReplicated, Excluded: state.OptsOut(s.Spec.Labels), CreatedAt: s.CreatedAt}
	switch m := s.Spec.Mode; {
	case m.Global != nil:
		a.Mode = state.ModeGlobal
	case m.GlobalJob != nil:
		a.Mode = "global-job"
	case m.ReplicatedJob != nil:
		a.Mode = "replicated-job"
	case m.Replicated != nil && m.Replicated.Replicas != nil:
		a.Replicas = *m.Replicated.Replicas
	}
	a.StartsFirst = startsFirst(WithOwnUpdateConfig(s.Spec).UpdateConfig)
	if p := s.Spec.TaskTemplate.Placement; p != nil {
		a.Constraints, a.MaxPerNode = slices.Clone(p.Constraints), p.MaxReplicas
	}
	a.NoPlacement = s.Spec.TaskTemplate.Placement == nil
	a.Ports, a.HostPorts = publishedPorts(s.Spec.EndpointSpec)
	c := s.Spec.TaskTemplate.ContainerSpec
	if c == nil {
		return a
	}
	a.Image, a.Excluded = c.Image, a.Excluded || state.OptsOut(c.Labels) // a stack's labels: without deploy:
	a.Store = cmp.Or(s.Spec.Labels[state.StoreLabel], c.Labels[state.StoreLabel])
	a.SentBack = state.SentBack(s.Spec.Labels[state.SentBackLabel])
	a.MayShrink = cmp.Or(s.Spec.Labels[state.MayShrinkLabel], c.Labels[state.MayShrinkLabel])
	a.HostnameBoundData = hostnameBoundData(s)
	for _, m := range c.Mounts {
		source := MountSource(s, m)
		switch {
		case m.Type == mount.TypeBind:
			a.Mounts = append(a.Mounts, state.DataMount{Type: state.MountBind, Source: path.Clean(source), ReadOnly: m.ReadOnly})
		case m.Type == mount.TypeCluster:
			a.ClusterVolumes = append(a.ClusterVolumes, strings.TrimPrefix(source, "group:"))
		case m.Type == mount.TypeVolume && source != "":
			v := state.DataMount{Type: state.MountVolume, Source: source, ReadOnly: m.ReadOnly, Shared: OnServer(m.VolumeOptions)}
			if o := m.VolumeOptions; o != nil && o.DriverConfig != nil {
				v.Device = state.FillService(state.BindDevice(o.DriverConfig.Options), s.ID, s.Spec.Name, s.Spec.Labels)
			}
			v.Subpath = Subpath(m)
			a.Mounts = append(a.Mounts, v)
		}
	}
	return a
}

// publishedPorts returns the ports that a spec names, on every node and on the nodes of its tasks.
func publishedPorts(endpoint *swarm.EndpointSpec) (everywhere, onHosts []string) {
	if endpoint == nil {
		return nil, nil
	}
	for _, p := range endpoint.Ports {
		switch port := fmt.Sprintf("%d/%s", p.PublishedPort, cmp.Or(p.Protocol, swarm.PortConfigProtocolTCP)); {
		case p.PublishedPort == 0:
		case p.PublishMode == swarm.PortConfigPublishModeHost:
			onHosts = append(onHosts, port)
		default:
			everywhere = append(everywhere, port)
		}
	}
	return everywhere, onHosts
}

// Subpath returns the part of a volume that is mounted, or "" for all of it.
func Subpath(m mount.Mount) string {
	if m.VolumeOptions == nil {
		return ""
	}
	return strings.TrimPrefix(path.Join("/", m.VolumeOptions.Subpath), "/")
}

// MountSource returns the source of a service's mount, with the placeholders filled in that are the same
// for all its tasks. Compare it with state.SourceMatches.
func MountSource(s *swarm.Service, m mount.Mount) string {
	return state.FillService(m.Source, s.ID, s.Spec.Name, s.Spec.Labels)
}

// plannedTasks returns the tasks that are to run. failed is the newest task for which the swarm has an error.
func plannedTasks(tasks []swarm.Task) (list []state.PlannedTask, failed *swarm.Task) {
	for i := range tasks {
		t := &tasks[i]
		hasFailed := t.Status.Err != "" && !awaitsPredecessor(t, tasks)
		if hasFailed && (failed == nil || t.Status.Timestamp.After(failed.Status.Timestamp)) {
			failed = t
		}
		if t.DesiredState == swarm.TaskStateRunning || t.DesiredState == swarm.TaskStateReady {
			list = append(list, state.PlannedTask{ID: t.ID, Slot: t.Slot, NodeID: t.NodeID, Running: t.Status.State == swarm.TaskStateRunning,
				IsPending: isPending(t), FormerNodeID: formerNode(t, tasks)})
		}
	}
	slices.SortFunc(list, bySlot)
	return list, failed
}

// awaitsPredecessor reports whether an update holds a task back until the former task of its replica has stopped. Until
// then the scheduler may refuse the task, for a host port or for resources that the former one still has.
func awaitsPredecessor(t *swarm.Task, tasks []swarm.Task) bool {
	isHeldBack := t.DesiredState == swarm.TaskStateReady && t.Status.State == swarm.TaskStatePending
	return isHeldBack && slices.ContainsFunc(tasks, func(o swarm.Task) bool {
		isOfReplica := o.Slot == t.Slot && (t.Slot != 0 || o.NodeID == t.NodeID)
		return isOfReplica && o.DesiredState == swarm.TaskStateShutdown && o.Status.State == swarm.TaskStateRunning
	})
}

// formerNode returns the node of the newest task that had a container in the slot of one without a node, or "".
func formerNode(of *swarm.Task, tasks []swarm.Task) string {
	if of.NodeID != "" {
		return ""
	}
	var last swarm.Task
	for _, t := range tasks {
		hadContainer := t.Status.ContainerStatus != nil && t.Status.ContainerStatus.ContainerID != ""
		if t.Slot == of.Slot && hadContainer && t.CreatedAt.After(last.CreatedAt) {
			last = t
		}
	}
	return last.NodeID
}

// WorkDone counts the tasks that came to a good end by themselves, and that the service's restart
// condition leaves so: in the place of any other the swarm has put a new one.
func WorkDone(tasks []swarm.Task) (n uint64) {
	newest := map[replica]swarm.Task{}
	for _, t := range tasks {
		at := replica{slot: t.Slot}
		if t.Slot == 0 {
			at.node = t.NodeID
		}
		if before, is := newest[at]; !is || t.CreatedAt.After(before.CreatedAt) {
			newest[at] = t
		}
	}
	for _, t := range newest {
		if t.Status.State == swarm.TaskStateComplete && t.DesiredState == swarm.TaskStateShutdown {
			n++
		}
	}
	return n
}

// mountPassword is a login among the options of a mount, which older engines repeat when it fails.
var mountPassword = regexp.MustCompile(`(?i)\b(pass|password|secret|token)=[^,\s]+`)

// StoredTask returns a task of a raft log as a manager would list it. The states are swarmkit's words.
func StoredTask(id, serviceID, nodeID string, slot int, desired, actual string) Task {
	return Task{ID: id, ServiceID: serviceID, NodeID: nodeID, Slot: slot, DesiredState: swarm.TaskState(strings.ToLower(desired)),
		Status: swarm.TaskStatus{State: swarm.TaskState(strings.ToLower(actual))}}
}

// Task is a task in the types of Docker's API.
type Task = swarm.Task
