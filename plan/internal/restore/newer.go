package restore

import (
	"cmp"
	"fmt"
	"maps"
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

// A recovery takes the swarm from a backup of all applications. An application that a newer partial backup holds
// comes from that one: its sources, images and containers (this file), and its specs (newer_specs.go).

// newer is a partial backup, and the applications that come from it.
type newer struct {
	*lineage.Candidate
	applications []string
}

// WithNewer returns the backup of a swarm with each application as its newest good backup has it. A backup that is
// named by its ID stays as it is.
func (p *Planner) WithNewer(base *lineage.Candidate) *lineage.Candidate {
	services := cmp.Or(base.Backup.Opening.Content(), &state.Store{}).Applications
	p.chooseNewer(base, services, func(n newer) string {
		c := p.composed(base, []newer{n}, services)
		if _, u := p.data.Recoverable(c, func(id string) bool { return c.Backup.Source(id).Earlier == n.Backup.ID && p.data.ComesAlong(c)(id) }); u != nil {
			return u.Reason
		}
		_, why := p.newerSpecs(n, c)
		return why
	})
	return p.composed(base, p.newer, services)
}

// chooseNewer finds the newest good partial backup of each application. obstacle says why an application can't come
// from a backup, or returns "".
func (p *Planner) chooseNewer(base *lineage.Candidate, services []state.Application, obstacle func(newer) string) {
	if !p.meansLatest() {
		return
	}
	var searched, chosen []string
	failures := map[string]int{}
	for _, c := range p.selector.WithPartial().Select().Newer { // all backups, also the unusable ones
		b := c.Backup
		isNewer := b.Epoch == base.Backup.Epoch && b.TakenAt.After(base.Backup.TakenAt) && p.timed.admits(b)
		if !b.IsPartial() || !isNewer || slices.Contains(searched, b.ID) {
			continue
		}
		searched = append(searched, b.ID)
		n := newer{Candidate: p.usableCopy(&c)}
		for _, name := range p.applicationsIn(n.Backup, services) {
			if slices.Contains(chosen, name) {
				continue
			}
			why := cmp.Or(p.Unreadable(n.Candidate), p.flawOf(name, n.Backup, base.Backup, services))
			if why == "" {
				why = obstacle(newer{n.Candidate, []string{name}})
			}
			if why == "" {
				n.applications, chosen = append(n.applications, name), append(chosen, name)
			} else if failures[name]++; failures[name] == 1 {
				p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
					Text:   fmt.Sprintf("%s does not come from its newest backup, %s (%s old). %s", name, n.Backup.ID, words.Span(p.in.Now.Sub(n.Backup.TakenAt)), why),
					Remedy: fmt.Sprintf("Keep it from being pruned: requeen backup pin %s. To use it after this plan: requeen apply -restore=%[1]s -only=%s", n.Backup.ID, ApplicationPrefix+name)})
			}
		}
		if len(n.applications) > 0 {
			p.newer = append(p.newer, n)
		}
	}
}

// ownersOf returns the applications of a backup that use one of its sources. A manifest names only those of a found source.
func (p *Planner) ownersOf(b *state.Backup, held state.BackupData, services []state.Application) []string {
	names := append([]string{held.Application}, held.OtherApplications...)
	place, _ := p.cluster.PlaceOf(b, held)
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
		if p.wantsPart(held.ID()) {
			names = append(names, p.ownersOf(b, held, services)...)
		}
	}
	for _, c := range b.Containers {
		if p.wantsPart(c.ID()) {
			names = append(names, c.Application)
		}
	}
	return lists.Set(names)
}

