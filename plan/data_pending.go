package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// Declined tells whether somebody has let the services of a restore of data run on what is there,
// by taking ScaleWaitsLabel off all of them.
func Declined(st *state.State, restore string) bool {
	c := &cluster.Cluster{Observed: st}
	return slices.ContainsFunc(c.PendingRestores(), func(r *cluster.PendingRestore) bool { return r.ID == restore && r.Declined })
}

// who are the services that a restore is about.
func who(r *cluster.PendingRestore) string {
	names := slices.Concat(r.Waiting, r.Again)
	slices.Sort(names)
	return words.List(names)
}

// goOnRestoring plans what is left of restores of data that were cut.
func (p *planner) goOnRestoring() {
	if !p.cluster.Usable() || len(p.busy) > 0 {
		return
	}
	for _, r := range p.cluster.PendingRestores() {
		if p.plan.Recovery == nil {
			p.goOnRestore(r)
			continue
		}
		remedy := "Run requeen apply to bring the nodes back, then plan again."
		if slices.ContainsFunc(r.Sources, func(source string) bool { return !p.wantsPart(source) }) {
			remedy = "This plan brings the nodes back first. After that, leave the data out again, or they are restored: requeen apply" + flags("exclude", p.in.Exclude)
		} else if r.Backup != "" && len(r.Sources) > 0 {
			remedy += " To restore the data now, without waiting for them: requeen plan -restore=" + r.Backup + flags("only", r.Sources)
		}
		p.unmet(Unmet{Code: diag.NotHealthy, About: goal(r), Remedy: remedy,
			Reason: "A restore of their data was interrupted. This plan brings nodes back, and restores no data at the same time."})
	}
}

// goal is that whoever a restore is about has its data.
func goal(r *cluster.PendingRestore) cluster.Goal {
	return cluster.Goal{Value: "the data of " + cmp.Or(who(r), cmp.Or(words.List(r.Sources), "the restore "+r.ID)) + " are back"}
}

func (p *planner) goOnRestore(r *cluster.PendingRestore) {
	who, goal := cmp.Or(who(r), words.List(r.Sources)), goal(r)
	if p.upToRun(goal) {
		return
	}
	stuck := func(code, reason, remedy string) {
		p.unmet(Unmet{Code: code, About: goal, Reason: words.Capital(words.Sentence(reason)), Remedy: remedy})
	}
	through := p.cluster.Through()
	switch {
	case through == nil:
		stuck(diag.LeftoverStuck, "A restore of their data was interrupted, and no manager can be reached to continue it", "Make the host of a manager reachable, then plan again.")
		return
	case r.Strange != "":
		stuck(diag.LeftoverStuck, fmt.Sprintf("The label %s of %s is %q, which does not say what is left of an interrupted restore", state.ScaleWaitsLabel, who, r.Strange),
			fmt.Sprintf("To start them with the current data, type for each service on a manager: docker service update --label-rm %s NAME. The next plan then scales it back up.", state.ScaleWaitsLabel))
		return
	case r.Backup == "":
		stuck(diag.LeftoverStuck, fmt.Sprintf("The swarm's label %s%s does not say what is left of an interrupted restore: a newer version of requeen wrote it, or something else did", state.RestoreLabel, r.ID),
			"Plan with the version of requeen that started the restore.")
		return
	}
	end := func(why string) {
		p.dataStep(through, Resume, Safe, releaseTimeout, DataRestore{ID: r.ID, Backup: r.Backup, Services: r.Waiting}, "Data restore %s was interrupted. %s", r.ID, why)
	}
	wanted := slices.DeleteFunc(slices.Clone(r.Sources), func(source string) bool { return !p.wantsPart(source) })
	switch {
	case r.Ending || p.cluster.IsOver(r):
		end("All its data are in place. Scales the services that waited for them back up")
		return
	case r.Declined:
		end("Someone has removed the label " + state.ScaleWaitsLabel + " from its services, so they run with the current data. Deletes what was unpacked")
		return
	case len(wanted) == 0:
		end("You left out all its data. Scales the services that wait for them back up, with the current data, and deletes what was unpacked")
		return
	}
	c, why := p.backupByID(r.Backup)
	without := " To start them with the current data instead: " + keepPlaces(wanted)
	if c == nil {
		stuck(diag.LeftoverStuck, "A restore of their data was interrupted, and can't continue: "+why, "Fix that, then plan again."+without)
		return
	}
	list, u := p.dataOf(c, func(id string) bool { return slices.Contains(wanted, id) })
	if u != nil {
		stuck(diag.LeftoverStuck, "A restore of their data was interrupted, and can't continue: "+u.Reason, "Fix that, then plan again."+without)
		return
	}
	next := dataRestore{id: r.ID, from: c, list: list, replace: r.Replace, through: through, withheld: r.Waiting, why: "Continues data restore " + r.ID + ", which was interrupted", continues: true}
	next.to = p.liveDestination(c.Backup)
	next.images = p.imageLoads(c.Backup, next.to, func(id string) bool { return slices.Contains(wanted, id) }, false)
	if len(r.Again) == 0 {
		p.restoreDataSteps(next)
		return
	}
	p.restoreOvertaken(r, next, wanted)
}

