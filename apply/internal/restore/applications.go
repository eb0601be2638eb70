package restore

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/apply/internal/restoring"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// These prefixes begin the IDs of applications and services, as the -only flag takes them.
const (
	ApplicationPrefix = "application."
	ServicePrefix     = "service."
)

// RestoredSourceID returns the ID of the volume, directory, image or dump that a step restores, such as "volume.pgdata".
func RestoredSourceID(s document.Step) string { return s.DataRestore.Kind + "." + s.DataRestore.Name }

// SourceAndWorkloadIDs returns the IDs of the sources, containers or services that a step acts on. It returns nil for a step that
// concerns the whole restore.
func SourceAndWorkloadIDs(s document.Step) (parts []string) {
	switch {
	case s.RestoresSource():
		return []string{RestoredSourceID(s)}
	case s.SharedVolume != "":
		return []string{s.SharedVolume}
	case createsOrUpdatesServices(s):
		return lists.Map(s.Objects.Objects, func(o document.ObjectBack) string { return ServicePrefix + o.Name })
	}
	return lists.Map(s.Containers, func(c document.ContainerWork) string { return state.ContainerID(c.Name, s.Node) })
}

// createsOrUpdatesServices reports whether a step creates services or restores their specs.
func createsOrUpdatesServices(s document.Step) bool {
	return s.Objects != nil && s.Objects.Kind == "service" && s.Await == nil
}

// FilterAndTrimPrefix returns the IDs in parts that begin with the prefix, with the prefix removed.
func FilterAndTrimPrefix(parts []string, prefix string) (names []string) {
	for _, part := range parts {
		if name, has := strings.CutPrefix(part, prefix); has {
			names = append(names, name)
		}
	}
	return names
}

// DependentIDsByID maps the ID of each source, service, container and application of a plan to the IDs that can't be restored
// without it. An application is a stack, a Compose project, or a standalone service or container.
type DependentIDsByID map[string][]string

// workload is a service or a container that a restore stops, defines or starts.
type workload struct {
	id          string // id is the workload's ID, as the -only flag takes it.
	application string // application is "" if it is unknown.
	node        string // node is "" for a service.
	spec        state.Application
}

// BuildDependencyGraph builds the dependency graph of what a plan restores. st.Swarm must not be nil. aliases holds the other
// paths of the directories that services mount.
func BuildDependencyGraph(p *document.Plan, st *state.State, aliases map[string][]string) DependentIDsByID {
	d := DependentIDsByID{}
	workloads := append(servicesAffectedByPlan(p, st.Swarm), standaloneContainersInPlan(p, st)...)
	for _, w := range workloads {
		d.addMutual(w.id, ApplicationPrefix+cmp.Or(w.application, w.spec.Name))
	}
	for name, used := range p.Dependencies {
		for _, other := range used {
			d.addMutual(ApplicationPrefix+name, ApplicationPrefix+other)
		}
	}
	for _, s := range p.Steps {
		for _, c := range s.Containers {
			if c.Source != "" { // the container's ID in the backup may name another node
				d.addMutual(c.Source, state.ContainerID(c.Name, s.Node))
			}
		}
		if !s.RestoresSource() {
			continue
		}
		source, r := RestoredSourceID(s), s.DataRestore
		users := lists.Map(lists.Filter(workloads, func(w workload) bool {
			return w.mayNeedSource(s, st, aliases)
		}), func(w workload) string { return w.id })
		if s.Origin != nil && s.Origin.Application != "" {
			users = append(users, ApplicationPrefix+s.Origin.Application)
		}
		d[source] = append(d[source], users...)
		// A running application gets all of its data or none. A recovery restores whatever it can.
		if r.ID != st.Swarm.Epoch && (s.Kind == document.RestoreVolume || r.Replace) {
			d.addMutual(source, users...)
		}
		if r.Dump != nil { // loading a dump starts its database server
			d.addMutual(source, ServicePrefix+r.Dump.Service)
		}
		for _, inner := range p.Steps[s.ID:] { // an inner source would make the outer target look non-empty
			if isTargetInside(inner, s) {
				d[source] = append(d[source], RestoredSourceID(inner))
			}
		}
	}
	return d
}

// isTargetInside reports whether the target of inner is inside the directory that outer restores. On a share, the
// steps' nodes may differ.
func isTargetInside(inner, outer document.Step) bool {
	dir := outer.DataRestore.Path
	if inner.Kind != document.RestoreVolume || dir == "" {
		return false
	}
	isOnSameDisk := inner.Node == outer.Node || inner.DataRestore.Outer != ""
	return isOnSameDisk && state.IsPathWithin(cmp.Or(inner.DataRestore.Path, inner.DataRestore.Outer), dir)
}

