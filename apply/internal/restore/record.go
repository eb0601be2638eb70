package restore

import (
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Record is what is still to be done of a restore, of which a plan may go on with
// more than one.
func Record(p *plan.Plan, id string) (r state.RestoreRecord) {
	backups := map[string]string{}
	for _, s := range p.Steps {
		d := s.DataRestore
		if d == nil || d.ID != id {
			continue
		}
		if len(d.Newer) > 0 {
			r.Newer, r.NewerSpecs = d.Newer, slices.ContainsFunc(p.Steps, plan.Step.BringsObjects)
		}
		if s.Kind == plan.RestoreContainers {
			sources := lists.Map(s.Containers, func(c plan.ContainerWork) string { return c.Source })
			r.ID, r.Repository, r.Sources, r.Gone = d.ID, s.Repository, append(r.Sources, sources...), append(r.Gone, sources...)
		}
		if !s.RestoresSource() {
			if r.ID != "" { // a source may come from an earlier backup than the restore's own
				r.Backup = d.Backup
			}
			continue
		}
		source := d.Kind + "." + d.Name
		r.ID, r.Backup, r.Repository, r.Replace = d.ID, d.Backup, s.Repository, d.Replace
		r.Sources, backups[source] = append(r.Sources, source), d.Backup
		if d.Gone {
			r.Gone = append(r.Gone, source)
		}
	}
	if maps.DeleteFunc(backups, func(_, backup string) bool { return backup == r.Backup }); len(backups) > 0 {
		r.Borrowed = backups
	}
	r.Stopped = StoppedContainers(p, id)
	if p.Rollback != nil {
		r.Rollback = &state.RollbackRecord{ID: p.Rollback.ID, Parts: p.Rollback.Parts}
		if len(r.Sources) == 0 {
			r.ID, r.Backup = id, p.Rollback.Backup
			r.Repository, r.Sources = updatedServices(p)
		}
	}
	return r
}

// updatedServices returns the services whose specs a plan restores, as -only names them, and the repository of those.
// The swarm's record of a rollback needs them where that brings nothing else.
func updatedServices(p *plan.Plan) (repository string, parts []string) {
	for _, s := range p.Steps {
		if s.Kind == plan.UpdateService {
			repository, parts = s.Repository, append(parts, s.Objects.Kind+"."+s.Objects.Objects[0].Name)
		}
	}
	return repository, parts
}

func ContainerNames(list []plan.ContainerWork) []string {
	return lists.Map(list, func(c plan.ContainerWork) string { return c.Name })
}

// StoppedContainers returns the IDs of the containers that a restore stops, and has to start again.
func StoppedContainers(p *plan.Plan, restore string) (ids []string) {
	for _, s := range p.Steps {
		for _, c := range s.Containers {
			if s.Kind == plan.StopContainers && s.DataRestore.ID == restore && c.Start {
				ids = append(ids, state.ContainerID(c.Name, s.Node))
			}
		}
	}
	return ids
}

func LeavesStopped(s plan.Step, name, node string) bool {
	isListed := slices.ContainsFunc(s.Containers, func(c plan.ContainerWork) bool { return c.Name == name && !c.Start })
	return s.Kind == plan.StopContainers && s.Node == node && isListed
}

// StartedAlong returns the containers that a rollback has only stopped, and that start with those which a step
// restores. Those may depend on them.
func StartedAlong(p *plan.Plan, s plan.Step) (names []string) {
	if p.Rollback == nil {
		return nil
	}
	for _, id := range StoppedContainers(p, s.DataRestore.ID) {
		name, node := state.SplitContainerID(id)
		isAdded := slices.ContainsFunc(p.Steps, func(o plan.Step) bool { return LeavesStopped(o, name, node) })
		if node == s.Node && !isAdded && !slices.Contains(ContainerNames(s.Containers), name) {
			names = append(names, name)
		}
	}
	return names
}
