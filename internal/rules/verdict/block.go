package verdict

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

const backUpNowRemedy = "To make a backup now: requeen apply -backup"

// withPreRecoveryBackupFallback returns n or, if the block has no backup since the last recovery, a copy of n whose Newest is
// from before that recovery. A recovery does not make the data in that backup any worse.
func (j *judge) withPreRecoveryBackupFallback(n *cluster.Need) *cluster.Need {
	if n.Newest != nil || n.Repo == nil {
		return n
	}
	across := *n
	across.Newest = j.Cluster.DueBackups.NewestSoundBackup(n, j.Now, func(*state.Backup) bool { return true })
	return &across
}

// checkBackupBlock finds the flaws of one backup block, including its sources and repositories, and records which
// applications the block includes.
func (j *judge) checkBackupBlock(n *cluster.Need, protections []cluster.Protection) {
	var names []string
	for _, s := range j.sourcesOf(n, protections) {
		j.checkSource(n, s)
		names = lists.AppendIfAbsent(names, s.applications...)
	}
	if n.Block.Applications != nil {
		j.checkStandaloneContainers(n)
		if n.Block.TakesAllApplications() { // a block with "include" is always accompanied by a block for all applications
			j.checkUnobservedNodes(n, protections)
			j.checkDatabasesWithoutVolume(n)
		}
		j.checkIncludePatterns(n)
		names = slices.DeleteFunc(slices.Collect(maps.Keys(j.applications)), func(name string) bool {
			return j.applications[name].isEntirelyExcluded() || !state.IncludesApplication(n.Block.Included(), name)
		})
	}
	slices.Sort(names)
	j.applicationsByBlock[n.Block.Name] = names
	j.checkBackupOverdue(n, names)
	j.checkStoredWAL(n)
	j.checkVanishedBackups(n)
	j.noteDamagedOldBackups(n)
	j.checkRetentionAndFreeSpace(n)
}

// checkIncludePatterns adds a flaw if patterns in a block's "include" match no application, as happens after a stack is
// renamed.
func (j *judge) checkIncludePatterns(n *cluster.Need) {
	if patterns := j.Cluster.Sources.UnmatchedApplicationPatterns(n.Block.Included(), nil); len(patterns) > 0 {
		j.flaws = append(j.flaws, Flaw{
			Kind: UnmatchedInclude, BackupBlockName: n.Block.Name, Code: diag.IncludeUnmatched,
			causeTemplate: fmt.Sprintf("backup %q includes %s, but there is no such application",
				n.Block.Name, words.List(patterns)),
			remedy: diag.Remedy(diag.IncludeUnmatched),
		})
	}
}

// isEntirelyExcluded reports whether no part of the application is backed up, and at least one part is excluded on purpose.
func (a *Application) isEntirelyExcluded() bool { return !a.isIncludedInBackups && len(a.LeftOut) > 0 }

// checkBackupOverdue adds a flaw for the named applications if a block has no recent good backup, or if its backups can't be
// read.
func (j *judge) checkBackupOverdue(n *cluster.Need, names []string) {
	f := Flaw{Kind: Overdue, State: NotProtected, Applications: names, BackupBlockName: n.Block.Name, remedy: backUpNowRemedy}
	switch {
	case n.Repo == nil:
		u := cluster.UnmetForUnusableRepository(j.Cluster.Observed, n)
		f.State, f.Code, f.ObservedCause, f.remedy = AtRisk, u.Code, u.Because, u.Remedy
		f.causeTemplate = fmt.Sprintf("repository %q can't be read", n.Block.Repository)
	case n.Unsure != nil:
		f.State, f.Code = AtRisk, diag.FreshnessUnknown
		f.causeTemplate, f.remedy = "the newest backup can't be read now", diag.Remedy(diag.FreshnessUnknown)
	case n.Newest == nil:
		f.causeTemplate = "there is no good backup"
	case j.Now.Sub(n.Newest.TakenAt) >= n.Block.MaxAge:
		f.causeTemplate = "the newest good backup is " + words.Span(j.Now.Sub(n.Newest.TakenAt)) + " old"
	case j.Cluster.Observed.Swarm != nil && n.Newest.Epoch != j.Cluster.Observed.Swarm.Epoch:
		f.State, f.causeTemplate = AtRisk, "no backup has been made since the recovery"
	default:
		return
	}
	if len(n.Block.Included()) > 0 { // only the block for all applications can make them unprotected
		f.State, f.causeTemplate = AtRisk, fmt.Sprintf("in backup %q, %s", n.Block.Name, f.causeTemplate)
	}
	j.flaws = append(j.flaws, f)
}