// restoreOvertaken plans for services that somebody has let run before their data came back.
// They may have written since. Where nothing was in place before, the backup's data still
// belong there, and what has come since is set aside once that is approved; it is a restore
// of its own, which leaves nothing of the former one. Otherwise only who knows the
// application can tell which of the two is worth more.
func (p *planner) restoreOvertaken(r *cluster.PendingRestore, next dataRestore, wanted []string) {
	names, its := words.List(r.Again), words.Plural(len(r.Again), "its", "their")
	since := fmt.Sprintf("Someone started %s again (perhaps with docker stack deploy) before %s data from backup %s were restored", names, its, r.Backup)
	keep := keepPlaces(wanted)
	if !p.cluster.CameWith(r) {
		p.unmet(Unmet{Code: diag.RestoreOvertaken, About: cluster.Goal{Value: "the data of " + who(r) + " are back"}, Reason: fmt.Sprintf("%s. The restore began at %s, and the current data may be newer than the backup.", since, words.Time(r.WithheldAt)),
			Remedy: fmt.Sprintf("Choose. To keep the current data: %[3]s. To go back to the backup and move the current data aside: requeen plan -restore=%[1]s%[2]s", r.Backup, flags("only", wanted), keep)})
		return
	}
	next.id, next.replace, next.inPlaceOf, next.why = p.newRestoreID(next.from), true, []string{r.ID}, since
	next.withheld = append(next.withheld, r.Again...)
	first := len(p.plan.Steps) + 1
	p.restoreDataSteps(next)
	p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.WrittenSince, Step: first, Remedy: "Approve this, or keep the current data: " + keep,
		Text: fmt.Sprintf("%s. There were no data when the restore began (%s). What %s has written to %s since then is moved aside, not deleted.",
			since, words.Time(r.WithheldAt), names, words.List(wanted))})
}

// keepPlaces is what to type so that services run without these data. An apply that is not
// given that very plan would go on with the restore.
func keepPlaces(sources []string) string {
	return "requeen plan" + flags("exclude", sources) + " -out now.plan, then requeen apply now.plan"
}

// flags repeats a flag for each of its values.
func flags(name string, values []string) string {
	return " -" + name + "=" + strings.Join(values, ",")
}

// outOf names the backup of a restore, where it is known.
func outOf(backup string) string {
	if backup == "" {
		return ""
	}
	return " from backup " + backup
}

// comesAlong tells what of a backup's data is restored with the swarm. What could not be
// read when it was made is in no hand's power now: it keeps no swarm down, unless it is
// asked for by name.
func (p *planner) comesAlong(c *lineage.Candidate) func(id string) bool {
	return func(id string) bool {
		staysAsItIs := p.in.Restore == "" && p.isInPlace(c.Backup, *c.Backup.Source(id))
		return p.wantsPart(id) && !staysAsItIs && (slices.Contains(p.in.Only, id) || !madeWithout(c.Backup, id))
	}
}

// madeWithout tells of data that a backup was made without.
func madeWithout(b *state.Backup, id string) bool {
	d := b.Source(id)
	return d != nil && d.Missing
}

// lackingData tells which declared data a backup that is restored does not hold, as the
// first one after a recovery does not, and one of another block: services must not start
// without their data in silence. An older backup that holds it is named.
func (p *planner) lackingData(c *lineage.Candidate, target *cluster.Node) {
	var list []string
	for _, block := range p.cluster.Declared.Backups {
		for _, d := range block.Data {
			id := d.ID()
			if d.Found || c.Backup.Holds(id) || !p.wantsPart(id) || slices.Contains(list, id) {
				continue
			}
			list = append(list, id)
			also := ""
			if other := p.holding(id, c.Backup, block.Name); other != nil {
				also = ". Backup " + other.ID + " (" + words.Span(p.in.Now.Sub(other.TakenAt)) + " old) has it. To restore it once the swarm is back: requeen plan -restore=" + other.ID + " -only=" + id
			}
			p.hazard(diag.DataNotHeld, 0, target.Declared.Name, "Backup %s does not hold %s. Services that use it start with the data that is there now, or with none%s", c.Backup.ID, id, also)
		}
	}
}

