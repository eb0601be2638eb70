package restore

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/selection"
)

// A recovery takes the swarm from a backup of all applications. An application that a newer partial backup holds
// comes from that one: its sources, images and containers, and its specs.

// newer is a partial backup, and the applications that come from it.
type newer struct {
	*lineage.Candidate
	applications []string
}

// has reports whether a service comes from the backup.
func (n newer) has(a state.Application) bool {
	return slices.Contains(n.applications, cmp.Or(a.Stack, a.Name))
}

// WithNewer returns the backup of a swarm with each application as its newest good backup has it. A backup that is
// named by its ID stays as it is.
func (p *Planner) WithNewer(base *lineage.Candidate) *lineage.Candidate {
	services := cmp.Or(base.Backup.Opening.Content(), &state.Store{}).Applications
	p.chooseNewer(base, services, func(n newer) string {
		c := p.composed(base, []newer{n}, services)
		if _, u := p.places.Recoverable(c, func(id string) bool { return c.Backup.Source(id).Earlier == n.Backup.ID && p.places.ComesAlong(c)(id) }); u != nil {
			return u.Reason
		}
		_, why := p.newerSpecs(n, c)
		return why
	})
	return p.withServers(p.composed(base, p.newer, services))
}

// chooseNewer finds the newest good partial backup of each application. obstacle says why an application can't come
// from a backup, or returns "".
func (p *Planner) chooseNewer(base *lineage.Candidate, services []state.Application, obstacle func(newer) string) {
	if !p.finder.MeansLatest() {
		return
	}
	var searched, chosen []string
	failures := map[string]int{}
	for _, c := range p.finder.All() {
		b := c.Backup
		isNewer := b.Epoch == base.Backup.Epoch && b.TakenAt.After(base.Backup.TakenAt) && p.finder.Admits(b)
		if !b.IsPartial() || !isNewer || slices.Contains(searched, b.ID) {
			continue
		}
		searched = append(searched, b.ID)
		n := newer{Candidate: p.finder.UsableCopy(&c)}
		for _, name := range p.applicationsIn(n.Backup, services) {
			if slices.Contains(chosen, name) {
				continue
			}
			why := cmp.Or(p.finder.Unreadable(n.Candidate), p.flawOf(name, n.Backup, base.Backup, services))
			if why == "" {
				why = obstacle(newer{n.Candidate, []string{name}})
			}
			if why == "" {
				n.applications, chosen = append(n.applications, name), append(chosen, name)
			} else if failures[name]++; failures[name] == 1 {
				p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
					Text:   fmt.Sprintf("%s does not come from its newest backup, %s (%s old). %s", name, n.Backup.ID, words.Span(p.In.Now.Sub(n.Backup.TakenAt)), why),
					Remedy: fmt.Sprintf("Keep it from being pruned: requeen backup pin %s. To use it after this plan: requeen apply -restore=%[1]s -only=%s", n.Backup.ID, selection.ApplicationPrefix+name)})
			}
		}
		if len(n.applications) > 0 {
			p.newer = append(p.newer, n)
		}
	}
}

// ownersOf returns the applications of a backup that use one of its sources. A manifest names only those of a found source.
func (p *common) ownersOf(b *state.Backup, held state.BackupData, services []state.Application) []string {
	names := append([]string{held.Application}, held.OtherApplications...)
	place, _ := p.Cluster.Locator.PlaceOf(b, held)
	for i := range services {
		if a := &services[i]; (!held.Found || held.Image != nil) && usesSource(a, held, place) {
			names = append(names, cmp.Or(a.Stack, a.Name))
		}
	}
	return lists.Filter(names, func(name string) bool { return name != "" && state.Includes(b.Only, name) })
}

// applicationsIn returns the applications of which a backup lists a wanted source or container, sorted.
func (p *Planner) applicationsIn(b *state.Backup, services []state.Application) (names []string) {
	for _, held := range b.Data {
		if p.WantsPart(held.ID()) {
			names = append(names, p.ownersOf(b, held, services)...)
		}
	}
	for _, c := range b.Containers {
		if p.WantsPart(c.ID()) {
			names = append(names, c.Application)
		}
	}
	for _, a := range services { // after a rollback, only a quick backup has the specs of an application without data
		name := cmp.Or(a.Stack, a.Name)
		if b.Kind == state.KindQuick && state.Includes(b.Only, name) && len(p.In.Only)+len(p.In.Exclude) == 0 {
			names = append(names, name)
		}
	}
	return lists.Set(names)
}

