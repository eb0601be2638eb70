package latest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// withDatabaseSources returns parts with each database.NAME replaced by the sources that hold such a database
// in the backup that is asked for. For latest, that is the newest one that has such a database.
// services are those whose databases are named, by source.
func (p *Finder) withDatabaseSources(parts []string) (list []string, services map[string][]string) {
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

func (p *Finder) heldDatabases(part string) []state.BackupData {
	c := p.NewestUsable(func(b *state.Backup) bool {
		held := p.databasesNamed(b, part)
		hasOtherSource := slices.ContainsFunc(held, func(d state.BackupData) bool { return d.Replaces != "" && d.Replaces != d.ID() })
		mayLackOthers := b.IsPartial() && strings.ContainsAny(part, "*?[")
		return len(held) > 0 && !hasOtherSource && !mayLackOthers
	})
	if p.In.Restore != "latest" && p.In.Restore != "" {
		c, _ = p.BackupByID(p.In.Restore)
	}
	if c == nil {
		return nil
	}
	return p.databasesNamed(c.Backup, part)
}

// databasesNamed returns the sources of a backup that database.NAME means: the dump of that label, else those with
// the files of that service's database, else its dumps. A pattern also means the dumps of other services.
func (p *Finder) databasesNamed(b *state.Backup, part string) []state.BackupData {
	isNamed := func(name string) bool { return state.NamedBy([]string{part}, state.DatabasePart+"."+name) }
	if d := b.Source(part); d != nil {
		return []state.BackupData{*d}
	}
	var served []state.BackupData
	isCopied := map[string]bool{}
	for _, d := range b.Data {
		named := slices.DeleteFunc(slices.Clone(d.Databases), func(db state.Database) bool { return !isNamed(db.Name) })
		for _, db := range named {
			isCopied[db.Name] = true
		}
		if len(named) > 0 {
			served = append(served, d)
		}
	}
	list := lists.Filter(p.Selectable(b).Data, func(d state.BackupData) bool {
		return slices.ContainsFunc(served, func(o state.BackupData) bool {
			return o.ID() == d.ID() || !p.IsSelectable(b, o) && isHomeCopy(d, o)
		})
	})
	for _, d := range b.Data {
		if d.Dump != nil && (isNamed(d.Name) || isNamed(d.Dump.Service)) && !isCopied[d.Dump.Service] {
			list = append(list, d)
		}
	}
	return list
}

// isHomeCopy reports whether a source has the data of a server that ran on another copy. A backup recognises a
// database only where its server runs, so the home's copy does not list that database.
func isHomeCopy(held, other state.BackupData) bool {
	isOnlyHome := !strings.Contains(held.Name, "@")
	isIdleHome := held.Application == other.Application && len(held.Databases) == 0
	return held.Kind == other.Kind && held.Subject() == other.Subject() && (isOnlyHome || isIdleHome)
}

// hasPart reports whether a manifest has a container, a source, or an application's path in a source.
func hasPart(b *state.Backup, part string) bool {
	isNamed := func(id string) bool { return state.NamedBy([]string{part}, id) }
	return selection.Holds(b, isNamed) || slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		d.Path = d.Subject()
		if d.Owned == nil { // backups of earlier releases do not list the paths
			return d.Kind == state.DataDirectory && len(d.OtherApplications) > 0 && state.Within(part, d.ID())
		}
		return state.Within(part, d.ID()) && selection.HasPanelPath(b, part) || slices.ContainsFunc(d.Owned, func(o state.OwnedPath) bool {
			hasFiles := o.Lasting == nil || o.Lasting.Files > 0
			return hasFiles && (isNamed(d.InnerID(o.Path)) || state.Within(d.InnerID(o.Path), part))
		})
	})
}

func (p *Finder) holderRemedy(b *state.Backup) string {
	return fmt.Sprintf("Backup %s (%s old) has it: %s", b.ID, words.Span(p.In.Now.Sub(b.TakenAt)), p.Command(b.ID, ""))
}

func (p *Finder) noteLastHolder(b *state.Backup) {
	p.Hazard(diag.OlderHoldsData, 0, "", "Uses backup %s (%s old), the newest one that holds %s", b.ID, words.Span(p.In.Now.Sub(b.TakenAt)), words.List(p.storedParts()))
}

// hasNamedData reports whether a manifest has all the containers and sources that -only names.
func (p *Finder) hasNamedData(b *state.Backup) bool {
	b = p.Selectable(b)
	return p.isFromAskedNodes(b) && !slices.ContainsFunc(p.storedParts(), func(part string) bool { return !selection.IsObject(part) && !hasPart(b, part) })
}