// newestBackupFor returns the newest backup of any block that is meant to include the named application, or nil.
func (j *judge) newestBackupFor(name string) (newest *state.Backup) {
	for _, n := range j.Needs {
		b := n.Newest
		if b == nil || !state.IncludesApplication(b.Only, name) {
			continue
		}
		if newest == nil || b.TakenAt.After(newest.TakenAt) {
			newest = b
		}
	}
	return newest
}

// recordSwarmObjectCopies records for each application which backup holds its services, secrets and configs; every
// block's backups contain those. It also adds a notice for each application that is not yet backed up in full and has
// no other flaw.
func (j *judge) recordSwarmObjectCopies() {
	for _, name := range slices.Sorted(maps.Keys(j.applications)) {
		a := j.applications[name]
		if a.isEntirelyExcluded() {
			continue
		}
		newest := j.newestBackupFor(name)
		held := newest
		if held != nil && j.isApplicationNewSince(name, held) {
			held = nil
		}
		j.recordLastGoodCopy([]string{name}, "", held)
		if !a.hasPartWithoutGoodCopy ||
			slices.ContainsFunc(j.flaws, func(f Flaw) bool { return slices.Contains(f.Applications, name) }) {
			continue
		}
		f := Flaw{
			Kind: NewApplication, State: NotProtected, Applications: []string{name},
			RaisesNoAlarm: true, Code: diag.DataUnprotected,
			causeTemplate: "it is new since the last backup", remedy: backUpNowRemedy,
		}
		if newest == nil {
			f.causeTemplate = "there is no good backup"
		} else if held != nil {
			f.causeTemplate = "its data is new since the last backup"
		}
		j.flaws = append(j.flaws, f)
	}
}

// isApplicationNewSince reports whether an application is new since backup b, which then has none of its services,
// containers or data. An image or a directory that was backed up for other applications does not count.
func (j *judge) isApplicationNewSince(name string, b *state.Backup) bool {
	isUnlisted := b.Applications != nil && b.Applications[name] == "" // nil means unknown
	hasData := slices.ContainsFunc(j.applications[name].Sources, func(c Copy) bool {
		held := j.sourceCopyInBackup(c.BackupID, c.Source).BackupData
		hasKnownUsers := held != nil && (held.Application != "" || isUnlisted)
		isOfOthers := hasKnownUsers && c.Source != name && !slices.Contains(applicationsOf(held), name)
		return c.BackupID != "" && !isOfOthers
	})
	if hasData || !j.Cluster.Quorum.IsSwarmUsable() {
		return false
	}
	if slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool { return c.Application == name }) {
		return false
	}
	return !slices.ContainsFunc(j.Cluster.Observed.Swarm.Applications, func(a state.Application) bool {
		return cmp.Or(a.Stack, a.Name) == name && !a.CreatedAt.After(b.TakenAt)
	})
}

// isContainerIncludedInBackups reports whether a standalone container counts as included in the backups: no label
// excludes it, and either an applications block takes it or no such block covers its application.
func (j *judge) isContainerIncludedInBackups(c state.LocalContainer, node string) bool {
	takesAny := false
	for _, n := range j.Needs {
		if a := n.Block.Applications; a != nil && state.IncludesApplication(a.Include, c.Application()) {
			if takesAny = true; applications.IncludesContainer(a, c.Name, node) {
				return !c.Excluded
			}
		}
	}
	return !takesAny && !c.Excluded
}

