package restore

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/selection"
)

// keepEarlierRollbacks changes p.newerBackups, so that an application which was rolled back after its newest backup gets
// its definitions, images and containers from the backup of that rollback. Each of its sources has a note of its own.
// obstacle returns why an application can't be restored from a backup, or "".
func (p *Planner) keepEarlierRollbacks(
	base *lineage.Candidate, services []state.Application, obstacle func(newerPartialBackup) string,
) {
	if !p.finder.KeepsEarlierRestores() {
		return
	}
	chooser := p.finder.Chooser()
	names := lists.Map(services, func(a state.Application) string { return cmp.Or(a.Stack, a.Name) })
	for _, name := range lists.SortedUnique(append(names, p.selectedApplicationsIn(base.Backup, services)...)) {
		part := selection.ApplicationPrefix + name
		at := slices.IndexFunc(p.newerBackups, func(n newerPartialBackup) bool { return slices.Contains(n.applications, name) })
		newest := base
		if at >= 0 {
			newest = p.newerBackups[at].Candidate
		}
		note := chooser.RestoreSince(newest.Backup, part)
		if note == nil || note.From == newest.Backup.ID {
			continue
		}
		n := newerPartialBackup{chooser.RestoredBackup(note, base.Repository), []string{name}}
		if n.Candidate == nil || p.finder.DecryptionProblem(n.Candidate) != "" || obstacle(n) != "" {
			p.Data.RequireApprovalOfUndoneRestore(part, newest.Backup, note)
			continue
		}
		if at >= 0 {
			p.newerBackups[at].applications = lists.Filter(p.newerBackups[at].applications, func(o string) bool { return o != name })
		}
		p.newerBackups = lists.Filter(append(p.newerBackups, n), func(o newerPartialBackup) bool {
			return len(o.applications) > 0 && o.Backup.ID != base.Backup.ID
		})
		p.Data.NoteRepeatedRestore(part, note)
	}
}

// isOfRollback reports whether the applications come from this backup only because they were rolled back to it.
func (n newerPartialBackup) isOfRollback(base *state.Backup) bool {
	return n.Backup.TakenAt.Before(base.TakenAt)
}

// isImageOfRolledBackApplication reports whether d, a source of n, is an image of its applications that replaces none which
// base has for others.
func (n newerPartialBackup) isImageOfRolledBackApplication(base *state.Backup, d state.BackupData) bool {
	isOwn := func(name string) bool { return slices.Contains(n.applications, name) }
	usersOf := func(d *state.BackupData) []string { return append([]string{d.Application}, d.OtherApplications...) }
	there := base.Source(d.ID())
	isOfOthers := there != nil && slices.ContainsFunc(usersOf(there), func(name string) bool { return !isOwn(name) })
	return d.Image != nil && !d.Missing && slices.ContainsFunc(usersOf(&d), isOwn) && !isOfOthers
}
