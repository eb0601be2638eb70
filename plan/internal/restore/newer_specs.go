package restore

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// newerSpecs compares the specs of applications in their newer backup with those of the recovered swarm. It returns
// the objects that differ, or why those can't come back. all is the composed backup.
func (p *Planner) newerSpecs(n newer, all *lineage.Candidate) (*objectsBack, string) {
	apart := *p // the refusals of this comparison must not stop the recovery
	apart.plan = &document.Plan{}
	parts, u := apart.opened(cluster.Goal{}, n.Candidate)
	if u != nil {
		if p.plan.Opens = cmp.Or(p.plan.Opens, apart.plan.Opens); parts != nil {
			return nil, "That backup can't be opened: " + words.Sentence(parts.Problem.Text)
		}
		return nil, "That backup was not opened."
	}
	apart.in.Only = lists.Map(n.applications, func(name string) string { return ApplicationPrefix + name })
	apart.in.Exclude = []string{state.DataVolume + ".*"} // the recovery judges the volumes
	for _, s := range parts.Held {
		if s.Finished || applicationOf(s).IsJob() { // it would run again
			apart.in.Exclude = append(apart.in.Exclude, s.Part())
		}
	}
	b := &objectsBack{Planner: &apart, parts: parts, from: n.Candidate, to: &data.Target{}, withData: true}
	if b.choose(); b.refused {
		return nil, apart.plan.Unmet[0].Reason
	}
	isStored := func(s state.Spec) bool {
		return slices.ContainsFunc(all.Backup.Data, func(d state.BackupData) bool { return d.Image != nil && d.Image.Reference == applicationOf(s).Image })
	}
	for _, o := range b.updated {
		if isStored(o.now) && !isStored(o.Spec) && !state.IsPinned(applicationOf(o.Spec).Image) {
			return nil, "That backup lacks the new image of " + o.Name + "."
		}
	}
	return b, ""
}

// defineNewer adds the specs of the newer backups to a recovery or its continuation, or says why it can't. Services
// are updated before any source is restored, while they are withheld. New ones are made once the data are back.
func (p *Planner) defineNewer(r *data.Restore) string {
	hasBegun := slices.ContainsFunc(r.From.Backup.Data, func(d state.BackupData) bool { return p.data.IsBack(r.ID, d.ID()) })
	for _, n := range p.newer {
		b, why := p.newerSpecs(n, r.From)
		if b == nil {
			return why
		}
		b.through, r.Objects = r.Through, cmp.Or(r.Objects, &data.Objects{})
		removed := b.removedServices(r.To)
		if hasBegun { // a service that runs again was updated, and has been adapted since
			b.updated = lists.Filter(b.updated, func(o objectMade) bool { return slices.Contains(r.Withheld, o.Name) })
			removed = lists.Filter(removed, func(name string) bool { return slices.Contains(r.Withheld, name) }) // others may be new
		}
		b.describeIn(r.To, removed)
		b.withhold(r)
		isNew := func(o objectMade) bool { return isService(o.Spec) && o.now.Name == "" }
		if len(removed) > 0 {
			r.Objects.First.Steps = append(r.Objects.First.Steps, stopServices(*r, removed, "backup "+n.Backup.ID+" does not have any more"))
		}
		for _, d := range b.objectSteps(func(o objectMade) bool { return !isNew(o) }) {
			if o := &d.Step.Objects.Objects[0]; d.Step.Kind == document.UpdateService {
				o.Version, o.Replaces, d.Step.Risk, d.Changes = 0, state.AnySpec, document.Safe, ""
				d.Step.Reason = "Gives " + o.Name + " its newer spec."
			}
			r.Objects.First.Steps = append(r.Objects.First.Steps, d)
		}
		for _, o := range lists.Filter(b.made, isNew) {
			list := &r.Objects.Rest
			if slices.ContainsFunc(r.List, func(d data.Restored) bool { return d.IsDump() && d.Place.Dump.Service == o.Name }) {
				list = &r.Objects.Servers
			}
			o.home = recoveredHome(*r, applicationOf(o.Spec))
			list.Steps, list.Adapted = append(list.Steps, b.create(o.Kind, []objectMade{o})), append(list.Adapted, o.Name)
		}
		p.plan.Hazards = append(p.plan.Hazards, b.plan.Hazards...)
	}
	return ""
}

// chooseRecoveredImages decides how some services, and the new ones, get the images that they ran in their own backups.
func (p *Planner) chooseRecoveredImages(r data.Restore, names []string) {
	objects := cmp.Or(r.Objects, &data.Objects{})
	names = slices.Concat(names, objects.Servers.Adapted, objects.Rest.Adapted)
	for _, n := range p.newer {
		own := *n.Backup
		own.Data, own.Stored = r.From.Backup.Data, r.From.Backup.Stored // an older backup may hold the image
		p.data.ChooseImages(&lineage.Candidate{Backup: &own, Repository: n.Repository}, r.To, lists.Filter(names, func(name string) bool {
			a := state.FindApplication(r.To.Services, name)
			return a != nil && slices.Contains(n.applications, cmp.Or(a.Stack, a.Name))
		}), nil)
	}
	p.data.ChooseImages(r.From, r.To, names, nil)
	for _, d := range slices.Concat(objects.Servers.Steps, objects.Rest.Steps) {
		o := &d.Step.Objects.Objects[0]
		o.Image = p.plan.ImageOf(o.Name).Pin
	}
}

// removedServices returns the applications' services that the newer backup lacks.
func (b *objectsBack) removedServices(to *data.Target) (names []string) {
	for _, a := range to.Services {
		if b.wantsApplication(cmp.Or(a.Stack, a.Name)) && !a.IsJob() && find(b.parts.Held, "service."+a.Name) == nil {
			names = append(names, a.Name)
		}
	}
	return names
}

// describeIn makes a target list the services as they are after the steps.
func (b *objectsBack) describeIn(to *data.Target, removed []string) {
	defined := b.services()
	to.Services = lists.Filter(to.Services, func(a state.Application) bool {
		return !slices.Contains(removed, a.Name) && !slices.ContainsFunc(defined, func(o *state.Application) bool { return o.Name == a.Name })
	})
	for _, a := range defined {
		a.Replicas = uint64(len(a.Tasks))
		to.Services = append(to.Services, *a)
	}
	slices.SortFunc(to.Services, func(x, y state.Application) int { return strings.Compare(x.Name, y.Name) })
}

// withhold makes the updated services wait for their applications' data. Their former specs may mount none.
func (b *objectsBack) withhold(r *data.Restore) {
	for i, d := range r.List {
		for _, o := range b.updated {
			if slices.Contains(b.ownersOf(r.From.Backup, d.Held, r.To.Services), ownerOf(o.Spec)) {
				r.List[i].Place.Quiesce = lists.AppendNew(r.List[i].Place.Quiesce, o.Name)
			}
		}
	}
}

// recoveredHome returns the node with the data of a new service, "" where the swarm may choose. It names the node
// by its hostname, because the node may get a new ID.
func recoveredHome(r data.Restore, a *state.Application) string {
	if a.Mode != state.ModeReplicated || len(a.Tasks) != 1 || len(r.To.Takers(a)) < 2 {
		return ""
	}
	for _, n := range r.To.Takers(a) {
		hasData := func(d data.Restored) bool { return d.Node == n.Declared && !d.Held.Shared && data.Uses(a, &d.Place) }
		if n.ID == a.Tasks[0].NodeID || slices.ContainsFunc(r.List, hasData) {
			return string(state.HomeNamed(n.Hostname))
		}
	}
	return ""
}