// flawOf says why b is a worse backup of an application than base, or returns "".
func (p *Planner) flawOf(name string, b, base *state.Backup, services []state.Application) string {
	if fault := lineage.Fault(b, p.In.Now); fault != "" {
		return "That backup is passed over: " + words.Sentence(fault)
	}
	isOwn := func(in *state.Backup, d state.BackupData) bool {
		return p.WantsPart(d.ID()) && slices.Contains(p.ownersOf(in, d, services), name)
	}
	for _, d := range b.Data {
		old := base.CopyOf(d)
		if isWorse := old != nil && (d.Missing || !p.finder.Serves(b, d) && p.finder.Serves(base, *old)); isWorse && isOwn(b, d) {
			return "That backup has no good copy of " + d.ID() + "."
		}
	}
	for _, d := range base.Data { // an older dump would be fed over the newer files
		if isOlderDump := d.Dump != nil && !d.Missing && !b.Holds(d.ID()); isOlderDump && isOwn(base, d) && !p.places.IsRedundant(b, d, p.WantsPart) {
			return "That backup lacks " + d.ID() + "."
		}
	}
	for _, c := range b.Containers {
		if c.Missing && c.Application == name {
			return "That backup lacks " + c.ID() + "."
		}
	}
	return ""
}

// composed returns base with the parts of newer backups, which are listed newest first. A source that several
// applications share comes from the newest of their backups. One that only base holds stays.
func (p *Planner) composed(base *lineage.Candidate, list []newer, services []state.Application) *lineage.Candidate {
	b := *base.Backup
	for _, n := range slices.Backward(list) {
		isTaken := func(name string) bool { return slices.Contains(n.applications, name) }
		taken := state.Backup{Data: lists.Filter(n.Backup.Data, func(d state.BackupData) bool {
			owners := p.ownersOf(n.Backup, d, services)
			return !d.Missing && (len(owners) == 0 && p.finder.Serves(n.Backup, d) || slices.ContainsFunc(owners, isTaken))
		})}
		b.Data = lists.Filter(b.Data, func(old state.BackupData) bool { return taken.CopyOf(old) == nil })
		for _, d := range taken.Data {
			b.Data = append(b.Data, latest.Borrow(&b, n.Backup, d))
		}
		for _, d := range n.Backup.Data { // a new source that could not be read is reported as lacking
			if isUnlisted := b.Source(d.ID()) == nil && b.CopyOf(d) == nil; d.Missing && isUnlisted && isTaken(d.Application) {
				b.Data = append(b.Data, latest.Borrow(&b, n.Backup, d))
			}
		}
		b.Excluded = slices.Concat(b.Excluded, lists.Filter(n.Backup.Excluded, func(e state.ExcludedPath) bool {
			isListed := slices.ContainsFunc(b.Excluded, func(o state.ExcludedPath) bool { return o.Path == e.Path && o.Node == e.Node })
			return !isListed && !slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.RealPath() != "" && state.Within(e.RealPath(), d.RealPath()) })
		}))
		b.Containers = lists.Filter(b.Containers, func(c state.BackupContainer) bool {
			return !isTaken(c.Application) || !p.Data.Containers.CoversContainer(n.Backup, c)
		})
		for _, c := range n.Backup.Containers {
			if c.Earlier = n.Backup.ID; isTaken(c.Application) {
				b.Containers = append(b.Containers, c)
			}
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: base.Repository}
}

// withRecordedNewer returns the backup of an interrupted recovery with the newer parts that its record names, or why it can't.
func (p *Planner) withRecordedNewer(base *lineage.Candidate, r *cluster.PendingRestore) (*lineage.Candidate, string) {
	p.newer = nil
	for _, names := range words.Alike(slices.Sorted(maps.Keys(r.Newer)), func(name string) string { return r.Newer[name] }) {
		c, why := p.finder.BackupNamed(r.Newer[names[0]])
		if c == nil {
			return nil, why
		}
		p.newer = append(p.newer, newer{p.finder.UsableCopy(c), names})
	}
	slices.SortStableFunc(p.newer, func(a, b newer) int { return b.Backup.TakenAt.Compare(a.Backup.TakenAt) })
	c, why := p.finder.WithRecordedCopies(p.composed(base, p.newer, p.Cluster.Observed.Swarm.Applications), r)
	if c != nil && r.ID == p.Cluster.Observed.Swarm.Epoch {
		c = p.withServers(c)
	}
	return c, why
}