// holding is the newest other backup of a block that holds a source, nil where there is none.
// Where the first one is a safety copy, which is of no block, it may be of any.
func (p *planner) holding(id string, than *state.Backup, block string) *state.Backup {
	c := p.newestUsable(func(b *state.Backup) bool {
		id := id
		if listed := than.Source(id); listed != nil && b.CopyOf(*listed) != nil {
			id = b.CopyOf(*listed).ID()
		}
		return b.HoldsAny(id) && b.ID != than.ID && (b.Backup == block || than.Kind == state.KindSafety)
	})
	if c == nil {
		return nil
	}
	return c.Backup
}

// latestData are the parts that are asked for by name out of the latest backup, where they
// are data alone: the latest is the newest backup that holds them then. A swarm is never
// taken further back for the sake of its data.
func (p *planner) latestData() []string {
	if p.in.Restore != "latest" || p.wantsPart(PartSwarm) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.in.Only), func(id string) bool {
		return id == PartSwarm || IsObject(id) || strings.Contains(id, "*") || !p.wantsPart(id)
	})
}

// latestHolding is the newest verified backup that holds all of the sources, and anything
// of them where one does; nil where none holds any.
func (p *planner) latestHolding(sources []string) (*lineage.Candidate, string) {
	// Each source is to be as good as any backup has it: one that was always empty lowers no other's bar.
	bars := lineage.Grades
	const whole, some = 0, 1
	bar := map[string]int{}
	for _, id := range sources {
		bar[id] = slices.IndexFunc(bars, func(holds func(*state.Backup, string) bool) bool {
			return p.newestUsable(func(b *state.Backup) bool { return holds(b, id) }) != nil
		})
		if bar[id] < 0 {
			bar[id] = len(bars) - 1 // another branch may hold it
		}
	}
	all := func(lowest int) func(*state.Backup) bool {
		return func(b *state.Backup) bool {
			return !slices.ContainsFunc(sources, func(id string) bool { return !bars[max(bar[id], lowest)](b, id) })
		}
	}
	best, why := p.latest(p.selector, all(whole), all(some)) // the second with one that was disturbed
	if best == nil {
		return nil, cmp.Or(why, p.heldApart(sources))
	}
	newest := p.newestUsable(func(b *state.Backup) bool { return b.Backup == best.Backup.Backup })
	lacks := slices.DeleteFunc(slices.Clone(sources), func(id string) bool { return bars[max(bar[id], some)](newest.Backup, id) })
	switch {
	case !newest.Backup.TakenAt.After(best.Backup.TakenAt):
	case len(lacks) == 0:
		disturbed := slices.DeleteFunc(slices.Clone(sources), func(id string) bool { return bar[id] != whole || newest.Backup.HoldsWhole(id) })
		p.hazard(diag.OlderHoldsData, 0, "", "Uses backup %s (%s old). In the newest one, %s, %s may be damaged: %s. To use that all the same: -restore=%[3]s",
			best.Backup.ID, words.Span(p.in.Now.Sub(best.Backup.TakenAt)), newest.Backup.ID, words.List(disturbed), doubtOf(newest.Backup, disturbed))
	default:
		p.hazard(diag.OlderHoldsData, 0, "", "Uses backup %s (%s old), the newest one that holds %s. The newest of all, %s, holds nothing of %s",
			best.Backup.ID, words.Span(p.in.Now.Sub(best.Backup.TakenAt)), words.List(sources), newest.Backup.ID, words.List(lacks))
	}
	return p.firstCopy(best), ""
}

// doubtOf says why the first of a backup's sources is doubtful.
func doubtOf(b *state.Backup, sources []string) string {
	if len(sources) == 0 {
		return doubt(&state.BackupData{})
	}
	return doubt(b.Source(sources[0]))
}

// heldApart says where sources are that no backup holds together.
func (p *planner) heldApart(sources []string) string {
	var parts []string
	for _, id := range sources {
		c := p.newestUsable(func(b *state.Backup) bool { return b.HoldsAny(id) })
		if c == nil {
			return ""
		}
		parts = append(parts, fmt.Sprintf("%s is in %s", id, c.Backup.ID))
	}
	return "no backup holds all of them. Restore one after the other: " + strings.Join(parts, ", ")
}

// useAnother says which backup to take for data that one was made without.
func (p *planner) useAnother(id string, than *state.Backup) string {
	if other := p.holding(id, than, than.Backup); other != nil {
		if listed := than.Source(id); listed != nil {
			id = other.CopyOf(*listed).ID()
		}
		return fmt.Sprintf("Backup %s (%s old) has it: requeen plan -restore=%s -only=%s.", other.ID, words.Span(p.in.Now.Sub(other.TakenAt)), other.ID, id)
	}
	return "Use another backup."
}
