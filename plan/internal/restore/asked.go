package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// restoresAnonymous reports whether a step restores the volume that holds a database.
func (p *Planner) restoresAnonymous(db *cluster.AnonymousDatabase) bool {
	return slices.ContainsFunc(p.cluster.Sources, func(s *cluster.Source) bool {
		return s.Volume == db.Volume && s.IsAnonymous && p.restoresSource(state.BackupData{Kind: s.Kind, Name: s.Name})
	})
}

// restoreDataAsked plans the restore of data into a swarm that lives, of which nothing
// else is touched.
func (p *Planner) restoreDataAsked() {
	if p.swarm.IsBusy() {
		return
	}
	goal := cluster.Goal{Value: "restore data of backup " + p.in.Restore}
	if p.in.Restore == "latest" && p.RefusesClock(goal) {
		return
	}
	if p.refusesTwoVersions(goal) {
		return
	}
	c, why := p.AskedBackup()
	if c == nil {
		p.unmet(p.NoBackup(goal, why))
		return
	}
	if why := p.Unreadable(c); why != "" {
		p.unmet(cluster.Unmet{Code: diag.BackupUnfit, About: goal, Reason: why, Remedy: diag.Remedy(diag.BackupUnfit)})
		return
	}
	through := p.cluster.Through()
	if !p.cluster.Usable() || through == nil {
		p.unmet(cluster.Unmet{Code: diag.NotHealthy, About: goal, Reason: "No manager answers for the swarm, so the services that use the data can't be stopped.",
			Remedy: "Bring the swarm back first: requeen plan. Or restore the swarm together with its data: requeen plan -restore=" + c.Backup.ID})
		return
	}
	c, u := p.withRenamed(c, p.in.Only)
	if u != nil {
		p.unmet(p.withHolder(*u, c.Backup))
		return
	}
	c, unread := p.withGoneInner(c, nil)
	list, u := p.data.Restorable(c, func(id string) bool { return p.wantsPart(id) || isInner(c.Backup, id) })
	if u = cmp.Or(unread, u); u != nil {
		p.unmet(p.withHolder(*u, c.Backup))
		return
	}
	for i, d := range list {
		list[i].Fills = d.Held.Inside != nil && !p.wantsPart(d.Held.ID())
	}
	slices.SortStableFunc(list, func(x, y data.Restored) int { return fillRank(y) - fillRank(x) })
	if !data.Holds(c.Backup, p.wantsPart) {
		p.unmet(cluster.Unmet{Code: diag.DataUnfit, About: goal, Reason: fmt.Sprintf("Backup %s holds none of the data that you asked for. It holds %s.", c.Backup.ID, words.Few(data.PartsOf(c.Backup), data.MostParts)),
			Remedy: "Name something that it holds with -only, or leave out -exclude."})
		return
	}
	r := data.Restore{ID: p.data.NewRestoreID(c), From: c, List: list, To: p.data.LiveTarget(c.Backup), Replace: true, Through: through, Why: "You asked for a data restore"}
	r.Images = p.data.ImageLoads(c.Backup, r.To, p.wantsPart, true)
	var lacks []string
	if u = p.data.Former(goal, &r); u == nil {
		lacks, u = p.data.ChooseContainers(&r, func(c data.Container) bool { return p.in.request().Names(c.Held.ID()) })
	}
	if u == nil && len(lacks) == 0 {
		p.compareAsked(r, nil)
	}
	switch {
	case u != nil:
		p.unmet(*u)
	case len(lacks) > 0:
		p.unmet(cluster.Unmet{Code: diag.DataUnfit, About: goal, Reason: strings.Join(lacks, " "), Remedy: "Fix that, or leave the container out: -exclude=container.NAME"})
	case len(r.List)+len(r.Images)+len(r.Containers) > 0:
		p.data.RestoreSteps(r)
		p.newerPartialHazards(c.Backup, goodCopies(r.List, false))
	case slices.ContainsFunc(c.Backup.Containers, func(c state.BackupContainer) bool { return p.in.request().Names(c.ID()) }):
		p.AllThere = "the containers are as in backup " + c.Backup.ID
	default:
		p.AllThere = "every node that needs them has the images of backup " + c.Backup.ID
	}
}

// DataSummary names what is restored, and the steps in their order.
func (p *Planner) DataSummary() string {
	var parts, sources []string
	backup, at := "", 0
	for _, s := range p.plan.Steps {
		r := s.DataRestore
		if r == nil {
			continue
		}
		backup = r.Backup
		switch s.Kind {
		case document.RestoreVolume, document.LoadImage:
			if sources = append(sources, "restore "+r.Kind+"."+r.Name+" on "+s.Node); len(sources) == 1 {
				at = len(parts)
			}
			parts = append(parts, sources[len(sources)-1])
		case document.Quiesce:
			parts = append(parts, strings.TrimSpace("quiesce "+words.Few(r.Services, 5)))
		case document.MakeMounts, document.StopContainers, document.RestoreContainers:
			parts = append(parts, s.Kind.Word()+" "+s.Node)
		case document.RestoreFiles:
			parts = append(parts, "put "+words.Count(len(r.Paths), "path", "paths")+" back into "+r.Kind+"."+r.Name+" on "+s.Node)
		case document.AwaitServices:
		case document.Adapt:
			parts = append(parts, "adapt services")
		default:
			parts = append(parts, "resume")
		}
	}
	if len(parts) == 0 {
		return ""
	}
	if len(sources) > 3 {
		parts = slices.DeleteFunc(parts, func(part string) bool { return slices.Contains(sources, part) })
		parts = slices.Insert(parts, at, fmt.Sprintf("restore %d sources", len(sources)))
	}
	return "data from backup " + backup + ": " + strings.Join(parts, ", ")
}

