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

// withDatabaseSources returns parts with each database.NAME replaced by the sources that hold that database in the
// requested backup. For "latest", that is the newest backup with such a database. services maps each of those sources
// to the services whose databases were named.
func (p *Finder) withDatabaseSources(parts []string) (list []string, services map[string][]string) {
	services = map[string][]string{}
	for _, part := range parts {
		var held []state.BackupData
		if strings.HasPrefix(part, state.DatabaseIDPrefix+".") {
			held = p.requestedDatabaseSources(part)
		}
		if len(held) == 0 {
			list = append(list, part)
		}
		for _, d := range held {
			list = append(list, d.ID())
			for _, db := range d.Databases {
				if state.AnyPatternMatchesID([]string{part}, state.DatabaseIDPrefix+"."+db.Name) {
					services[d.ID()] = append(services[d.ID()], db.Name)
				}
			}
		}
	}
	return list, services
}

// requestedDatabaseSources returns the sources that a database.NAME part selects in the requested backup, or nil if
// there is no such backup.
func (p *Finder) requestedDatabaseSources(part string) []state.BackupData {
	c := p.NewestUsable(func(b *state.Backup) bool {
		held := p.databaseSourcesIn(b, part)
		hasOtherSource := slices.ContainsFunc(held, func(d state.BackupData) bool {
			return d.Replaces != "" && d.Replaces != d.ID()
		})
		mayLackOthers := b.IsPartial() && strings.ContainsAny(part, "*?[")
		return len(held) > 0 && !hasOtherSource && !mayLackOthers
	})
	if p.In.Restore != "latest" && p.In.Restore != "" {
		c, _ = p.BackupByID(p.In.Restore)
	}
	if c == nil {
		return nil
	}
	return p.databaseSourcesIn(c.Backup, part)
}

// databaseSourcesIn returns the sources of a backup that a database.NAME part selects. In order of preference, these are
// the dump with that label, the sources with the files of that service's database, or that service's dumps. A pattern
// also selects the dumps of the other services that it matches.
func (p *Finder) databaseSourcesIn(b *state.Backup, part string) []state.BackupData {
	isNamed := func(name string) bool {
		return state.AnyPatternMatchesID([]string{part}, state.DatabaseIDPrefix+"."+name)
	}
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
	list := lists.Filter(p.WithSelectableSources(b).Data, func(d state.BackupData) bool {
		return slices.ContainsFunc(served, func(o state.BackupData) bool {
			return o.ID() == d.ID() || !p.IsSourceSelectable(b, o) && isDataHomeCopyOf(d, o)
		})
	})
	for _, d := range b.Data {
		if d.Dump != nil && (isNamed(d.Name) || isNamed(d.Dump.Service)) && !isCopied[d.Dump.Service] {
			list = append(list, d)
		}
	}
	return list
}

// isDataHomeCopyOf reports whether held is the copy from the data home (the node with the current data) of a database
// whose server was running on the copy other. A backup recognises a database only where its server runs, so the data
// home's copy does not list that database.
func isDataHomeCopyOf(held, other state.BackupData) bool {
	isOnlyHome := !strings.Contains(held.Name, "@")
	isIdleHome := held.Application == other.Application && len(held.Databases) == 0
	return held.Kind == other.Kind && held.Subject() == other.Subject() && (isOnlyHome || isIdleHome)
}

// hasPart reports whether a manifest has the container, the source, or the application's path inside a source that part
// names.
func hasPart(b *state.Backup, part string) bool {
	isNamed := func(id string) bool { return state.AnyPatternMatchesID([]string{part}, id) }
	return selection.BackupHasMatchingPart(b, isNamed) || slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
		d.Path = d.Subject()
		if d.Owned == nil { // The applications' paths are unknown.
			return d.Kind == state.DataDirectory && len(d.OtherApplications) > 0 && state.IsPathWithin(part, d.ID())
		}
		if state.IsPathWithin(part, d.ID()) && selection.NamesDeploymentPanelPath(b, part) {
			return true
		}
		return slices.ContainsFunc(d.Owned, func(o state.OwnedPath) bool {
			hasFiles := o.Lasting == nil || o.Lasting.Files > 0
			return hasFiles && (isNamed(d.InnerID(o.Path)) || state.IsPathWithin(d.InnerID(o.Path), part))
		})
	})
}

// restoreFromOtherBackupRemedy returns a remedy with the command that restores the requested parts from b, which has
// them.
func (p *Finder) restoreFromOtherBackupRemedy(b *state.Backup) string {
	return fmt.Sprintf("Backup %s (%s old) has it: %s", b.ID, words.Span(p.In.Now.Sub(b.TakenAt)), p.RestoreCommand(b.ID, ""))
}

// warnOfOlderBackupUsed warns that the plan uses the older backup b, because no newer backup has the requested parts.
func (p *Finder) warnOfOlderBackupUsed(b *state.Backup) {
	p.AddHazard(diag.OlderHoldsData, 0, "", "Uses backup %s (%s old), the newest one that holds %s", b.ID,
		words.Span(p.In.Now.Sub(b.TakenAt)), words.List(p.requestedStoredNames()))
}

// hasAllRequestedData reports whether a manifest has all the containers and sources that -only names.
func (p *Finder) hasAllRequestedData(b *state.Backup) bool {
	b = p.WithSelectableSources(b)
	return p.wasReadOnRequestedNodes(b) && !slices.ContainsFunc(p.requestedStoredNames(), func(part string) bool {
		return !selection.SelectsSwarmObjects(part) && !hasPart(b, part)
	})
}

