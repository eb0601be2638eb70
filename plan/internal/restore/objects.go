package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// PartMissing names, among the parts of a backup, every object, volume, directory and image that the living
// swarm lacks.
const PartMissing = "missing"

// ObjectKinds are the kinds of objects that come back by themselves, in the order of their
// needs.
var ObjectKinds = []string{"network", "config", "secret", "service"}

// IsObject tells whether a part is about single objects of the swarm: secret.NAME, stack.NAME,
// application.NAME or missing.
func IsObject(part string) bool {
	kind, _, named := strings.Cut(part, ".")
	return part == PartMissing || named && (kind == "stack" || isApplication(part) || slices.Contains(ObjectKinds, kind))
}

// Renamed takes a part apart that gives an object another name: secret.old=new.
func Renamed(part string) (pattern, as string) {
	pattern, as, _ = strings.Cut(part, "=")
	return pattern, as
}

// names tells whether a pattern names an object, by itself, its stack or its application.
func names(pattern string, s state.Spec) bool {
	if isApplication(pattern) {
		return ownerOf(s) != "" && state.NamedBy([]string{pattern}, ApplicationPrefix+ownerOf(s))
	}
	return state.NamedBy([]string{pattern}, s.Part()) || s.Stack() != "" && state.NamedBy([]string{pattern}, "stack."+s.Stack())
}

// excluded tells whether somebody wants an object to stay away.
func excluded(exclude []string, s state.Spec) bool {
	return slices.ContainsFunc(exclude, func(pattern string) bool { return names(pattern, s) })
}

// SecretsToCompare are the secrets of a backup that are asked for, or that a service refers to which
// is, each with the name of the living one whose value decides what becomes of it.
func SecretsToCompare(only, exclude []string, parts *state.Parts) map[string]string {
	names := map[string]string{}
	asked, _ := askedObjects(only, exclude, parts)
	for _, s := range asked {
		if s.Kind == "secret" {
			names[s.Name] = s.Name
			if as := newName(only, s); find(parts.Live, "secret."+as) != nil {
				names[s.Name] = as
			}
		}
		for _, need := range s.Needs {
			if name, secret := strings.CutPrefix(need, "secret."); secret && names[name] == "" {
				names[name] = name
			}
		}
	}
	return names
}

// newName is the name that an object is to get, "" for its own.
func newName(only []string, s state.Spec) string {
	for _, part := range only {
		if pattern, as := Renamed(part); as != "" && names(pattern, s) {
			return as
		}
	}
	return ""
}

// askedObjects are the objects that are asked for by name, and the patterns that name none.
func askedObjects(only, exclude []string, parts *state.Parts) (list []state.Spec, nothing []string) {
	for _, part := range only {
		pattern, _ := Renamed(part)
		found := !IsObject(part) || pattern == PartMissing || isApplication(part) // which may have only containers
		for _, s := range parts.Held {
			if !slices.Contains(ObjectKinds, s.Kind) || (!names(pattern, s) && (pattern != PartMissing || counterpart(parts.Live, s, s.Name) != nil)) {
				continue
			}
			found = true
			if !excluded(exclude, s) && find(list, s.Part()) == nil {
				list = append(list, s)
			}
		}
		if !found {
			nothing = append(nothing, part)
		}
	}
	return list, nothing
}

func find(list []state.Spec, part string) *state.Spec {
	for i := range list {
		if list[i].Part() == part {
			return &list[i]
		}
	}
	return nil
}

// counterpart is what a living swarm has in the place of an object that is to have a name. It has one ingress network,
// whatever that is called.
func counterpart(live []state.Spec, s state.Spec, name string) *state.Spec {
	at := slices.IndexFunc(live, func(o state.Spec) bool { return o.Kind == s.Kind && o.Fields["ingress"].Value != "" })
	if s.Fields["ingress"].Value != "" && at >= 0 {
		return &live[at]
	}
	return find(live, s.Kind+"."+name)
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

// candidateOf returns the backup that was opened.
func (p *Planner) candidateOf(parts *state.Parts) *lineage.Candidate {
	backups := p.cluster.Observed.Repository(parts.Repository).Backups
	at := slices.IndexFunc(backups, func(b state.Backup) bool { return b.ID == parts.Backup })
	return &lineage.Candidate{Backup: &backups[at], Repository: parts.Repository}
}

// opened is what was read of a backup, or why it was not.
func (p *Planner) opened(goal cluster.Goal, c *lineage.Candidate) (*state.Parts, *cluster.Unmet) {
	parts := p.cluster.Observed.PartsOf(c.Repository, c.Backup.ID)
	switch {
	case parts == nil:
		p.plan.Opens = &document.BackupAt{Repository: c.Repository, ID: c.Backup.ID}
		return nil, &cluster.Unmet{Code: diag.PartUnfit, About: goal, Reason: "Backup " + c.Backup.ID + " was not opened, so its content can't be compared with the running swarm.",
			Remedy: "Plan without -state, on a machine that can reach the hosts."}
	case parts.Problem != nil:
		return parts, &cluster.Unmet{Code: diag.BackupUnfit, About: goal, Reason: words.Sentence(fmt.Sprintf("Backup %s could not be compared with the running swarm: %s", c.Backup.ID, parts.Problem.Text)),
			Remedy: words.Sentence(cmp.Or(parts.Problem.Remedy, diag.Remedy(diag.BackupUnfit)))}
	}
	return parts, nil
}

// holdsNot names what no object of a backup is called, with the names that are near.
func (p *Planner) holdsNot(goal cluster.Goal, parts *state.Parts, nothing []string) *cluster.Unmet {
	if len(nothing) == 0 {
		return nil
	}
	remedy := "To see what a backup holds: requeen backup show"
	if near := near(nothing[0], parts.Held); len(near) > 0 {
		remedy = "It has " + words.Few(near, 8) + ". " + remedy
	}
	return &cluster.Unmet{Code: diag.PartUnfit, About: goal, Reason: fmt.Sprintf("Backup %s does not hold %s. Nothing is changed.", parts.Backup, words.List(nothing)), Remedy: remedy}
}

// near are the parts that may have been meant: of the same kind, those that share most with the
// name come first.
func near(part string, held []state.Spec) []string {
	kind, name, _ := strings.Cut(part, ".")
	var list []string
	for _, s := range held {
		id := s.Part()
		if kind == "stack" {
			id = "stack." + s.Stack()
		}
		if strings.HasPrefix(id, kind+".") && id != "stack." && !slices.Contains(list, id) {
			list = append(list, id)
		}
	}
	slices.SortStableFunc(list, func(a, b string) int {
		return shared(name, strings.TrimPrefix(b, kind+".")) - shared(name, strings.TrimPrefix(a, kind+"."))
	})
	return list
}

// shared counts the pairs of letters that two names have in common.
func shared(a, b string) (n int) {
	a, b = strings.ToLower(a), strings.ToLower(b)
	for i := 0; i+2 <= len(a); i++ {
		if strings.Contains(b, a[i:i+2]) {
			n++
		}
	}
	return n
}

// createTimeout is the time in which a step makes its objects: hundreds take seconds.
const createTimeout = 10 * time.Minute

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
