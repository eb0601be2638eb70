package latest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// GradeIn returns the grade of a source of b, which may be borrowed, in the best of the repositories: a run reads a
// damaged part from another one.
func GradeIn(st *state.State, b *state.Backup, held state.BackupData) state.Grade {
	var grades []state.Grade
	for _, r := range st.Repositories {
		o := lists.Pointer(r.Backups, func(o *state.Backup) bool { return o.ID == cmp.Or(held.Earlier, b.ID) })
		if o != nil && o.Holds(held.ID()) {
			grades = append(grades, o.Grade(held.ID()))
		}
	}
	if len(grades) == 0 {
		return held.Grade()
	}
	return slices.Max(grades)
}

// Serves reports whether requeen may choose a copy by itself. A recovery needs one that can start: a loss may
// have been on purpose. Whoever asks for parts of a working swarm wants the copy from before the loss.
func (p *Finder) Serves(b *state.Backup, d state.BackupData) bool {
	grade := GradeIn(p.Cluster.Observed, b, d)
	if p.WantsPart(selection.PartSwarm) {
		isShared := d.Kind == state.DataDirectory && len(d.OtherApplications) > 0 // one torn store must not take all its users back
		return grade.CanStart() || isShared && grade == state.GradeTorn
	}
	return grade.IsTrusted() || p.holdsGood(b, d.ID())
}

// Completed returns a backup as a restore sees it. A found source that it was made without, as while a node was
// down, comes from the newest earlier backup of its branch in the same repository that holds it. If requeen has chosen
// the backup, so does a source whose copy does not serve, unless a later backup with a suspect swarm state has a good one.
func (p *Finder) Completed(c *lineage.Candidate, isChosen bool) *lineage.Candidate {
	if isChosen {
		c = p.withLaterCopies(c)
	}
	repository := p.Cluster.Observed.Repository(c.Repository)
	isLacking := func(d state.BackupData) bool {
		isPassedOver := isChosen && !d.Missing && d.Image == nil && !p.Serves(c.Backup, d)
		return d.Found && d.Missing || isPassedOver
	}
	lacksContainer := slices.ContainsFunc(c.Backup.Containers, func(o state.BackupContainer) bool { return o.Missing })
	if repository == nil || !lacksContainer && !slices.ContainsFunc(c.Backup.Data, isLacking) {
		return c
	}
	b := *c.Backup
	b.Data, b.Stored, b.Containers = slices.Clone(b.Data), slices.Clone(b.Stored), slices.Clone(b.Containers)
	for i, held := range b.Containers {
		if !held.Missing {
			continue
		}
		if earlier := p.newestBefore(&b, func(o *state.Backup) bool { return holdsContainer(o, held.ID()) && p.CopyIn(repository, o) != nil }); earlier != nil {
			b.Containers[i] = *earlier.Backup.Container(held.ID())
			b.Containers[i].Earlier = earlier.Backup.ID
		}
	}
	for i, d := range b.Data {
		if !isLacking(d) {
			continue
		}
		holds := func(o *state.Backup) bool { return o.Holds(d.ID()) && p.CopyIn(repository, o) != nil }
		earlier := p.newestBefore(&b, func(o *state.Backup) bool {
			hasLossBegun := !p.WantsPart(selection.PartSwarm) && d.HasLostRows() && o.ID > d.LostSince
			return holds(o) && (d.Missing || o.HoldsAny(d.ID())) && !hasLossBegun && (!isChosen || p.Serves(o, *o.Source(d.ID())))
		})
		if earlier == nil && d.Missing {
			earlier = p.newestBefore(&b, holds)
		}
		isNoBetter := earlier != nil && d.Grade() == state.GradeTorn && earlier.Backup.Grade(d.ID()) == state.GradeBusy // as older versions graded a torn store
		if earlier != nil && !isNoBetter {
			replaceCopy(&b, &b.Data[i], earlier.Backup)
		}
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}
}

// replaceCopy replaces a source of b by another backup's copy.
func replaceCopy(b *state.Backup, d *state.BackupData, other *state.Backup) {
	listed := *d
	*d = Borrow(b, other, *other.Source(d.ID()))
	if listed.Missing {
		return
	}
	d.TakePlaceOf(listed) // the data go where the service is
	if other.TakenAt.After(b.TakenAt) {
		d.PassedOver = ""
		inheritUsers(d, listed)
	}
}