// flawOf says why b is a worse backup of an application than base, or returns "".
func (p *Planner) flawOf(name string, b, base *state.Backup, services []state.Application) string {
	if fault := lineage.Fault(b, p.in.Now); fault != "" {
		return "That backup is passed over: " + words.Sentence(fault)
	}
	isOwn := func(in *state.Backup, d state.BackupData) bool {
		return p.wantsPart(d.ID()) && slices.Contains(p.ownersOf(in, d, services), name)
	}
	for _, d := range b.Data {
		old := base.CopyOf(d)
		if isWorse := old != nil && (d.Missing || !p.serves(b, d) && p.serves(base, *old)); isWorse && isOwn(b, d) {
			return "That backup has no good copy of " + d.ID() + "."
		}
	}
	for _, d := range base.Data { // an older dump would be fed over the newer files
		if isOlderDump := d.Dump != nil && !d.Missing && !b.Holds(d.ID()); isOlderDump && isOwn(base, d) && !p.data.IsRedundant(b, d, p.wantsPart) {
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
			return !d.Missing && (len(owners) == 0 && p.serves(n.Backup, d) || slices.ContainsFunc(owners, isTaken))
		})}
		b.Data = lists.Filter(b.Data, func(old state.BackupData) bool { return taken.CopyOf(old) == nil })
		for _, d := range taken.Data {
			b.Data = append(b.Data, borrow(&b, n.Backup, d))
		}
		for _, d := range n.Backup.Data { // a new source that could not be read is reported as lacking
			if isUnlisted := b.Source(d.ID()) == nil && b.CopyOf(d) == nil; d.Missing && isUnlisted && isTaken(d.Application) {
				b.Data = append(b.Data, borrow(&b, n.Backup, d))
			}
		}
		b.Excluded = slices.Concat(b.Excluded, lists.Filter(n.Backup.Excluded, func(e state.ExcludedPath) bool {
			isListed := slices.ContainsFunc(b.Excluded, func(o state.ExcludedPath) bool { return o.Path == e.Path && o.Node == e.Node })
			return !isListed && !slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.RealPath() != "" && state.Within(e.RealPath(), d.RealPath()) })
		}))
		b.Containers = lists.Filter(b.Containers, func(c state.BackupContainer) bool {
			return !isTaken(c.Application) || !p.data.CoversContainer(n.Backup, c)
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
		c, why := p.BackupNamed(r.Newer[names[0]])
		if c == nil {
			return nil, why
		}
		p.newer = append(p.newer, newer{p.usableCopy(c), names})
	}
	slices.SortStableFunc(p.newer, func(a, b newer) int { return b.Backup.TakenAt.Compare(a.Backup.TakenAt) })
	return p.withRecordedCopies(p.composed(base, p.newer, p.cluster.Observed.Swarm.Applications), r)
}

// noteNewer says in the plan and in the swarm's record which application comes from which backup.
func (p *Planner) noteNewer(r *data.Restore) {
	var sentences, older []string
	for _, n := range p.newer {
		for _, name := range n.applications {
			r.NoteNewer(name, n.Backup.ID)
			if p.wasRolledBack(name, n.Backup) {
				p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.OlderHoldsData,
					Text:   fmt.Sprintf("A rollback of %s began after backup %s was made. That backup may hold the release that was rolled back.", name, n.Backup.ID),
					Remedy: "If so, roll it back again after this plan: requeen apply -restore=ID -only=" + ApplicationPrefix + name})
			}
		}
		if r.Objects != nil || slices.ContainsFunc(r.List, func(d data.Restored) bool { return d.Held.Earlier == n.Backup.ID }) {
			sentences = append(sentences, fmt.Sprintf("%s %s from backup %s (%s old).", words.Few(n.applications, mostNamed), words.Plural(len(n.applications), "comes", "come"),
				n.Backup.ID, words.Span(p.in.Now.Sub(n.Backup.TakenAt))))
		}
	}
	for _, d := range r.List {
		isOfNewer := slices.ContainsFunc(p.ownersOf(r.From.Backup, d.Held, r.To.Services), func(name string) bool { return r.Newer[name] != "" })
		if isOfNewer && (d.Held.Earlier == "" || r.IsOlder(d.Held)) {
			older = append(older, d.Held.ID())
		}
	}
	for _, c := range r.From.Backup.Containers {
		if id := r.Newer[c.Application]; id != "" && c.Earlier != id && p.wantsPart(c.ID()) {
			older = append(older, c.ID())
		}
	}
	if len(older) > 0 {
		p.hazard(diag.OlderHoldsData, 0, "", "Only an older backup has %s. The rest of the application comes from a newer one", words.Few(older, mostNamed))
	}
	if len(sentences) > 0 {
		p.hazard(diag.NewerBackupUsed, 0, "", "%s", strings.Join(sentences, " "))
	}
}

// wasRolledBack reports whether a rollback of an application began after a backup. No repository records the
// rollback's target, which may be that very backup.
func (p *Planner) wasRolledBack(name string, since *state.Backup) bool {
	return slices.ContainsFunc(p.cluster.Manifests(), func(b state.Backup) bool {
		return b.IsUndo() && b.TakenAt.After(since.TakenAt) && state.NamedBy(b.Only, ApplicationPrefix+name)
	})
}

// mostNamed is how many applications or sources of a newer backup a plan names.
const mostNamed = 8
