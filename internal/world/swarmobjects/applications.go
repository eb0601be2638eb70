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

// Applications converts Docker's services and their tasks to state.Application values, sorted by name.
func Applications(services []swarm.Service, tasks []swarm.Task) []state.Application {
	byService := map[string][]swarm.Task{}
	for i := range tasks {
		byService[tasks[i].ServiceID] = append(byService[tasks[i].ServiceID], tasks[i])
	}
	var list []state.Application
	for i := range services {
		list = append(list, applicationWithTasks(&services[i], byService[services[i].ID]))
	}
	slices.SortFunc(list, func(a, b state.Application) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// applicationWithTasks converts one service, and adds the facts that its tasks show.
func applicationWithTasks(s *swarm.Service, tasks []swarm.Task) state.Application {
	a := applicationFromSpec(s)
	var failed *swarm.Task
	if a.Tasks, failed = tasksDesiredRunningOrReady(tasks); failed != nil {
		a.FailedTask = failed.ID
		message := strings.Join(strings.Fields(failed.Status.Err), " ")
		a.Failure = mountPasswordPattern.ReplaceAllString(message, "$1=(sensitive)")
	}
	a.CrashedAt = crashTimeOfLastEndedTask(tasks)
	a.UpdatedAt = s.UpdatedAt
	isScaled := a.Replicas > 0 || a.Mode == state.ModeGlobal
	if isScaled && len(a.Tasks) == 0 {
		a.Finished = staysStoppedAfterExitZero(s) && CountCompletedReplicas(tasks) > 0
	}
	if a.Finished {
		newest := slices.MaxFunc(tasks, func(x, y swarm.Task) int { return x.CreatedAt.Compare(y.CreatedAt) })
		a.LastTaskAt = newest.CreatedAt
	}
	a.Demands = nodeRequirements(&s.Spec.TaskTemplate, tasks)
	a.Reserves = !a.Demands.Reserved.IsZero()
	addUpdateAndRestartHistory(&a, s, tasks)
	isDown := func(t state.PlannedTask) bool { return !t.Running && !t.IsBetweenRuns }
	if len(a.Tasks) > 0 && !slices.ContainsFunc(a.Tasks, isDown) {
		a.FailedTask, a.Failure = "", ""
		// The swarm pauses an update when a new task ends soon, even with status 0.
		isPausedBetweenRuns := a.IsUpdatePaused() && a.IsBetweenRuns()
		isOutdated := func(t state.PlannedTask) bool { return t.Outdated }
		if isPausedBetweenRuns && !slices.ContainsFunc(a.Tasks, isOutdated) {
			a.Update = ""
		}
	}
	a.Ended = !a.Finished && hasEnded(&a, tasks)
	addOutdatedTaskImages(&a, tasks)
	return a
}

// hasEnded reports whether a is a job that has completed, or a service that has failed and is never restarted.
func hasEnded(a *state.Application, tasks []swarm.Task) bool {
	var last []swarm.TaskState
	for _, history := range tasksByReplica(tasks) {
		last = lists.AppendIfAbsent(last, history[0].Status.State)
	}
	if a.IsJob() {
		return slices.Equal(last, []swarm.TaskState{swarm.TaskStateComplete})
	}
	isNeverRestarted := a.RestartCondition == string(swarm.RestartPolicyConditionNone)
	if !isNeverRestarted || len(a.Tasks) > 0 {
		return false
	}
	return slices.Contains(last, swarm.TaskStateFailed)
}

// addOutdatedTaskImages sets Image on those of a.Tasks that still have another image than the service, because an
// update has not replaced them.
func addOutdatedTaskImages(a *state.Application, tasks []swarm.Task) {
	for _, t := range tasks {
		if c := t.Spec.ContainerSpec; c != nil && c.Image != a.Image {
			planned := lists.FindPointer(a.Tasks, func(p *state.PlannedTask) bool { return p.ID == t.ID })
			if planned != nil {
				planned.Image = c.Image
			}
		}
	}
}

// crashTimeOfLastEndedTask returns the time at which the newest of the ended tasks failed. It returns the zero time if that task
// did not fail, or if no task has ended.
func crashTimeOfLastEndedTask(tasks []swarm.Task) time.Time {
	endStates := []swarm.TaskState{swarm.TaskStateFailed, swarm.TaskStateComplete, swarm.TaskStateShutdown}
	var last swarm.Task
	for _, t := range tasks {
		if slices.Contains(endStates, t.Status.State) && t.CreatedAt.After(last.CreatedAt) {
			last = t
		}
	}
	if last.Status.State != swarm.TaskStateFailed {
		return time.Time{}
	}
	return last.Status.Timestamp
}

// staysStoppedAfterExitZero reports whether the service's restart condition is none or on-failure, so that the swarm does not
// restart a task that exits with status 0.
func staysStoppedAfterExitZero(s *swarm.Service) bool {
	p := s.Spec.TaskTemplate.RestartPolicy
	if p == nil {
		return false
	}
	return p.Condition == swarm.RestartPolicyConditionNone || p.Condition == swarm.RestartPolicyConditionOnFailure
}

func applicationFromSpec(s *swarm.Service) state.Application {
	a := state.Application{
		Name: s.Spec.Name, Stack: s.Spec.Labels[state.StackLabel], Mode: state.ModeReplicated,
		Excluded: state.OptsOutOfBackup(s.Spec.Labels), CreatedAt: s.CreatedAt,
	}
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
	a.StartsFirst = startsFirst(WithOriginalUpdateConfig(s.Spec).UpdateConfig)
	if p := s.Spec.TaskTemplate.Placement; p != nil {
		a.Constraints, a.MaxPerNode = slices.Clone(p.Constraints), p.MaxReplicas
	}
	a.NoPlacement = s.Spec.TaskTemplate.Placement == nil
	a.Ports, a.HostPorts = fixedPublishedPorts(s.Spec.EndpointSpec)
	c := s.Spec.TaskTemplate.ContainerSpec
	if c == nil {
		return a
	}
	a.Image = c.Image
	// In a stack file, the labels outside of "deploy:" become the container's labels.
	a.Excluded = a.Excluded || state.OptsOutOfBackup(c.Labels)
	a.Store = cmp.Or(s.Spec.Labels[state.ReplicatedStoreLabel], c.Labels[state.ReplicatedStoreLabel])
	a.SentBack = state.SentBack(s.Spec.Labels[state.ReturnedToDataNodeLabel])
	a.CopiedWith = s.Spec.Labels[state.CopiedWithLabel]
	a.MayShrink = cmp.Or(s.Spec.Labels[state.MayShrinkLabel], c.Labels[state.MayShrinkLabel])
	a.HostnameBoundData = rabbitMQDataIDIfHostnameUnstable(s)
	for _, m := range c.Mounts {
		source := PartlyExpandedMountSource(s, m)
		switch {
		case m.Type == mount.TypeBind:
			a.Mounts = append(a.Mounts, state.DataMount{
				Type: state.MountBind, Source: path.Clean(source), ReadOnly: m.ReadOnly,
			})
		case m.Type == mount.TypeCluster:
			a.ClusterVolumes = append(a.ClusterVolumes, strings.TrimPrefix(source, "group:"))
		case m.Type == mount.TypeVolume && source != "":
			v := state.DataMount{
				Type: state.MountVolume, Source: source, ReadOnly: m.ReadOnly, Shared: OnServer(m.VolumeOptions),
			}
			if o := m.VolumeOptions; o != nil && o.DriverConfig != nil {
				v.Device = state.ExpandServiceTemplate(state.BindDevice(o.DriverConfig.Options), s.ID, s.Spec.Name, s.Spec.Labels)
			}
			v.Subpath = VolumeSubpath(m)
			a.Mounts = append(a.Mounts, v)
		}
	}
	return a
}

// fixedPublishedPorts returns a service's fixed published ports as PORT/PROTOCOL: first those of the routing mesh, which
// every node publishes, and then those in host mode. It omits ports that the swarm assigns.
func fixedPublishedPorts(endpoint *swarm.EndpointSpec) (ingress, hostMode []string) {
	if endpoint == nil {
		return nil, nil
	}
	for _, p := range endpoint.Ports {
		switch port := fmt.Sprintf("%d/%s", p.PublishedPort, cmp.Or(p.Protocol, swarm.PortConfigProtocolTCP)); {
		case p.PublishedPort == 0:
		case p.PublishMode == swarm.PortConfigPublishModeHost:
			hostMode = append(hostMode, port)
		default:
			ingress = append(ingress, port)
		}
	}
	return ingress, hostMode
}

// VolumeSubpath returns the subdirectory of a volume that m mounts, or "" if m mounts the whole volume.
func VolumeSubpath(m mount.Mount) string {
	if m.VolumeOptions == nil {
		return ""
	}
	return strings.TrimPrefix(path.Join("/", m.VolumeOptions.Subpath), "/")
}

// PartlyExpandedMountSource returns the source of a service's mount. It fills in the template placeholders that are the
// same for all of the service's tasks. Others may remain, so compare the result with state.MountSourceMatches.
func PartlyExpandedMountSource(s *swarm.Service, m mount.Mount) string {
	return state.ExpandServiceTemplate(m.Source, s.ID, s.Spec.Name, s.Spec.Labels)
}

// tasksDesiredRunningOrReady returns the tasks whose desired state is running or ready, sorted by slot. failed is the
// task with the most recent error, or nil.
func tasksDesiredRunningOrReady(tasks []swarm.Task) (list []state.PlannedTask, failed *swarm.Task) {
	for i := range tasks {
		t := &tasks[i]
		hasFailed := t.Status.Err != "" && !waitsForPreviousTaskToStop(t, tasks)
		isNewest := failed == nil || t.Status.Timestamp.After(failed.Status.Timestamp)
		if hasFailed && isNewest {
			failed = t
		}
		if t.DesiredState == swarm.TaskStateRunning || t.DesiredState == swarm.TaskStateReady {
			list = append(list, state.PlannedTask{
				ID: t.ID, Slot: t.Slot, NodeID: t.NodeID, Running: t.Status.State == swarm.TaskStateRunning,
				IsPending: isPendingOnNode(t), FormerNodeID: previousNodeIDOfUnassignedTask(t, tasks),
			})
		}
	}
	slices.SortFunc(list, compareBySlot)
	return list, failed
}

// waitsForPreviousTaskToStop reports whether an update holds t back until the previous task of the same replica has stopped.
// Until then, the scheduler may refuse t because the previous task still holds a host port or resources.
func waitsForPreviousTaskToStop(t *swarm.Task, tasks []swarm.Task) bool {
	isHeldBack := t.DesiredState == swarm.TaskStateReady && t.Status.State == swarm.TaskStatePending
	return isHeldBack && slices.ContainsFunc(tasks, func(o swarm.Task) bool {
		isOfReplica := o.Slot == t.Slot && (t.Slot != 0 || o.NodeID == t.NodeID)
		isStopping := o.DesiredState == swarm.TaskStateShutdown && o.Status.State == swarm.TaskStateRunning
		return isOfReplica && isStopping
	})
}

// previousNodeIDOfUnassignedTask returns, for a task that has no node, the ID of the node that last ran a container in the task's
// slot. It returns "" if the task has a node, or if the slot never had a container.
func previousNodeIDOfUnassignedTask(task *swarm.Task, tasks []swarm.Task) string {
	if task.NodeID != "" {
		return ""
	}
	var last swarm.Task
	for _, t := range tasks {
		if t.Slot != task.Slot {
			continue
		}
		hadContainer := t.Status.ContainerStatus != nil && t.Status.ContainerStatus.ContainerID != ""
		if hadContainer && t.CreatedAt.After(last.CreatedAt) {
			last = t
		}
	}
	return last.NodeID
}

// CountCompletedReplicas counts the replicas whose newest task has exited with status 0 and was not restarted. If the restart
// condition had called for a restart, the replica would have a newer task.
func CountCompletedReplicas(tasks []swarm.Task) (n uint64) {
	newest := map[replicaKey]swarm.Task{}
	for _, t := range tasks {
		at := replicaKey{slot: t.Slot}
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

// mountPasswordPattern matches a credential among a mount's options. Older engines repeat the options in the error of a
// failed mount.
var mountPasswordPattern = regexp.MustCompile(`(?i)\b(pass|password|secret|token)=[^,\s]+`)

// TaskFromRaftLog converts the fields of a task from a raft log to a task as Docker's API would list it. desired and
// actual are the names of swarmkit's task states, such as RUNNING.
func TaskFromRaftLog(id, serviceID, nodeID string, slot int, desired, actual string) Task {
	return Task{
		ID: id, ServiceID: serviceID, NodeID: nodeID, Slot: slot,
		DesiredState: swarm.TaskState(strings.ToLower(desired)),
		Status:       swarm.TaskStatus{State: swarm.TaskState(strings.ToLower(actual))},
	}
}

// Task is an alias for the task type of Docker's API, so that callers need not import that API.
type Task = swarm.Task