// latestWithRequestedData returns the latest backup. If that backup lacks containers or sources that -only names, it
// returns the newest backup that has them instead, and adds a warning.
func (p *Finder) latestWithRequestedData() (*lineage.Candidate, string) {
	c, why := p.NewestBackup(false)
	if c == nil || p.FlagsSelectPart(selection.PartSwarm) || p.hasAllRequestedData(c.Backup) {
		return c, why
	}
	last, _ := p.selectLatest(p.selector, p.hasAllRequestedData)
	if last == nil {
		return c, why
	}
	p.warnOfOlderBackupUsed(last.Backup)
	return p.CompletedUsableCopy(last), ""
}

// WithAlternativeBackupRemedy returns u, the refusal to restore from b. If b lacks containers or sources that -only
// names and another backup has them, the remedy is replaced by one that names the other backup.
func (p *Finder) WithAlternativeBackupRemedy(u cluster.Unmet, b *state.Backup) cluster.Unmet {
	if c := p.NewestUsable(p.hasAllRequestedData); c != nil && !p.hasAllRequestedData(b) {
		u.Remedy = p.restoreFromOtherBackupRemedy(c.Backup)
	}
	return u
}

// containingSourceID returns the ID of the source that stores a path: the automatically found directory that contains
// the path. It returns id unchanged if some backup has a source with exactly that ID, or if no directory contains the
// path.
func (p *Finder) containingSourceID(id string) string {
	stored := id
	for _, b := range p.Cluster.History.ReadableManifestsOfSwarm() {
		if b.Holds(id) {
			return id
		}
		for _, d := range b.Data {
			if d.Path = d.Subject(); d.Found && applications.MayHoldSeveralApplications(d) && strings.HasPrefix(id, d.ID()+"/") {
				stored = d.ID()
			}
		}
	}
	return stored
}

// isSuspectOnlyForOtherPaths reports whether a directory is suspect only because of paths that -only does not name. It
// requires that -only names nothing but paths inside that directory.
func (p *Finder) isSuspectOnlyForOtherPaths(b *state.Backup, id string) bool {
	if b.Grade(id) != state.GradeSuspect || p.FlagsSelectPart(id) {
		return false
	}
	d := b.Source(id)
	named, shrunk := selection.PathsInside(p.In.Only, d.Subject(), d.Node), d.ShrunkPaths()
	if len(named) != len(p.In.Only) || len(shrunk) == 0 {
		return false
	}
	return !slices.ContainsFunc(shrunk, func(o state.OwnedPath) bool {
		lost := d.Subject() + "/" + o.Path
		return slices.ContainsFunc(named, func(name string) bool {
			return state.IsPathWithin(name, lost) || state.IsPathWithin(lost, name)
		})
	})
}

// requestedStoredNames returns the parts that -only names, by the names that they have in a backup: volume.OLD=NEW
// becomes volume.OLD. The restore planner later adds a source named volume.OLD=NEW to the backup, which has the data of
// OLD and the location of NEW, and is restored like any other source.
func (p *Finder) requestedStoredNames() []string {
	return lists.Map(p.In.Only, selection.PartNameWithoutRename)
}

// latestForRollback returns the backup for a rollback to "latest": the newest one in which all data of the named
// applications is trusted, or else the newest one. It prefers blocks that back up applications to blocks that only
// declare data. An old backup is never preferred merely because it holds more.
func (p *Finder) latestForRollback() (*lineage.Candidate, string) {
	takesApplications := func(b *state.Backup) bool {
		block := p.Cluster.Declared.Backup(b.Backup)
		return block != nil && block.Applications != nil || slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
			return d.Found
		})
	}
	takesData := func(b *state.Backup) bool {
		block := p.Cluster.Declared.Backup(b.Backup)
		return block != nil && len(block.Data) > 0
	}
	good := func(takes lineage.BackupPredicate) lineage.BackupPredicate {
		return func(b *state.Backup) bool { return takes(b) && len(p.untrustedSourceIDs(b)) == 0 }
	}
	c, why := p.selectLatest(p.selector, good(takesApplications), takesApplications, good(takesData), takesData)
	if c == nil && why == "" {
		return p.NewestBackup(false)
	}
	return p.CompletedUsableCopy(c), why
}

// untrustedSourceIDs returns the IDs of the named applications' sources that are missing or not trusted in a backup.
func (p *Finder) untrustedSourceIDs(b *state.Backup) (ids []string) {
	for _, held := range p.WithSelectableSources(b).Data {
		isOthersLoss := b.Grade(held.ID()) == state.GradeSuspect && held.For(p.FlagsSelectApplication).Grade().IsTrusted()
		if b.Grade(held.ID()).IsTrusted() || isOthersLoss || state.AnyPatternMatchesID(p.In.Exclude, held.ID()) {
			continue
		}
		place, _ := p.Cluster.Locator.CurrentLocationOf(b, held) // A manifest does not name the applications of a declared source.
		if slices.ContainsFunc(slices.Concat([]string{held.Application}, held.OtherApplications, place.Applications),
			p.FlagsSelectApplication) {
			ids = append(ids, held.ID())
		}
	}
	return ids
}
