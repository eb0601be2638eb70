package restore

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
)

// Parts plans a restore into a living swarm, unless it stops a service whose database is in an
// anonymous volume that it does not restore.
func (p *Planner) Parts() {
	before := len(p.plan.Steps)
	p.restorePartsAsked()
	var stopped []string
	for _, s := range p.plan.Steps[before:] {
		if s.Kind == document.Quiesce && s.DataRestore != nil {
			stopped = append(stopped, s.DataRestore.Services...)
		}
	}
	slices.Sort(stopped)
	for _, service := range slices.Compact(stopped) {
		if db := p.cluster.AnonymousDatabaseOf(service); db != nil && !p.restoresAnonymous(db) {
			p.plan.Steps, p.plan.Rollback, p.plan.Comparisons = p.plan.Steps[:before], nil, nil
			p.unmet(cluster.Unmet{Code: diag.DataUnfit, About: cluster.Goal{Value: "restore data of backup " + p.in.Restore},
				Reason: "The service " + db.Reason() + ".", Remedy: db.Remedy() + "."})
		}
	}
}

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

// withDatabaseSources returns parts with each database.NAME replaced by the sources that hold such a database
// in the backup that is asked for. For latest, that is the newest one that has such a database.
// services are those whose databases are named, by source.
func (p *Planner) withDatabaseSources(parts []string) (list []string, services map[string][]string) {
	services = map[string][]string{}
	for _, part := range parts {
		var held []state.BackupData
		if strings.HasPrefix(part, state.DatabasePart+".") {
			held = p.heldDatabases(part)
		}
		if len(held) == 0 {
			list = append(list, part)
		}
		for _, d := range held {
			list = append(list, d.ID())
			for _, db := range d.Databases {
				if state.NamedBy([]string{part}, state.DatabasePart+"."+db.Name) {
					services[d.ID()] = append(services[d.ID()], db.Name)
				}
			}
		}
	}
	return list, services
}

func (p *Planner) heldDatabases(part string) []state.BackupData {
	c := p.NewestUsable(func(b *state.Backup) bool {
		held := databasesNamed(b, part)
		hasOtherSource := slices.ContainsFunc(held, func(d state.BackupData) bool { return d.Replaces != "" && d.Replaces != d.ID() })
		mayLackOthers := b.IsPartial() && strings.ContainsAny(part, "*?[")
		return len(held) > 0 && !hasOtherSource && !mayLackOthers
	})
	if p.in.Restore != "latest" && p.in.Restore != "" {
		c, _ = p.backupByID(p.in.Restore)
	}
	if c == nil {
		return nil
	}
	return databasesNamed(c.Backup, part)
}

// databasesNamed returns the sources of a backup that database.NAME means: the dump of that label, else those with
// the files of that service's database, else its dumps. A pattern also means the dumps of other services.
func databasesNamed(b *state.Backup, part string) []state.BackupData {
	isNamed := func(name string) bool { return state.NamedBy([]string{part}, state.DatabasePart+"."+name) }
	if d := b.Source(part); d != nil {
		return []state.BackupData{*d}
	}
	var list []state.BackupData
	isCopied := map[string]bool{}
	for _, d := range b.Data {
		named := slices.DeleteFunc(slices.Clone(d.Databases), func(db state.Database) bool { return !isNamed(db.Name) })
		for _, db := range named {
			isCopied[db.Name] = true
		}
		if len(named) > 0 {
			list = append(list, d)
		}
	}
	for _, d := range b.Data {
		if d.Dump != nil && (isNamed(d.Name) || isNamed(d.Dump.Service)) && !isCopied[d.Dump.Service] {
			list = append(list, d)
		}
	}
	return list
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
