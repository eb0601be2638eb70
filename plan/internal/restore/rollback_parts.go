package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// This file finds the parts of a backup that application.NAME stands for.

// ApplicationPrefix begins the name of a stack, a Compose project, or a service or container on its own.
const ApplicationPrefix = "application."

func isApplication(part string) bool { return strings.HasPrefix(part, ApplicationPrefix) }

// ownerOf returns the application of an object, "" for none.
func ownerOf(s state.Spec) string {
	if s.Kind == "service" {
		return cmp.Or(s.Stack(), s.Name)
	}
	return s.Stack()
}

func isService(s state.Spec) bool { return s.Kind == "service" }

// wantsApplication reports whether -only names an application, and -exclude does not.
func (p *Planner) wantsApplication(name string) bool {
	return name != "" && p.in.request().Names(ApplicationPrefix+name)
}

// latestOfApplications returns the newest backup without a doubtful copy of the applications' data, else the newest.
// The blocks that take most of them count. What an old backup holds never makes it the better one.
func (p *Planner) latestOfApplications() (*lineage.Candidate, string) {
	takesApplications := func(b *state.Backup) bool {
		block := p.cluster.Declared.Backup(b.Backup)
		return block != nil && block.Applications != nil || slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Found })
	}
	takesData := func(b *state.Backup) bool {
		block := p.cluster.Declared.Backup(b.Backup)
		return block != nil && len(block.Data) > 0
	}
	good := func(takes lineage.Want) lineage.Want {
		return func(b *state.Backup) bool { return takes(b) && len(p.flawedCopies(b)) == 0 }
	}
	c, why := p.latest(p.selector, good(takesApplications), takesApplications, good(takesData), takesData)
	if c == nil && why == "" {
		return p.NewestBackup(false)
	}
	if c != nil {
		p.warnOfPassedOver(c.Backup)
	}
	return p.FirstCopy(c), why
}

// flawedCopies returns the IDs of the applications' sources that are missing or doubtful in a backup.
func (p *Planner) flawedCopies(b *state.Backup) (ids []string) {
	for _, held := range b.Data {
		isOthersLoss := b.Grade(held.ID()) == state.GradeSuspect && held.For(p.wantsApplication).Grade().IsTrusted()
		if b.Grade(held.ID()).IsTrusted() || isOthersLoss || state.NamedBy(p.in.Exclude, held.ID()) {
			continue
		}
		place, _ := p.cluster.PlaceOf(b, held) // a manifest names no application of a declared source
		if slices.ContainsFunc(slices.Concat([]string{held.Application}, held.OtherApplications, place.Applications), p.wantsApplication) {
			ids = append(ids, held.ID())
		}
	}
	return ids
}

// warnOfPassedOver names the newest backup that latest has passed over for its data.
func (p *Planner) warnOfPassedOver(used *state.Backup) {
	newer := lists.Pointer(p.choice.Newer, func(c *lineage.Candidate) bool { return len(p.flawedCopies(c.Backup)) > 0 })
	if newer == nil {
		return
	}
	p.plan.Hazards = lists.AppendNew(p.plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
		Text: fmt.Sprintf("Uses backup %s (%s old). The newer %s has no good copy of %s.",
			used.ID, words.Span(p.in.Now.Sub(used.TakenAt)), newer.Backup.ID, words.Some(p.flawedCopies(newer.Backup))),
		Remedy: "To use that one anyway: -restore=" + newer.Backup.ID})
}

// heldApplications returns the names of the backup's applications, sorted. A partial one has the specs of others too.
func (b *objectsBack) heldApplications() []string {
	names := lists.Map(lists.Filter(b.parts.Held, isService), ownerOf)
	for _, c := range b.from.Backup.Containers {
		names = append(names, c.Application)
	}
	return lists.Filter(lists.Set(names), func(name string) bool { return state.Includes(b.from.Backup.Only, name) })
}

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

// unknownApplications refuses the patterns that name no application of the backup.
func (b *objectsBack) unknownApplications() *cluster.Unmet {
	held := b.heldApplications()
	unknown := lists.Filter(b.in.Only, func(part string) bool {
		return isApplication(part) && !slices.ContainsFunc(held, func(name string) bool { return state.NamedBy([]string{part}, ApplicationPrefix+name) })
	})
	if len(unknown) == 0 {
		return nil
	}
	has := "It has no application at all."
	if len(held) > 0 {
		has = "It has " + words.Few(held, MostApplications) + "."
	}
	remedy := "Name one of those, or another backup: requeen backup list"
	typed := strings.TrimPrefix(unknown[0], ApplicationPrefix)
	if similar := lists.Filter(held, func(name string) bool { return strings.Contains(name, typed) }); len(similar) > 0 {
		remedy = "Did you mean -only=" + ApplicationPrefix + strings.Join(similar, " or -only="+ApplicationPrefix) + "?"
	}
	return &cluster.Unmet{Code: diag.PartUnfit, About: b.goal, Reason: fmt.Sprintf("Backup %s does not hold %s. %s", b.parts.Backup, words.List(unknown), has), Remedy: remedy}
}

// MostApplications is how many names of applications a message lists.
const MostApplications = 50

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

// liveContainer is a container outside the swarm with its node.
type liveContainer struct {
	*state.LocalContainer
	node *cluster.Node
}

func (c liveContainer) id() string { return state.ContainerID(c.Name, c.node.Declared.Name) }

// liveContainers returns the containers outside the swarm, of the nodes that were observed.
func (p *Planner) liveContainers() (list []liveContainer) {
	for _, n := range p.cluster.Nodes {
		if n.Host.Storage == nil {
			continue
		}
		for i := range n.Host.Storage.Containers {
			if c := &n.Host.Storage.Containers[i]; c.IsStandalone() {
				list = append(list, liveContainer{c, n})
			}
		}
	}
	return list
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