// addMutual records a mutual dependency between part and each of the others.
func (d DependentIDsByID) addMutual(part string, others ...string) {
	for _, other := range others {
		d[part], d[other] = append(d[part], other), append(d[other], part)
	}
}

// WithTransitiveDependents returns the sorted IDs of the failed parts and of everything that depends on them, directly
// or indirectly.
func (d DependentIDsByID) WithTransitiveDependents(failed ...string) []string {
	parts := slices.Clone(failed)
	for i := 0; i < len(parts); i++ {
		parts = lists.AppendIfAbsent(parts, d[parts[i]]...)
	}
	return lists.SortedUnique(parts)
}

// mayNeedSource reports whether the workload needs the source that a step restores. A workload of an unknown application
// is assumed to need it.
func (w workload) mayNeedSource(s document.Step, st *state.State, aliases map[string][]string) bool {
	r := s.DataRestore
	isElsewhere := w.node != "" && w.node != s.Node && !slices.Contains(s.With, w.node)
	switch {
	case w.node != "" && r.Dump != nil: // a container reaches a database by the network
		return w.application == ""
	case isElsewhere:
		return false
	case w.application == "":
		return true
	case s.Kind == document.LoadImage && state.TagForRestoredImage(w.spec.Image) == restoredImageTag(st, r.Backup, r.Name):
		return true
	}
	return restoring.Standing{Aliases: aliases}.Needs(&w.spec, r)
}

