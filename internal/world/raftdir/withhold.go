package raftdir

import (
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// Withheld says which services a prepared swarm must not run before their data are
// back: those that mount one of the volumes, see one of the directories through a bind
// mount, or are named. Its zero value withholds none.
type Withheld struct {
	Volumes []string // names, as the engines call them
	Paths   []string // clean paths of directories on hosts
	// Beside gives directories that services mount the names by which they can be compared
	// with Paths as text, whatever links and mounts lead to them; nil knows none.
	Beside   func(dirs []string) map[string][]string
	Services []string // names
	// Tied are the services that keep their scale and start only on one node, by their names. None of them is withheld.
	Tied map[string]state.Home
	// Untied are the services that may start on any node, because they mount no data but disposable volumes.
	Untied []string
	// Restore is what they wait for. It stands in their labels, and with the scale that
	// each is to have in the swarm's own spec.
	Restore state.RestoreRecord
}

// concerned are the services among them.
func (w Withheld) concerned(services []*api.Service) []*api.Service {
	var dirs []string
	for _, s := range services {
		for _, m := range mountsOf(s) {
			if dir := directory(m); path.IsAbs(dir) {
				dirs = append(dirs, path.Clean(dir))
			}
		}
	}
	slices.Sort(dirs)
	names := map[string][]string{}
	if w.Beside != nil && len(w.Paths) > 0 && len(dirs) > 0 {
		names = w.Beside(slices.Compact(dirs))
	}
	return slices.DeleteFunc(slices.Clone(services), func(s *api.Service) bool {
		if w.Tied[s.Spec.Annotations.Name] != "" {
			return true
		}
		return !slices.Contains(w.Services, s.Spec.Annotations.Name) && !slices.ContainsFunc(mountsOf(s), func(m api.Mount) bool {
			standsFor := func(name string) bool { return state.MountSourceMatches(m.Source, name) }
			if m.Type == api.MountTypeVolume && slices.ContainsFunc(w.Volumes, standsFor) {
				return true
			}
			return m.Type == api.MountTypeBind && slices.ContainsFunc(w.Paths, standsFor) || w.sees(directory(m), m.ReadOnly, names)
		})
	})
}

// mountsOf returns the mounts of a service, with the placeholders filled in that are the same for all its tasks.
func mountsOf(s *api.Service) []api.Mount {
	c := s.Spec.Task.GetContainer()
	if c == nil {
		return nil
	}
	mounts := slices.Clone(c.Mounts)
	for i := range mounts {
		mounts[i].Source = state.ExpandServiceTemplate(mounts[i].Source, s.ID, s.Spec.Annotations.Name, s.Spec.Annotations.Labels)
	}
	return mounts
}

// directory is the one of a host that a mount names, "" where it names none.
func directory(m api.Mount) string {
	switch m.Type {
	case api.MountTypeVolume:
		return device(m.VolumeOptions)
	case api.MountTypeBind:
		return m.Source
	}
	return ""
}

// sees tells whether a directory of a host, as a mount names it, is one of the
// directories, lies in one, or holds one that may be written to: who reads a whole disk,
// to watch a machine, uses none of them.
func (w Withheld) sees(source string, readOnly bool, names map[string][]string) bool {
	if !path.IsAbs(source) {
		return false
	}
	source = path.Clean(source)
	return slices.ContainsFunc(append(names[source], source), func(name string) bool {
		return slices.ContainsFunc(w.Paths, func(p string) bool { return state.IsPathWithin(name, p) || !readOnly && state.IsPathWithin(p, name) })
	})
}

// device is what a volume of a service's own is mounted from, "" of one without options.
func device(o *api.Mount_VolumeOptions) string {
	if o == nil || o.DriverConfig == nil {
		return ""
	}
	return o.DriverConfig.Options["device"]
}

// withhold takes the services' tasks away, as a backup that quiesces them does, and
// records in the same labels what scale they are to have. A service that carries the
// record already, as it does in a copy that was made while it was quiesced, keeps it.
// Their tasks are told to end: an engine that still runs one stops it, and none is
// started by an agent that is faster than the orchestrator. Jobs have no scale to go
// back to and are left as they are.
func (n *successor) withhold(src *source, w Withheld) error {
	record := w.Restore
	record.Services = map[string]string{}
	if record.Waits() == "" && len(w.Tied) == 0 {
		return nil
	}
	return src.swarm.store.Update(func(tx store.Tx) error {
		services, err := store.FindServices(tx, store.All)
		if err != nil {
			return storeError(fileRaft, "its services can't be listed", err)
		}
		if err := tie(tx, services, w.Tied); err != nil || record.Waits() == "" {
			return err
		}
		for _, s := range w.concerned(services) {
			name, next := s.Spec.Annotations.Name, s.Copy()
			home, err := workedOn(tx, s.ID)
			if err != nil {
				return storeError(fileRaft, "the tasks of its service "+name+" can't be listed", err)
			}
			needsNode := slices.ContainsFunc(mountsOf(s), onNode) && !slices.Contains(w.Untied, name)
			if p := next.Spec.Task.Placement; p != nil && s.Spec.GetReplicated() != nil && home != "" && needsNode {
				p.Constraints = state.WithHomeAt(p.Constraints, state.Home(home), hostnameOf(tx, home))
			}
			end, scaled := takeAway(&next.Spec)
			if !scaled {
				n.jobs = append(n.jobs, name)
				continue
			}
			next.Spec.Annotations.Labels[state.ScaleWaitsLabel] = record.Waits()
			record.Services[name] = next.Spec.Annotations.Labels[state.ScaleLabel]
			if err := store.UpdateService(tx, next); err != nil {
				return storeError(fileRaft, "its service "+name+" can't be changed", err)
			}
			if err := endTasks(tx, s.ID, end); err != nil {
				return storeError(fileRaft, "the tasks of its service "+name+" can't be changed", err)
			}
			n.withheld = append(n.withheld, name)
		}
		slices.Sort(n.withheld)
		slices.Sort(n.jobs)
		return recordRestore(tx, src.cluster.ID, record)
	})
}

// endTasksAway ends the tasks of a service that are not on its home. The swarm would both update and restart such a
// task, and under start-first two servers would then write to the same files.
func endTasksAway(tx store.Tx, serviceID string, home state.Home) error {
	tasks, err := store.FindTasks(tx, store.ByServiceID(serviceID))
	for _, t := range tasks {
		isAtHome := t.NodeID != "" && home.Is(&state.SwarmNode{ID: t.NodeID, Hostname: hostnameOf(tx, t.NodeID)})
		if t.DesiredState <= api.TaskStateRunning && !isAtHome {
			t.DesiredState = api.TaskStateShutdown
			err = errors.Join(err, store.UpdateTask(tx, t))
		}
	}
	return err
}

// tie gives services the constraint for the node with their data.
func tie(tx store.Tx, services []*api.Service, homes map[string]state.Home) error {
	for _, s := range services {
		name := s.Spec.Annotations.Name
		if homes[name] == "" || s.Spec.Task.Placement == nil {
			continue
		}
		next := s.Copy()
		next.Spec.Task.Placement.Constraints = state.WithHome(s.Spec.Task.Placement.Constraints, homes[name])
		if err := errors.Join(store.UpdateService(tx, next), endTasksAway(tx, s.ID, homes[name])); err != nil {
			return storeError(fileRaft, "its service "+name+" can't be changed", err)
		}
	}
	return nil
}

// recordRestore writes what is still to be restored where only requeen writes.
func recordRestore(tx store.Tx, cluster string, r state.RestoreRecord) error {
	c := store.GetCluster(tx, cluster).Copy()
	labels := c.Spec.Annotations.Labels // changeObjects has put some there
	for _, former := range state.RestoreRecords(labels) {
		if !slices.ContainsFunc(former.Sources, func(source string) bool { return !slices.Contains(r.Sources, source) }) {
			delete(labels, state.RestoreLabel+former.ID) // this one brings all that it was to bring
		}
	}
	name, value := r.Label()
	labels[name] = value
	if err := store.UpdateCluster(tx, c); err != nil {
		return storeError(fileRaft, "the restore can't be recorded in its cluster object", err)
	}
	return nil
}

// takeAway leaves a service without tasks and tells how those that it has are to end;
// scaled is false where it has no scale.
func takeAway(spec *api.ServiceSpec) (end api.TaskState, scaled bool) {
	if spec.Annotations.Labels == nil {
		spec.Annotations.Labels = map[string]string{}
	}
	labels := spec.Annotations.Labels
	_, recorded := labels[state.ScaleLabel]
	switch m := spec.Mode.(type) {
	case *api.ServiceSpec_Replicated:
		if m.Replicated == nil {
			return 0, false
		}
		isPlacingSlots := spec.Task.Placement != nil && slices.ContainsFunc(spec.Task.Placement.Constraints, state.IsSlotConstraint)
		if !recorded || m.Replicated.Replicas > 0 && !isPlacingSlots { // somebody gave it a scale since
			labels[state.ScaleLabel] = state.ScaleValue(m.Replicated.Replicas)
		}
		m.Replicated.Replicas = 0
		return api.TaskStateRemove, true
	case *api.ServiceSpec_Global:
		labels[state.ScaleLabel] = state.ScaleGlobal
		if spec.Task.Placement == nil {
			spec.Task.Placement = &api.Placement{}
			labels[state.NoPlacementLabel] = "true"
		}
		if p := spec.Task.Placement; !slices.Contains(p.Constraints, state.ScaleConstraint) {
			p.Constraints = append(p.Constraints, state.ScaleConstraint)
		}
		return api.TaskStateShutdown, true
	}
	return 0, false
}

// onNode tells whether a mount is of the node's own disk.
func onNode(m api.Mount) bool {
	if m.Type != api.MountTypeVolume {
		return m.Type == api.MountTypeBind
	}
	if m.VolumeOptions != nil && m.VolumeOptions.DriverConfig != nil {
		driver := m.VolumeOptions.DriverConfig
		return m.Source != "" && !swarmobjects.DriverOnServer(driver.Name, driver.Options)
	}
	return m.Source != ""
}

// workedOn is the ID of the node on which all tasks of a service are, "" if there is none.
func workedOn(tx store.Tx, serviceID string) (node string, err error) {
	tasks, err := store.FindTasks(tx, store.ByServiceID(serviceID))
	for _, t := range tasks {
		switch {
		case t.DesiredState > api.TaskStateRunning || t.NodeID == "" || t.NodeID == node:
		case node != "":
			return "", nil
		default:
			node = t.NodeID
		}
	}
	return node, err
}

// hostnameOf is the hostname of a node, "" where another one has it as well: managers join the new cluster under new IDs.
func hostnameOf(tx store.Tx, nodeID string) string {
	hostname, same := "", 0
	if n := store.GetNode(tx, nodeID); n != nil && n.Description != nil {
		hostname = n.Description.Hostname
	}
	nodes, err := store.FindNodes(tx, store.All)
	for _, n := range nodes {
		if n.Description != nil && strings.EqualFold(n.Description.Hostname, hostname) {
			same++
		}
	}
	if err != nil || same != 1 {
		return ""
	}
	return hostname
}

func endTasks(tx store.Tx, serviceID string, end api.TaskState) error {
	tasks, err := store.FindTasks(tx, store.ByServiceID(serviceID))
	if err != nil {
		return err
	}
	for _, t := range tasks {
		if t.DesiredState >= end {
			continue
		}
		next := t.Copy()
		next.DesiredState = end
		if err := store.UpdateTask(tx, next); err != nil {
			return err
		}
	}
	return nil
}