// noteNewer says in the plan and in the swarm's record which application comes from which backup.
func (p *Planner) noteNewer(r *data.Restore) {
	var sentences, older []string
	for _, n := range p.newer {
		for _, name := range n.applications {
			r.NoteNewer(name, n.Backup.ID)
			if p.wasRolledBack(name, n.Backup) {
				p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
					Text:   fmt.Sprintf("A rollback of %s began after backup %s was made. That backup may hold the release that was rolled back.", name, n.Backup.ID),
					Remedy: "If so, roll it back again after this plan: requeen apply -restore=ID -only=" + selection.ApplicationPrefix + name})
			}
		}
		if r.Objects != nil || slices.ContainsFunc(r.List, func(d data.Restored) bool { return d.Held.Earlier == n.Backup.ID }) {
			sentences = append(sentences, fmt.Sprintf("%s %s from backup %s (%s old).", words.Few(n.applications, selection.MostNamed), words.Plural(len(n.applications), "comes", "come"),
				n.Backup.ID, words.Span(p.In.Now.Sub(n.Backup.TakenAt))))
		}
	}
	for _, d := range r.List {
		isOfNewer := slices.ContainsFunc(p.ownersOf(r.From.Backup, d.Held, r.To.Services), func(name string) bool { return r.Newer[name] != "" })
		if isOfNewer && (d.Held.Earlier == "" || r.IsOlder(d.Held)) {
			older = append(older, d.Held.ID())
		}
	}
	for _, c := range r.From.Backup.Containers {
		if id := r.Newer[c.Application]; id != "" && c.Earlier != id && p.WantsPart(c.ID()) {
			older = append(older, c.ID())
		}
	}
	if len(older) > 0 {
		p.Hazard(diag.OlderHoldsData, 0, "", "Only an older backup has %s. The rest of the application comes from a newer one", words.Few(older, selection.MostNamed))
	}
	if len(sentences) > 0 {
		p.Hazard(diag.NewerBackupUsed, 0, "", "%s", strings.Join(sentences, " "))
	}
}

// wasRolledBack reports whether a rollback of an application began after a backup. No repository records the
// rollback's target, which may be that very backup.
func (p *Planner) wasRolledBack(name string, since *state.Backup) bool {
	return slices.ContainsFunc(p.Cluster.History.Manifests(), func(b state.Backup) bool {
		return b.IsUndo() && b.TakenAt.After(since.TakenAt) && state.NamedBy(b.Only, selection.ApplicationPrefix+name)
	})
}