// latestWithNamedData returns the newest backup, or the last one with the containers and sources that it lacks.
func (p *Finder) latestWithNamedData() (*lineage.Candidate, string) {
	c, why := p.NewestBackup(false)
	if c == nil || p.WantsPart(selection.PartSwarm) || p.hasNamedData(c.Backup) {
		return c, why
	}
	last, _ := p.latest(p.selector, p.hasNamedData)
	if last == nil {
		return c, why
	}
	p.noteLastHolder(last.Backup)
	return p.FirstCopy(last), ""
}

// WithHolder returns the refusal of a backup that lacks named containers or sources, with a backup that has them.
func (p *Finder) WithHolder(u cluster.Unmet, b *state.Backup) cluster.Unmet {
	if c := p.NewestUsable(p.hasNamedData); c != nil && !p.hasNamedData(b) {
		u.Remedy = p.holderRemedy(c.Backup)
	}
	return u
}

// storedID returns the ID of the found directory that holds a path, unless a backup has a source of that very ID.
func (p *Finder) storedID(id string) string {
	stored := id
	for _, b := range p.Cluster.History.Manifests() {
		if b.Holds(id) {
			return id
		}
		for _, d := range b.Data {
			if d.Path = d.Subject(); d.Found && applications.MayBeDivided(d) && strings.HasPrefix(id, d.ID()+"/") {
				stored = d.ID()
			}
		}
	}
	return stored
}

// sparesNamedPaths reports whether -only names just paths in a directory, which is suspect only for others.
func (p *Finder) sparesNamedPaths(b *state.Backup, id string) bool {
	if b.Grade(id) != state.GradeSuspect || p.WantsPart(id) {
		return false
	}
	d := b.Source(id)
	named, shrunk := selection.PathsInside(p.In.Only, d.Subject(), d.Node), d.ShrunkPaths()
	return len(named) == len(p.In.Only) && len(shrunk) > 0 && !slices.ContainsFunc(shrunk, func(o state.OwnedPath) bool {
		lost := d.Subject() + "/" + o.Path
		return slices.ContainsFunc(named, func(name string) bool { return state.Within(name, lost) || state.Within(lost, name) })
	})
}

// For -only=volume.OLD=NEW a backup gets a further source of that very name: the copy of OLD, with the place of NEW.
// The rest of the planner restores it like any other.

// storedParts returns the parts of -only by the names that they have in a backup.
func (p *Finder) storedParts() []string { return lists.Map(p.In.Only, selection.StoredName) }

// latestOfApplications returns the newest backup without a doubtful copy of the applications' data, else the newest.
// The blocks that take most of them count. What an old backup holds never makes it the better one.
func (p *Finder) latestOfApplications() (*lineage.Candidate, string) {
	takesApplications := func(b *state.Backup) bool {
		block := p.Cluster.Declared.Backup(b.Backup)
		return block != nil && block.Applications != nil || slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return d.Found })
	}
	takesData := func(b *state.Backup) bool {
		block := p.Cluster.Declared.Backup(b.Backup)
		return block != nil && len(block.Data) > 0
	}
	good := func(takes lineage.Want) lineage.Want {
		return func(b *state.Backup) bool { return takes(b) && len(p.flawedCopies(b)) == 0 }
	}
	c, why := p.latest(p.selector, good(takesApplications), takesApplications, good(takesData), takesData)
	if c == nil && why == "" {
		return p.NewestBackup(false)
	}
	return p.FirstCopy(c), why
}

// flawedCopies returns the IDs of the applications' sources that are missing or doubtful in a backup.
func (p *Finder) flawedCopies(b *state.Backup) (ids []string) {
	for _, held := range p.Selectable(b).Data {
		isOthersLoss := b.Grade(held.ID()) == state.GradeSuspect && held.For(p.WantsApplication).Grade().IsTrusted()
		if b.Grade(held.ID()).IsTrusted() || isOthersLoss || state.NamedBy(p.In.Exclude, held.ID()) {
			continue
		}
		place, _ := p.Cluster.Locator.PlaceOf(b, held) // a manifest names no application of a declared source
		if slices.ContainsFunc(slices.Concat([]string{held.Application}, held.OtherApplications, place.Applications), p.WantsApplication) {
			ids = append(ids, held.ID())
		}
	}
	return ids
}
