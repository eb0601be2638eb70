package restore

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/restoring"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// The beginnings of parts, as -only names them.
const (
	ApplicationPrefix = "application."
	ServicePrefix     = "service."
)

// Source names the volume, directory, image or dump of a step.
func Source(s plan.Step) string { return s.DataRestore.Kind + "." + s.DataRestore.Name }

// Parts returns the sources, containers or services that a step is for. A step of the whole restore has none.
func Parts(s plan.Step) (parts []string) {
	switch {
	case s.RestoresSource():
		return []string{Source(s)}
	case s.SharedVolume != "":
		return []string{s.SharedVolume}
	case definesServices(s):
		return lists.Map(s.Objects.Objects, func(o plan.ObjectBack) string { return ServicePrefix + o.Name })
	}
	return lists.Map(s.Containers, func(c plan.ContainerWork) string { return state.ContainerID(c.Name, s.Node) })
}

func definesServices(s plan.Step) bool {
	return s.Objects != nil && s.Objects.Kind == "service" && s.Await == nil
}

// Names returns the names of the parts that have a prefix.
func Names(parts []string, prefix string) (names []string) {
	for _, part := range parts {
		if name, has := strings.CutPrefix(part, prefix); has {
			names = append(names, name)
		}
	}
	return names
}

// Dependents has, for each part of a plan, the parts that can't come back without it. An application is a stack, a
// Compose project, or a service or container on its own.
type Dependents map[string][]string

// workload is a service or a container that a restore stops, defines or starts.
type workload struct {
	part, application string // application is "" where it is not known
	node              string // of a container
	spec              state.Application
}

// DependentsOf relates the parts of a plan, by an observation in which the swarm has answered. aliases are the other
// names of the directories that services mount.
func DependentsOf(p *plan.Plan, st *state.State, aliases map[string][]string) Dependents {
	d := Dependents{}
	workloads := append(servicesOf(p, st.Swarm), containersOf(p, st)...)
	for _, w := range workloads {
		d.join(w.part, ApplicationPrefix+cmp.Or(w.application, w.spec.Name))
	}
	for name, used := range p.Dependencies {
		for _, other := range used {
			d.join(ApplicationPrefix+name, ApplicationPrefix+other)
		}
	}
	for _, s := range p.Steps {
		for _, c := range s.Containers {
			if c.Source != "" { // its name in the backup may be of another node
				d.join(c.Source, state.ContainerID(c.Name, s.Node))
			}
		}
		if !s.RestoresSource() {
			continue
		}
		source, r := Source(s), s.DataRestore
		users := lists.Map(lists.Filter(workloads, func(w workload) bool { return w.uses(s, aliases) }), func(w workload) string { return w.part })
		if s.Origin != nil && s.Origin.Application != "" {
			users = append(users, ApplicationPrefix+s.Origin.Application)
		}
		d[source] = append(d[source], users...)
		// A living application gets all of its data or none. A recovery brings whatever it can.
		if r.ID != st.Swarm.Epoch && (s.Kind == plan.RestoreVolume || r.Replace) {
			d.join(source, users...)
		}
		if r.Dump != nil { // to feed it starts its server
			d.join(source, ServicePrefix+r.Dump.Service)
		}
		for _, inner := range p.Steps[s.ID:] { // its data would make the outer place look filled
			if liesIn(inner, s) {
				d[source] = append(d[source], Source(inner))
			}
		}
	}
	return d
}

// liesIn reports whether a step restores into the directory of another. On a share their nodes may differ.
func liesIn(inner, outer plan.Step) bool {
	dir := outer.DataRestore.Path
	if inner.Kind != plan.RestoreVolume || dir == "" {
		return false
	}
	isOnSameDisk := inner.Node == outer.Node || inner.DataRestore.Outer != ""
	return isOnSameDisk && state.Within(cmp.Or(inner.DataRestore.Path, inner.DataRestore.Outer), dir)
}

// join makes a part and each of the others depend on one another.
func (d Dependents) join(part string, others ...string) {
	for _, other := range others {
		d[part], d[other] = append(d[part], other), append(d[other], part)
	}
}