// refusesTwoVersions says why nothing is restored into a swarm that is forked or split, and tells whether it is.
func (p *Planner) refusesTwoVersions(goal cluster.Goal) bool {
	is := p.cluster.Condition
	if is.Name != cluster.Forked && is.Name != cluster.Split {
		return false
	}
	p.unmet(cluster.Unmet{Code: diag.NotHealthy, About: goal, Reason: words.Sentence(is.Reason), Remedy: p.cluster.ByHand()})
	return true
}

// goodCopies finds the restored sources in a backup. asApplications names their applications instead, for a plan that
// also restores services: newer data may need a newer release.
func goodCopies(list []data.Restored, asApplications bool) partsIn {
	return func(b *state.Backup) (parts []string) {
		for _, d := range list {
			switch held := b.CopyOf(d.Held); {
			case held == nil || !b.HoldsWhole(held.ID()):
			case asApplications && held.Application != "":
				parts = lists.AppendNew(parts, ApplicationPrefix+held.Application)
			default:
				parts = lists.AppendNew(parts, held.ID())
			}
		}
		return parts
	}
}

// restorePartsAsked plans the restore of parts into a swarm that lives: of the applications'
// data first, so that no service begins without them, then of single objects.
func (p *Planner) restorePartsAsked() {
	if !slices.ContainsFunc(p.in.Only, IsObject) {
		p.restoreDataAsked()
		return
	}
	if p.swarm.IsBusy() {
		return
	}
	goal := cluster.Goal{Value: "bring back " + words.Some(p.in.Only) + " from backup " + p.in.Restore}
	through := p.cluster.Through()
	switch {
	case p.in.Restore == "latest" && p.RefusesClock(goal), p.refusesTwoVersions(goal):
		return
	case !p.cluster.Usable() || through == nil:
		p.unmet(cluster.Unmet{Code: diag.NotHealthy, About: goal, Reason: "No manager answers for the swarm, so nothing can be restored into it.",
			Remedy: "Bring the swarm back first: requeen plan"})
		return
	case p.in.NoLock:
		p.unmet(cluster.Unmet{Code: diag.LockNeeded, About: goal, Reason: "Changing objects of the swarm needs the cluster's lock, which -lock=false does not take.", Remedy: diag.Remedy(diag.LockNeeded)})
		return
	case slices.ContainsFunc(p.in.Only, isApplication):
		p.rollBack(goal, through)
		return
	}
	withData := slices.ContainsFunc(p.in.Only, func(part string) bool { return part != data.PartSwarm && !IsObject(part) })
	parts, u := p.partsToUse(goal)
	if u == nil && p.in.Restore == "latest" && slices.Contains(p.in.Only, PartMissing) {
		parts, u = p.partsWithMissing(goal, parts)
	}
	if u != nil {
		p.unmet(*u)
		return
	}
	from := p.candidateOf(parts)
	if p.meansLatest() {
		from = p.completed(from, true)
	}
	if !withData && p.in.Restore == "latest" {
		p.UsesOneBranch(from.Backup, p.OtherBranch())
	}
	b := &objectsBack{Planner: p, parts: parts, from: from, to: p.data.LiveTarget(from.Backup), goal: goal, through: through, withData: withData}
	if u := b.addGoneInner(); u != nil {
		p.unmet(*u)
		return
	}
	b.choose()
	r, u := b.chooseData()
	for _, o := range b.updated {
		if withData { // they would be back before the release that they belong to
			b.refuse(o.Spec, "Restore the service first (-only="+o.Part()+"), then its data. Or roll its application back: -only="+ApplicationPrefix+ownerOf(o.Spec), "Service %s differs from the backup, and its data can't be restored in the same plan", o.Name)
		}
	}
	hasNoWork := len(b.made)+len(b.updated)+len(r.List)+len(r.Images)+len(r.Containers)+len(b.lacks) == 0
	asksForStack := p.in.Restore == "latest" && slices.ContainsFunc(p.in.Only, isStack) && !slices.Contains(p.in.Only, PartMissing)
	if u == nil && !b.refused && hasNoWork && asksForStack { // a later backup may hide the loss of some of its services
		_, u = p.partsWithMissing(goal, parts)
	}
	if u == nil && !b.refused {
		b.warnOfStacks(r)
		b.warnOfDangling()
		b.compareAsked(r, b.asked)
	}
	switch {
	case u != nil:
		p.unmet(*u)
	case b.refused:
	case hasNoWork:
		for _, h := range p.earlierLosses {
			p.unmet(cluster.Unmet{Code: diag.PartUnfit, About: goal, Reason: h.Text, Remedy: h.Remedy})
		}
		if len(p.earlierLosses) == 0 {
			b.nothingToDo()
		}
	default:
		b.steps(r)
		p.plan.Hazards = append(p.plan.Hazards, p.earlierLosses...)
		b.warnOfDependencies(r)
		b.warnOfPanels(r)
		p.newerPartialHazards(from.Backup, goodCopies(r.List, len(b.services()) > 0))
	}
}

// ObjectsSummary names what comes back.
func (p *Planner) ObjectsSummary() string {
	var made []string
	backup := ""
	for _, s := range p.plan.Steps {
		if s.Objects == nil || s.Kind == document.AwaitServices {
			continue
		}
		backup = s.Objects.Backup
		n := len(s.Objects.Objects)
		if s.Kind == document.UpdateService {
			made = append(made, "restore service "+s.Objects.Objects[0].Name)
			continue
		}
		made = append(made, "create "+words.Count(n, s.Objects.Kind, s.Objects.Kind+"s"))
	}
	if len(made) == 0 {
		return ""
	}
	return "from backup " + backup + ": " + strings.Join(made, ", ")
}