// WithRecordedCopies returns a backup with the copies that an interrupted restore has chosen, or why it can't.
func (p *Finder) WithRecordedCopies(c *lineage.Candidate, r *cluster.PendingRestore) (*lineage.Candidate, string) {
	b := *c.Backup
	b.Data = slices.Clone(b.Data)
	for _, source := range r.Sources {
		id, _ := state.SplitRenamed(source)
		if b.Source(id) == nil {
			id = p.storedID(id)
		}
		d, backup := b.Source(id), r.Borrowed[source]
		if d == nil || backup == "" || backup == d.Earlier {
			continue
		}
		other, why := p.BackupNamed(backup)
		if other == nil || !other.Backup.Holds(id) {
			return nil, cmp.Or(why, "backup "+backup+" does not hold "+id)
		}
		replaceCopy(&b, d, other.Backup)
	}
	return &lineage.Candidate{Backup: &b, Repository: c.Repository}, ""
}

// Borrow returns a source of another backup as a source of b, and adds its stored object to b.
func Borrow(b, other *state.Backup, d state.BackupData) state.BackupData {
	if other.ID == b.ID {
		return d
	}
	d.Earlier, d.TakenAt = other.ID, other.TakenAt
	if object := lists.Find(other.Stored, func(o state.StoredObject) bool { return o.Name == d.Object }); object.Name != "" {
		object.Name = other.ID + "/" + object.Name // b may have another object of that name
		b.Stored, d.Object = append(slices.Clip(b.Stored), object), object.Name
	}
	return d
}

func holdsContainer(b *state.Backup, id string) bool {
	return b.Container(id) != nil && !b.Container(id).Missing
}

// newestBefore returns the newest regular backup that has something, of those before b in its block and on its branch.
// The backup after a restore counts too, since older ones hold what that restore has undone.
func (p *Finder) newestBefore(b *state.Backup, has lineage.Want) *lineage.Candidate {
	return p.selector.In(b.Epoch, b.ParentEpoch).WithPartial().Likeliest(func(o *state.Backup) bool {
		isOfBlock := o.Backup == b.Backup || p.In.Config.Backup(o.Backup) == nil // which may have been its former name
		isEarlier := isOfBlock && o.TakenAt.Before(b.TakenAt)
		isRegularOrAfterRestore := o.Kind == state.KindRegular || o.AfterRestore != nil
		return isEarlier && isRegularOrAfterRestore && has(o)
	})
}

// latestData are the parts that are asked for by name out of the latest backup, where they
// are data alone: the latest is the newest backup that holds them then. A swarm is never
// taken further back for the sake of its data.
func (p *Finder) latestData() []string {
	if p.In.Restore != "latest" || p.WantsPart(selection.PartSwarm) {
		return nil
	}
	return lists.Map(slices.DeleteFunc(slices.Clone(p.In.Only), func(id string) bool {
		isContainer := strings.HasPrefix(id, state.ContainerPart+".")
		return id == selection.PartSwarm || selection.IsObject(id) || isContainer || strings.Contains(id, "*") || !p.WantsPart(id)
	}), selection.StoredName)
}