// Affected returns the failed parts with all that depend on them, sorted.
func (d Dependents) Affected(failed ...string) []string {
	parts := slices.Clone(failed)
	for i := 0; i < len(parts); i++ {
		parts = lists.AppendNew(parts, d[parts[i]]...)
	}
	return lists.Set(parts)
}

// uses reports whether the workload needs the source of a step. One of which nothing is known may need any.
func (w workload) uses(s plan.Step, aliases map[string][]string) bool {
	r := s.DataRestore
	isElsewhere := w.node != "" && w.node != s.Node && !slices.Contains(s.With, w.node)
	switch {
	case w.node != "" && r.Dump != nil: // a container reaches a database by the network
		return w.application == ""
	case isElsewhere:
		return false
	case w.application == "":
		return true
	case s.Kind == plan.LoadImage && state.LocalTag(w.spec.Image) == state.LocalTag(state.SourceSubject(r.Name)):
		return true
	}
	return restoring.Standing{Aliases: aliases}.Needs(&w.spec, r)
}

func servicesOf(p *plan.Plan, swarm *state.Swarm) (list []workload) {
	var names, created, applications []string
	for _, s := range swarm.Services {
		if s.Waits != "" && p.Recovery != nil {
			names = append(names, s.Name)
		}
	}
	for _, s := range p.Steps {
		created = append(created, Names(Parts(s), ServicePrefix)...)
		if s.RestoresData() {
			names = append(names, s.DataRestore.Services...)
		}
		if s.Await != nil {
			names = append(names, s.Await.Services...)
		}
		if s.Origin != nil {
			applications = append(applications, s.Origin.Application)
		}
	}
	if p.Rollback != nil {
		applications = append(applications, p.Rollback.Applications...)
	}
	applications = lists.Set(applications)
	slices.Reverse(applications) // shop_eu before shop
	for _, name := range lists.Set(append(names, created...)) {
		if a := swarm.Application(name); a != nil {
			list = append(list, workload{part: ServicePrefix + name, application: cmp.Or(a.Stack, name), spec: *a})
		} else if slices.Contains(created, name) {
			owner := lists.Find(applications, func(stack string) bool { return strings.HasPrefix(name+"_", stack+"_") })
			list = append(list, workload{part: ServicePrefix + name, application: owner, spec: state.Application{Name: name}})
		}
	}
	return list
}

// containersOf knows a container by the backups: a run does not observe the containers of an engine.
func containersOf(p *plan.Plan, st *state.State) (list []workload) {
	for _, s := range p.Steps {
		for _, c := range s.Containers {
			id := state.ContainerID(c.Name, s.Node)
			w := workload{part: id, node: s.Node, spec: state.Application{Name: c.Name}}
			for _, repository := range st.Repositories {
				for i := range repository.Backups {
					b := &repository.Backups[i]
					if held := b.Container(cmp.Or(c.Source, id)); held != nil && b.ID >= cmp.Or(c.Backup, s.DataRestore.Backup) {
						w.application, w.spec.Image = held.Application, cmp.Or(w.spec.Image, held.Image)
						w.spec.Mounts = lists.AppendNew(w.spec.Mounts, held.Mounts...)
					}
				}
			}
			list = append(list, w)
		}
	}
	return list
}

// Record is what is still to be done of a restore, of which a plan may go on with
// more than one.
func Record(p *plan.Plan, id string) (r state.RestoreRecord) {
	backups, targets := map[string]string{}, map[string]string{}
	for _, s := range p.Steps {
		d := s.DataRestore
		if d == nil || d.ID != id {
			continue
		}
		if len(d.Newer) > 0 {
			r.Newer = d.Newer
		}
		if isOfRecovery := p.Recovery != nil || id == p.Epoch; isOfRecovery || len(d.Newer) > 0 {
			r.NewerSpecs = slices.ContainsFunc(p.Steps, plan.Step.BringsObjects)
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
		r.Targets, targets[source] = targets, s.Node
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
