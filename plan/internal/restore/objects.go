package restore

import (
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
	parts, u := p.partsToUse(goal, withData)
	if u != nil {
		p.unmet(*u)
		return
	}
	from := p.candidateOf(parts)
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
	if u == nil && !b.refused {
		b.warnOfStacks(r)
		b.warnOfDangling()
	}
	switch {
	case u != nil:
		p.unmet(*u)
	case b.refused:
	case len(b.made)+len(b.updated)+len(r.List)+len(r.Images)+len(r.Containers)+len(b.lacks) == 0:
		b.nothingToDo()
	default:
		b.steps(r)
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

// mostSearched is how many backups are opened to find an object in.
const mostSearched = 10

// partsToUse are what was read of the backup that is asked for. Of latest that is the newest that
// holds all that is named: a backup that was made after the loss lacks it.
func (p *Planner) partsToUse(goal cluster.Goal, data bool) (*state.Parts, *cluster.Unmet) {
	if data || p.in.Restore != "latest" {
		c, why := p.AskedBackup()
		if c == nil {
			return nil, new(p.NoBackup(goal, why))
		}
		parts, u := p.opened(goal, c)
		if u == nil {
			_, nothing := askedObjects(p.in.Only, nil, parts)
			u = p.holdsNot(goal, parts, nothing, "Backup "+parts.Backup+" does")
			if older := p.olderWith(c.Backup); u != nil && older != nil {
				u.Remedy = "If it was lost before that backup was made, name an older one with the data: -restore=" + older.ID + ". " + u.Remedy
			}
		}
		return parts, u
	}
	var searched []string
	var newest *state.Parts
	var damaged *cluster.Unmet // of the newest backup that is
	further := false
	for {
		c, why := p.latest(p.selector, func(b *state.Backup) bool { return !slices.Contains(searched, b.ID) })
		if isExhausted := len(searched) > 0 && p.choice.IsAmbiguous(); why != "" && !isExhausted {
			return nil, new(p.NoBackup(goal, why))
		}
		if further = c != nil && len(searched) == mostSearched; c == nil || further {
			break
		}
		searched = append(searched, c.Backup.ID)
		parts, u := p.opened(goal, p.FirstCopy(c))
		if u != nil && (parts == nil || !parts.Damaged) {
			return nil, u
		}
		if u != nil { // an older one may serve
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.OlderHoldsData, Text: u.Reason, Remedy: "An older backup is searched instead. To check this one: requeen backup verify " + c.Backup.ID})
			if damaged == nil {
				damaged = u
			}
			continue
		}
		_, nothing := askedObjects(p.in.Only, nil, parts)
		if len(nothing) == 0 {
			if newest != nil || damaged != nil {
				p.hazard(diag.OlderHoldsData, 0, "", "Uses backup %s (%s old), the newest one that holds %s", parts.Backup, words.Span(p.in.Now.Sub(c.Backup.TakenAt)), words.List(p.in.Only))
			}
			p.UsesOneBranch(c.Backup, p.OtherBranch())
			return parts, nil
		}
		if newest == nil {
			newest = parts
		}
	}
	switch {
	case newest == nil && damaged != nil:
		return nil, damaged
	case newest == nil:
		_, why := p.NewestBackup(false)
		return nil, new(p.NoBackup(goal, why))
	}
	_, nothing := askedObjects(p.in.Only, nil, newest)
	who := "The newest backup, " + newest.Backup + ", does"
	if len(searched) > 1 {
		who = fmt.Sprintf("The %d newest backups do", len(searched))
	}
	u := p.holdsNot(goal, newest, nothing, who)
	if p.choice.IsAmbiguous() {
		u.Remedy = "A backup of another branch of the swarm may hold it: -restore=" + p.choice.Others[0].Backup.ID + ". " + u.Remedy
	}
	if further {
		u.Remedy = "There are older ones. If it was lost earlier, name one of them (requeen backup list): -restore=ID. " + u.Remedy
	}
	return nil, u
}

// olderWith is the newest backup before another that holds the data which are asked for, too.
func (p *Planner) olderWith(than *state.Backup) *state.Backup {
	data := p.latestData()
	if len(data) == 0 {
		return nil
	}
	c := p.NewestUsable(func(b *state.Backup) bool {
		return b.TakenAt.Before(than.TakenAt) && !slices.ContainsFunc(data, func(id string) bool { return !b.HoldsAny(id) })
	})
	if c == nil {
		return nil
	}
	return c.Backup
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
			Remedy: words.Sentence(firstOf(parts.Problem.Remedy, diag.Remedy(diag.BackupUnfit)))}
	}
	return parts, nil
}

func firstOf(text, otherwise string) string {
	if text != "" {
		return text
	}
	return otherwise
}

// holdsNot names what no object of a backup is called, with the names that are near.
func (p *Planner) holdsNot(goal cluster.Goal, parts *state.Parts, nothing []string, who string) *cluster.Unmet {
	if len(nothing) == 0 {
		return nil
	}
	remedy := "To see what a backup holds: requeen backup show"
	if near := near(nothing[0], parts.Held); len(near) > 0 {
		remedy = "It has " + words.Few(near, 8) + ". " + remedy
	}
	return &cluster.Unmet{Code: diag.PartUnfit, About: goal, Reason: fmt.Sprintf("%s not hold %s. Nothing is changed.", who, words.List(nothing)), Remedy: remedy}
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