// checkStandaloneContainers adds a flaw for each standalone container whose definition is missing from a block's newest
// backup. If the swarm does not answer, it also registers the applications of the backup's other containers.
func (j *judge) checkStandaloneContainers(n *cluster.Need) {
	if n.Newest == nil {
		return
	}
	for _, c := range n.Newest.Containers {
		if cluster.IsExcludedAndAwaited(j.Cluster.Observed, c.ID()) {
			continue // The source for which it waits has the flaw.
		}
		if c.Missing {
			j.addMissingSourceFlaw(n, sourceWithBackups{id: c.ID(), node: c.Node, applications: []string{c.Application}})
		} else if !j.Cluster.Quorum.IsSwarmUsable() {
			j.ensureApplication(c.Application)
		}
	}
}

// checkDatabasesWithoutVolume adds a flaw for each database whose files are in no volume or bind mount, so that no
// backup can include them.
func (j *judge) checkDatabasesWithoutVolume(n *cluster.Need) {
	for _, db := range j.Cluster.Sources.UnprotectedDatabases() {
		isContainer := j.Cluster.Observed.Swarm.Application(db.Name) == nil
		if isContainer && !applications.IncludesContainer(n.Block.Applications, db.Name, "") {
			continue
		}
		names := []string{j.Cluster.Workloads.ApplicationOf(db.Name)}
		last := j.Cluster.DueBackups.NewestSoundBackup(n, j.Now, func(b *state.Backup) bool {
			return slices.ContainsFunc(b.Data, func(d state.BackupData) bool {
				return !d.IsSuspect() && slices.ContainsFunc(d.Databases, func(o state.Database) bool {
					return o.Kind == db.Kind && o.Name == db.Name
				})
			})
		})
		remedy := diag.Remedy(diag.DatabaseHomeless)
		if last != nil {
			remedy = "The database had a volume before. Mount that volume again. If the volume is gone: " +
				j.Cluster.Advisor.Offer(j.restoreOf(last.ID, state.DatabaseIDPrefix+"."+db.Name))
		}
		j.recordLastGoodCopy(names, "", last)
		j.flaws = append(j.flaws, Flaw{
			Kind: DatabaseWithoutVolume, State: NotProtected, Code: diag.DatabaseHomeless,
			Applications: names, BackupBlockName: n.Block.Name,
			Sources: []string{db.Words()}, causeTemplate: "no volume holds the files of " + sourcesPlaceholder, remedy: remedy,
		})
	}
}

// noteUnprotectedSources adds a notice for each source that no backup block includes. It does nothing if any backup
// block has an applications block.
func (j *judge) noteUnprotectedSources(protections []cluster.Protection) {
	takesAll := slices.ContainsFunc(j.Needs, func(n *cluster.Need) bool { return n.Block.Applications != nil })
	for _, p := range protections {
		if !p.IsUnprotected() || takesAll {
			continue
		}
		names := j.Cluster.Workloads.ApplicationsOf(p.Source)
		if p.IsIdle {
			names = []string{p.ID()}
		}
		j.recordLastGoodCopy(names, "", nil)
		j.flaws = append(j.flaws, Flaw{
			Kind: NotIncluded, State: NotProtected, Applications: names, Code: diag.DataUnprotected,
			Sources: []string{p.ID()}, RaisesNoAlarm: true,
			causeTemplate: "no backup block includes " + sourcesPlaceholder,
			remedy:        "To back up all data, add this line to a backup block: applications {}",
		})
	}
}

// recordExcludedSources records in each application the volumes and directories that are excluded from the backups on
// purpose.
func (j *judge) recordExcludedSources(protections []cluster.Protection) {
	for _, p := range protections {
		if !p.IsExcludedOnPurpose || p.Kind == state.DataImage {
			continue
		}
		for _, name := range j.Cluster.Workloads.ApplicationsOf(p.Source) {
			j.ensureApplication(name).LeftOut = append(j.ensureApplication(name).LeftOut, p.ID())
		}
	}
}