// newerSpecs compares the specs of applications in their newer backup with those of the recovered swarm. It returns
// the objects that differ, or why those can't come back. all is the composed backup.
func (p *Planner) newerSpecs(n newer, all *lineage.Candidate) (*objectsBack, string) {
	b, why := p.specsFrom(n.Candidate, lists.Map(n.applications, func(name string) string { return selection.ApplicationPrefix + name }))
	if b == nil {
		return nil, why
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

// specsFrom compares parts of another backup with the recovered swarm. It returns the objects that differ, or why those
// can't come back.
func (p *Planner) specsFrom(c *lineage.Candidate, only []string) (*objectsBack, string) {
	apart := p.withScratchPlan() // the refusals of this comparison must not stop the recovery
	parts, u := apart.search.Opened(cluster.Goal{}, c)
	if u != nil {
		if p.Plan.Opens = cmp.Or(p.Plan.Opens, apart.Plan.Opens); parts != nil {
			return nil, "That backup can't be opened: " + words.Sentence(parts.Problem.Text)
		}
		return nil, "That backup was not opened."
	}
	apart.In.Only = only
	apart.In.Exclude = []string{state.DataVolume + ".*"} // the recovery judges the volumes
	for _, s := range parts.Held {
		if s.Finished || applicationOf(s).IsJob() { // it would run again
			apart.In.Exclude = append(apart.In.Exclude, s.Part())
		}
	}
	b := &objectsBack{common: apart, parts: parts, from: c, to: &data.Target{}, withData: true}
	if b.choice().choose(); b.refused {
		return nil, apart.Plan.Unmet[0].Reason
	}
	return b, ""
}

// defineNewer adds the specs of the newer backups to a recovery or its continuation, or says why it can't. Services
// are updated before any source is restored, while they are withheld. New ones are made once the data are back.
func (p *Planner) defineNewer(r *data.Restore) string {
	hasBegun := slices.ContainsFunc(r.From.Backup.Data, func(d state.BackupData) bool { return p.places.IsBack(r.ID, d.ID()) })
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
		if len(removed) > 0 {
			r.Objects.First.Steps = append(r.Objects.First.Steps, stopServices(*r, removed, "backup "+n.Backup.ID+" does not have any more"))
		}
		b.defineFirst(r, "its newer spec")
		for _, o := range lists.Filter(b.made, isNewService) {
			list := &r.Objects.Rest
			if slices.ContainsFunc(r.List, func(d data.Restored) bool { return d.IsDump() && d.Place.Dump.Service == o.Name }) {
				list = &r.Objects.Servers
			}
			o.home = recoveredHome(p.Cluster.Observed, *r, applicationOf(o.Spec))
			list.Steps, list.Adapted = append(list.Steps, b.writer().create(o.Kind, []objectMade{o})), append(list.Adapted, o.Name)
		}
		p.Plan.Hazards = append(p.Plan.Hazards, b.Plan.Hazards...)
	}
	return ""
}

func isNewService(o objectMade) bool { return selection.IsService(o.Spec) && o.now.Name == "" }

// defineFirst adds the steps that update withheld services, and make what those need. which names the spec.
func (b *objectsBack) defineFirst(r *data.Restore, which string) {
	for _, d := range b.writer().objectSteps(func(o objectMade) bool { return !isNewService(o) }) {
		if o := &d.Step.Objects.Objects[0]; d.Step.Kind == document.UpdateService {
			o.Version, o.Replaces, d.Step.Risk, d.Changes = 0, state.AnySpec, document.Safe, ""
			d.Step.Reason = "Gives " + o.Name + " " + which + "."
		}
		r.Objects.First.Steps = append(r.Objects.First.Steps, d)
	}
}

// originOf returns the backup whose spec a recovery gives a service.
func (p *Planner) originOf(r data.Restore, a state.Application) *lineage.Candidate {
	return cmp.Or(p.serverOrigins[a.Name], lists.Find(p.newer, func(n newer) bool { return n.has(a) }).Candidate, r.From)
}

// chooseRecoveredImages decides how some services, and the new ones, get the images that they ran in their own backups.
func (p *Planner) chooseRecoveredImages(r data.Restore, names []string) {
	objects := cmp.Or(r.Objects, &data.Objects{})
	names = slices.Concat(names, objects.Servers.Adapted, objects.Rest.Adapted)
	services := lists.Filter(r.To.Services, func(a state.Application) bool { return slices.Contains(names, a.Name) })
	for _, group := range words.Alike(services, func(a state.Application) string { return p.originOf(r, a).Backup.ID }) {
		origin := p.originOf(r, group[0])
		own := *origin.Backup
		own.Data, own.Stored = r.From.Backup.Data, r.From.Backup.Stored // another backup may hold the image
		p.images.ChooseImages(&lineage.Candidate{Backup: &own, Repository: origin.Repository}, r.To, lists.Map(group, func(a state.Application) string { return a.Name }), nil)
	}
	for _, d := range slices.Concat(objects.Servers.Steps, objects.Rest.Steps) {
		o := &d.Step.Objects.Objects[0]
		o.Image = p.Plan.ImageOf(o.Name).Pin
	}
}

// removedServices returns the applications' services that the newer backup lacks.
func (b *objectsBack) removedServices(to *data.Target) (names []string) {
	for _, a := range to.Services {
		if b.WantsApplication(cmp.Or(a.Stack, a.Name)) && !a.IsJob() && selection.Find(b.parts.Held, "service."+a.Name) == nil {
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
			if slices.Contains(b.ownersOf(r.From.Backup, d.Held, r.To.Services), selection.OwnerOf(o.Spec)) {
				r.List[i].Place.Quiesce = lists.AppendNew(r.List[i].Place.Quiesce, o.Name)
			}
		}
	}
}

// recoveredHome returns the node with the data of a new service, "" where the swarm may choose. The node
// may get a new ID.
func recoveredHome(st *state.State, r data.Restore, a *state.Application) string {
	if a.Mode != state.ModeReplicated || len(a.Tasks) != 1 || len(r.To.Takers(a)) < 2 {
		return ""
	}
	for _, n := range r.To.Takers(a) {
		hasData := func(d data.Restored) bool { return d.Node == n.Declared && !d.Held.Shared && data.Uses(a, &d.Place) }
		isNamesake := func(o data.TargetNode) bool { return o.ID != n.ID && strings.EqualFold(o.Hostname, n.Hostname) }
		switch {
		case n.ID != a.Tasks[0].NodeID && !slices.ContainsFunc(r.List, hasData):
		case !st.IsHostnameShared(n.Hostname) && !slices.ContainsFunc(r.To.Nodes, isNamesake):
			return string(state.HomeNamed(n.Hostname))
		case n.Declared != nil:
			return string(state.HomeOfBlock(n.Declared.Declared.Name))
		default: // no step makes it join again
			return n.ID
		}
	}
	return ""
}