// latestHolding is the newest verified backup that holds all of the sources, and anything
// of them where one does; nil where none holds any.
func (p *Finder) latestHolding(sources []string) (*lineage.Candidate, string) {
	// Each source is to be as good as any backup has it: one that was always empty lowers no other's bar.
	bars := slices.Clone(lineage.Grades)
	const whole, some = 0, 1
	bars[whole] = p.holdsGood
	bar := map[string]int{}
	for _, id := range sources {
		bar[id] = slices.IndexFunc(bars, func(holds func(*state.Backup, string) bool) bool {
			return p.NewestUsable(func(b *state.Backup) bool { return holds(b, id) }) != nil
		})
		if bar[id] < 0 {
			bar[id] = len(bars) - 1 // another branch may hold it
		}
	}
	isHeldTogether := p.NewestUsable(p.hasNamedData) != nil // with the named containers
	all := func(lowest int) func(*state.Backup) bool {
		return func(b *state.Backup) bool {
			return (!isHeldTogether || p.hasNamedData(b)) && !slices.ContainsFunc(sources, func(id string) bool { return !bars[max(bar[id], lowest)](b, id) })
		}
	}
	best, why := p.latest(p.selector, all(whole), all(some))        // the second with one that was disturbed
	if best == nil && why == "" && len(sources) == len(p.In.Only) { // they may be newer than the last sound swarm state
		best, why = p.latest(p.sources, func(b *state.Backup) bool { return p.Admits(b) && p.isSuspect(b.ID) && all(whole)(b) })
	}
	if best == nil {
		return nil, cmp.Or(why, p.heldApart(sources))
	}
	newest := p.NewestUsable(func(b *state.Backup) bool { return b.Backup == best.Backup.Backup && b.Kind == state.KindRegular })
	newest = cmp.Or(newest, best)
	lacks := slices.DeleteFunc(slices.Clone(sources), func(id string) bool { return bars[max(bar[id], some)](newest.Backup, id) })
	switch {
	case !newest.Backup.TakenAt.After(best.Backup.TakenAt):
	case len(lacks) == 0 && !p.hasNamedData(newest.Backup):
		p.noteLastHolder(best.Backup)
	case len(lacks) > 0:
		p.Hazard(diag.OlderHoldsData, 0, "", "Uses backup %s (%s old), the newest one that holds %s. The newest of all, %s, holds nothing of %s",
			best.Backup.ID, words.Span(p.In.Now.Sub(best.Backup.TakenAt)), words.List(sources), newest.Backup.ID, words.List(lacks))
	}
	return p.FirstCopy(best), ""
}

// holdsGood reports whether a backup has a good copy of a source, or of the databases in it that are asked for.
func (p *Finder) holdsGood(b *state.Backup, id string) bool {
	if len(p.askedDatabases[id]) == 0 {
		return b.HoldsWhole(id) || p.sparesNamedPaths(b, id)
	}
	return !slices.ContainsFunc(p.askedDatabases[id], func(service string) bool { return !b.HoldsGoodDatabase(id, service) })
}

// heldApart says where sources are that no backup holds together.
func (p *Finder) heldApart(sources []string) string {
	var parts []string
	for _, id := range sources {
		c := p.NewestUsable(func(b *state.Backup) bool { return b.HoldsAny(id) })
		if c == nil {
			return ""
		}
		parts = append(parts, fmt.Sprintf("%s is in %s", id, c.Backup.ID))
	}
	return "no backup holds all of them. Restore one after the other: " + strings.Join(parts, ", ")
}

// RefusesPartial reports whether a backup of some applications is asked for the swarm, for all that is missing, or for
// a service of another application, and says so. It has their specs, but not their data.
func (p *Finder) RefusesPartial(goal cluster.Goal, b *state.Backup, asked []state.Spec) bool {
	isOfAnother := func(s state.Spec) bool {
		return selection.IsService(s) && !state.Includes(b.Only, selection.OwnerOf(s))
	}
	asksForMore := p.WantsPart(selection.PartSwarm) || slices.Contains(p.In.Only, selection.PartMissing) || slices.ContainsFunc(asked, isOfAnother)
	if !b.IsPartial() || !asksForMore {
		return false
	}
	p.Unmet(cluster.Unmet{Code: diag.BackupPartial, About: goal,
		Reason: fmt.Sprintf("Backup %s holds the data of %s only. Other applications would come back without theirs.", b.ID, words.List(b.Only)),
		Remedy: "Name a backup of all applications, such as -restore=latest. Or restore what this one holds: requeen plan -restore=" + b.ID + selection.Flags("only", b.Only)})
	return true
}

// WithNewerSources returns a backup that also lists the sources which only newer partial or suspect backups have.
func (p *Finder) WithNewerSources(whole *state.Backup) *state.Backup {
	all := *whole
	isNew := func(d state.BackupData) bool { return all.Source(d.ID()) == nil && all.CopyOf(d) == nil }
	for {
		c := p.NewestWithSources(func(b *state.Backup) bool {
			return b.TakenAt.After(whole.TakenAt) && (b.IsPartial() || p.isSuspect(b.ID)) && slices.ContainsFunc(b.Data, isNew)
		})
		if c == nil {
			return &all
		}
		all.Data = slices.Concat(all.Data, lists.Filter(c.Backup.Data, isNew))
	}
}
