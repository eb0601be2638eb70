package restore

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/data"
)

// limitToHeld keeps a pattern from the applications that the backup does not hold, and returns those that it names.
func (b *objectsBack) limitToHeld() []string {
	held := b.heldApplications()
	for _, name := range slices.Concat(b.cluster.ApplicationNames(), lists.Map(b.parts.Held, ownerOf)) {
		if b.wantsApplication(name) && !slices.Contains(held, name) {
			b.in.Exclude = append(slices.Clone(b.in.Exclude), ApplicationPrefix+name)
		}
	}
	return lists.Filter(held, b.wantsApplication)
}

// heldUsers returns the services and containers of the backup that are rolled back. A container has its image and mounts.
func (b *objectsBack) heldUsers() (users []*state.Application) {
	for _, s := range b.parts.Held {
		if isService(s) && b.wantsApplication(ownerOf(s)) && !excluded(b.in.Exclude, s) {
			users = append(users, applicationOf(s))
		}
	}
	for _, c := range b.from.Backup.Containers {
		if b.wantsApplication(c.Application) && !state.NamedBy(b.in.Exclude, c.ID()) {
			users = append(users, &state.Application{Name: c.Name, Image: c.Image, Mounts: c.Mounts})
		}
	}
	return users
}

// isOfApplications reports whether a source of the backup belongs to the applications that are rolled back. A manifest
// says that only of a found source.
func (b *objectsBack) isOfApplications(held state.BackupData, users []*state.Application) bool {
	if held.Found && held.Image == nil {
		return b.wantsApplication(held.Application) || slices.ContainsFunc(held.OtherApplications, b.wantsApplication)
	}
	place, _ := b.cluster.PlaceOf(b.from.Backup, held)
	return slices.ContainsFunc(users, func(a *state.Application) bool { return usesSource(a, held, place) })
}

// usesSource reports whether a service runs an image, serves a dump, or mounts a place.
func usesSource(a *state.Application, held state.BackupData, place *cluster.Source) bool {
	switch {
	case held.Image != nil:
		return held.Image.Reference == a.Image
	case held.Dump != nil:
		return held.Dump.Service == a.Name
	}
	return place.Kind != "" && data.UsesAsData(a, place)
}

// expandApplications adds the applications' sources and containers to -only. Their objects are named already.
func (b *rollback) expandApplications() {
	backup, users := b.from.Backup, b.heldUsers()
	var own, ids []string
	for _, held := range backup.Data {
		if b.isOfApplications(held, users) && !state.NamedBy(b.in.Exclude, held.ID()) && !slices.Contains(b.divided, held.ID()) {
			own = append(own, held.ID())
		}
	}
	isOwn := func(id string) bool { return slices.Contains(own, id) }
	for _, held := range backup.Data {
		if isOwn(held.ID()) && b.data.IsNeeded(backup, held, isOwn) {
			ids = append(ids, held.ID())
		}
	}
	exclude := slices.Clone(b.in.Exclude)
	for _, held := range backup.Data { // a name without a node also names another application's copy on another node
		if state.NamedBy(ids, held.ID()) && !isOwn(held.ID()) && !b.wantsPart(held.ID()) {
			exclude = append(exclude, held.ID())
		}
	}
	for _, c := range backup.Containers {
		if b.wantsApplication(c.Application) {
			ids = append(ids, c.ID())
		}
	}
	b.in.Only, b.in.Exclude = slices.Concat(b.in.Only, ids), exclude
	b.resetData()
}

// addedServices returns the services of some applications that the backup lacks, and that are meant to have tasks.
func (b *objectsBack) addedServices(isOf func(application string) bool) (names []string) {
	for _, s := range b.parts.Live {
		if !isService(s) || !isOf(ownerOf(s)) || find(b.parts.Held, s.Part()) != nil || excluded(b.in.Exclude, s) {
			continue
		}
		a := b.cluster.Application(s.Name)
		isStopped := s.Fields["replicas"].Value == "0" || slices.Contains(s.Constraints, state.StoppedConstraint)
		if a != nil && !a.IsJob() && !a.Finished && !isStopped {
			names = append(names, s.Name)
		}
	}
	return names
}

// nodesOnOtherImage returns the nodes on which a service of some applications has the tag of a backup's image, and runs
// another image.
func (b *objectsBack) nodesOnOtherImage(reference string, isOf func(application string) bool) []*cluster.Node {
	runsOther := func(c state.LocalContainer) bool {
		a := b.cluster.Application(c.Service)
		isHeld := slices.ContainsFunc(b.from.Backup.Data, func(d state.BackupData) bool { return d.Image != nil && d.Image.ID == c.ImageID })
		return a != nil && a.Image == reference && c.Running && !isHeld && isOf(cmp.Or(a.Stack, a.Name))
	}
	return lists.Filter(b.cluster.Nodes, func(n *cluster.Node) bool {
		return !state.IsPinned(reference) && n.Host.Storage != nil && slices.ContainsFunc(n.Host.Storage.Containers, runsOther)
	})
}