// servicesAffectedByPlan returns the services that a plan stops, creates or waits for.
func servicesAffectedByPlan(p *document.Plan, swarm *state.Swarm) (list []workload) {
	var names, created, applications []string
	for _, s := range swarm.Services {
		if s.Waits != "" && p.Recovery != nil {
			names = append(names, s.Name)
		}
	}
	for _, s := range p.Steps {
		created = append(created, FilterAndTrimPrefix(SourceAndWorkloadIDs(s), ServicePrefix)...)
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
	applications = lists.SortedUnique(applications)
	slices.Reverse(applications) // shop_eu before shop
	for _, name := range lists.SortedUnique(append(names, created...)) {
		if a := swarm.Application(name); a != nil {
			list = append(list, workload{id: ServicePrefix + name, application: cmp.Or(a.Stack, name), spec: *a})
		} else if slices.Contains(created, name) {
			owner := lists.Find(applications, func(stack string) bool { return strings.HasPrefix(name+"_", stack+"_") })
			list = append(list, workload{id: ServicePrefix + name, application: owner, spec: state.Application{Name: name}})
		}
	}
	return list
}

// standaloneContainersInPlan returns the standalone containers that a plan acts on. Their details come from the
// backups, because a run does not observe an engine's containers.
func standaloneContainersInPlan(p *document.Plan, st *state.State) (list []workload) {
	for _, s := range p.Steps {
		for _, c := range s.Containers {
			id := state.ContainerID(c.Name, s.Node)
			w := workload{id: id, node: s.Node, spec: state.Application{Name: c.Name}}
			for _, repository := range st.Repositories {
				for i := range repository.Backups {
					b := &repository.Backups[i]
					if held := b.Container(cmp.Or(c.Source, id)); held != nil &&
						b.ID >= cmp.Or(c.Backup, s.DataRestore.Backup) {
						w.application, w.spec.Image = held.Application, cmp.Or(w.spec.Image, held.Image)
						w.spec.Mounts = lists.AppendIfAbsent(w.spec.Mounts, held.Mounts...)
					}
				}
			}
			list = append(list, w)
		}
	}
	return list
}

// BuildUnfinishedRestoreRecord returns the record that the swarm keeps of the unfinished restore with the given ID. One plan may
// continue several restores.
func BuildUnfinishedRestoreRecord(p *document.Plan, id string) (r state.RestoreRecord) {
	backups, targets, replayTo := map[string]string{}, map[string]string{}, map[string]time.Time{}
	for _, s := range p.Steps {
		d := s.DataRestore
		if d == nil || d.ID != id {
			continue
		}
		if s.Kind == document.Quiesce && p.StopsOldSwarm(s) {
			r.ID, r.Backup, r.Repository, r.Sources = id, d.Backup, s.Repository, []string{state.SwarmPart}
		}
		if len(d.Newer) > 0 {
			r.Newer = d.Newer
		}
		if isOfRecovery := p.Recovery != nil || id == p.Epoch; isOfRecovery || len(d.Newer) > 0 {
			r.NewerSpecs = slices.ContainsFunc(p.Steps, document.Step.BringsObjects)
		}
		if s.Kind == document.RestoreContainers {
			sources := lists.Map(s.Containers, func(c document.ContainerWork) string { return c.Source })
			r.ID, r.Repository = d.ID, s.Repository
			r.Sources = append(r.Sources, sources...)
			r.Gone = append(r.Gone, sources...)
		}
		if !s.RestoresSource() {
			if r.ID != "" { // a source may come from an earlier backup than the restore's own
				r.Backup = d.Backup
			}
			continue
		}
		source := d.Kind + "." + d.Name
		r.ID, r.Backup, r.Repository, r.Replace = d.ID, d.Backup, s.Repository, d.Replace
		r.Sources = append(r.Sources, source)
		backups[source] = d.Backup
		targets[source] = s.Node
		r.Targets = targets
		if d.Gone {
			r.Gone = append(r.Gone, source)
		}
		for _, replay := range d.Replays {
			replayTo[replay.Database] = replay.Target
			r.ReplayTo = replayTo
		}
	}
	if d := restoreWithPostponedData(p, id); d != nil {
		r.ID, r.Backup, r.Repository = id, d.Backup, cmp.Or(r.Repository, d.Postponed.Repository)
		r.Excluded = slices.Concat(d.Postponed.Sources, d.Postponed.Containers)
		r.Sources, r.Gone = append(r.Sources, r.Excluded...), append(r.Gone, r.Excluded...)
	}
	// A source of an application in Newer may still come from the restore's own backup, whose WAL leads further.
	isImplied := func(_, backup string) bool { return backup == r.Backup && len(r.Newer) == 0 }
	if maps.DeleteFunc(backups, isImplied); len(backups) > 0 {
		r.Borrowed = backups
	}
	r.Stopped = TemporarilyStoppedContainerIDs(p, id)
	if p.Rollback != nil {
		r.Rollback = &state.RollbackRecord{ID: p.Rollback.ID, Parts: p.Rollback.Parts}
		if len(r.Sources) == 0 {
			r.ID, r.Backup = id, p.Rollback.Backup
			r.Repository, r.Sources = serviceIDsWithRestoredSpecs(p)
		}
	}
	return r
}

// serviceIDsWithRestoredSpecs returns the IDs of the services whose specs a plan restores, and the repository that
// holds the specs. The swarm's record of a rollback lists them if the rollback restores nothing else.
func serviceIDsWithRestoredSpecs(p *document.Plan) (repository string, parts []string) {
	for _, s := range p.Steps {
		if s.Kind == document.UpdateService {
			repository, parts = s.Repository, append(parts, s.Objects.Kind+"."+s.Objects.Objects[0].Name)
		}
	}
	return repository, parts
}

func ContainerNames(list []document.ContainerWork) []string {
	return lists.Map(list, func(c document.ContainerWork) string { return c.Name })
}

// TemporarilyStoppedContainerIDs returns the IDs of the containers that a restore stops, and has to start again.
func TemporarilyStoppedContainerIDs(p *document.Plan, restore string) (ids []string) {
	for _, s := range p.Steps {
		for _, c := range s.Containers {
			if s.Kind == document.StopContainers && s.DataRestore.ID == restore && c.Start {
				ids = append(ids, state.ContainerID(c.Name, s.Node))
			}
		}
	}
	return ids
}

// LeavesContainerStopped reports whether the step stops the named container on the node without starting it again.
func LeavesContainerStopped(s document.Step, name, node string) bool {
	isListed := slices.ContainsFunc(s.Containers, func(c document.ContainerWork) bool { return c.Name == name && !c.Start })
	return s.Kind == document.StopContainers && s.Node == node && isListed
}

// UnrestoredContainersToRestart returns the names of the containers that a rollback has stopped but does not restore. They
// start together with the containers that the step restores, which may depend on them.
func UnrestoredContainersToRestart(p *document.Plan, s document.Step) (names []string) {
	if p.Rollback == nil {
		return nil
	}
	for _, id := range TemporarilyStoppedContainerIDs(p, s.DataRestore.ID) {
		name, node := state.SplitContainerID(id)
		isAdded := slices.ContainsFunc(p.Steps, func(o document.Step) bool { return LeavesContainerStopped(o, name, node) })
		if node == s.Node && !isAdded && !slices.Contains(ContainerNames(s.Containers), name) {
			names = append(names, name)
		}
	}
	return names
}
