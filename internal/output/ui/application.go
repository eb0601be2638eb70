package ui

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// applicationVerdict returns the status report's verdict on an application. Only Name is set if the report has none.
func (p *page) applicationVerdict(name string) verdict.Application {
	a := lists.Find(p.applicationVerdicts(), func(a verdict.Application) bool { return a.Name == name })
	a.Name = name
	return a
}

// sourcesOfApplication returns an application's sources in a backup. It also uses the verdict's sources, because a
// manifest does not name the application of a declared source.
func sourcesOfApplication(a verdict.Application, b *state.Backup) []state.BackupData {
	return lists.Filter(b.Data, func(d state.BackupData) bool {
		isInUse := slices.ContainsFunc(a.Sources, func(c verdict.Copy) bool { return c.Source == d.ID() })
		isNamedInManifest := d.Application == a.Name || slices.Contains(d.OtherApplications, a.Name)
		return isInUse || isNamedInManifest || d.ID() == a.Name
	})
}

func hasFiles(d state.BackupData) bool {
	return !d.Missing && (d.Kind == state.DataVolume || d.Kind == state.DataDirectory)
}

// coversApplication reports whether an application can be restored from a backup. Another application's partial backup
// does not count, although it may hold an image or a volume that both use.
func coversApplication(a verdict.Application, b *state.Backup) bool {
	return state.IncludesApplication(b.Only, a.Name) || b.Source(a.Name) != nil
}

// backupsOfApplication returns the intact backups from which an application can be restored, newest first.
func (p *page) backupsOfApplication(a verdict.Application) []*state.Backup {
	covering := lists.Filter(p.distinctBackupsNewestFirst(), func(b *state.Backup) bool {
		return !isDamaged(b) && coversApplication(a, b)
	})
	holding := lists.Filter(covering, func(b *state.Backup) bool {
		_, isListed := b.Applications[a.Name]
		return isListed || len(sourcesOfApplication(a, b)) > 0
	})
	if len(holding) == 0 && a.State == verdict.Protected { // the application has no data
		return covering
	}
	return holding
}

// applicationPage returns the page of an application in the backup with an ID. If id is "", it uses the newest backup
// with a good copy of the application. No other backup takes the place of a requested one.
func (p *page) applicationPage(name, id string) string {
	a := p.applicationVerdict(name)
	backups := p.backupsOfApplication(a)
	p.begin(name)
	p.writeApplicationHeading(a)
	if id == "" && len(backups) == 0 {
		p.writeMarkup(`<p class="note">No readable backup contains this application.</p>`)
		p.warnOfUnreadRepositories()
		return p.end()
	}
	if id == "" {
		id = cmp.Or(p.bestBackupID(a, backups), backups[0].ID)
	}
	b := lists.Find(backups, func(b *state.Backup) bool { return b.ID == id })
	if b == nil && !p.explainUnusableBackup(id) {
		p.writeMarkup(`<p class="note bad" role="alert">Backup <a href="{}">{}</a> is not a backup of {}.</p>`,
			backupURL(id), id, name)
	}
	if len(backups) == 0 {
		return p.end()
	}
	p.writeMarkup(`<div class="forms">`)
	p.writeBackupMenu(a, backups, b)
	p.writeSearchForm(name, "")
	p.writeMarkup("</div>")
	if b == nil {
		return p.end()
	}
	p.writeWhereToRun()
	sources := sourcesOfApplication(a, b)
	hasDamage := slices.ContainsFunc(sources, func(d state.BackupData) bool { return b.IsDamaged(d.ID()) })
	if b.Source(name) == nil && !hasDamage {
		p.writeRestoreCommand("Roll the whole application back to "+p.formatBackupTime(b.ID)+backupCaveat(a, b),
			cmdline.ApplyRestore(b.ID, "application."+name))
	}
	for _, d := range sources {
		p.writeSourceCard(b, d)
	}
	for _, database := range p.databasesWithWAL(a, backups) {
		p.writePointInTime(database)
	}
	return p.end()
}

func (p *page) writeApplicationHeading(a verdict.Application) {
	p.writeMarkup("<h1>{} ", a.Name)
	if a.State != "" {
		p.writeVerdictBadge(a)
	}
	p.writeMarkup("</h1>")
	if a.Reason != "" {
		p.writeMarkup(`<p class="note warn">{}`, words.Sentence(words.Capital(a.Reason)))
		if a.Remedy != "" { // Only the overview's findings take into account what can be done now.
			p.writeMarkup(` <a href=".">The overview</a> says what to do.`)
		}
		p.writeMarkup("</p>")
	}
	if a.Drills.Result != "" {
		p.writeMarkup(`<p class="soft">{}</p>`, words.Sentence(words.Capital(p.drillText(a.Drills))))
	}
	p.warnOfUnassignedSources()
}

// writeBackupMenu writes the menu of an application's backups. Its entries are links, because a form's field could show
// another backup than the rest of the page. shown may be nil.
func (p *page) writeBackupMenu(a verdict.Application, backups []*state.Backup, shown *state.Backup) {
	label := func(b *state.Backup) string {
		return p.formatTime(b.Taken()) + " · " + shortID(b.ID) + backupCaveat(a, b)
	}
	if shown == nil {
		p.writeMarkup(`<details class="menu" open><summary>Choose another backup</summary><ul>`)
	} else {
		p.writeMarkup(`<details class="menu"><summary>Backup of <b>{}</b></summary><ul>`, label(shown))
	}
	for _, b := range backups {
		p.writeMarkup(`<li><a href="{}" aria-current="{}">{}</a></li>`,
			pageURL("application", "name", a.Name, "backup", b.ID), strconv.FormatBool(b == shown), label(b))
	}
	p.writeMarkup("</ul></details>")
}

// bestBackupID returns the ID of the backup with the best copies of an application, or "" if no backup is usable. backups
// are the application's, newest first.
func (p *page) bestBackupID(a verdict.Application, backups []*state.Backup) string {
	chooser := cluster.ChooserWithoutHosts(p.Config, p.Repositories, p.Now)
	chooser.Backups = chooser.Backups.AcceptingPartialBackups()
	q := restorepoint.Query{Purpose: restorepoint.UndoLoss}.In(func(b *state.Backup) bool {
		return slices.ContainsFunc(backups, func(o *state.Backup) bool { return o.ID == b.ID })
	})
	newest := chooser.Choose(q).Backup
	if newest == nil {
		return ""
	}
	for _, d := range sourcesOfApplication(a, newest) {
		if d.Kind != state.DataImage && !d.IsLeftBehind {
			q.Sources = append(q.Sources, restorepoint.Like(d))
		}
	}
	return cmp.Or(chooser.Choose(q).Backup, newest).ID
}

// backupCaveat returns a remark in parentheses if a backup is not a good choice for an application, or "".
func backupCaveat(a verdict.Application, b *state.Backup) string {
	switch {
	case b.IsUndo():
		return " (before a restore)"
	case len(b.DamagedSources()) > 0:
		return " (partly damaged)"
	case statusOfBackup(b) == dayFailed || slices.ContainsFunc(sourcesOfApplication(a, b), isFlawed):
		return " (suspect)"
	case b.Kind != state.KindRegular:
		return " (" + b.Kind + ")"
	}
	return ""
}

func (p *page) writeSearchForm(application, text string) {
	p.writeMarkup(`<form action="search" role="search"><input type="hidden" name="name" value="{}">`+
		`<label>File <input type="search" name="text" value="{}" placeholder="part of a name" required></label>`+
		`<button>Search</button></form>`,
		application, text)
}

func (p *page) writeSourceCard(b *state.Backup, d state.BackupData) {
	top := BackupPath{BackupID: b.ID, SourceID: d.ID()}
	kind, open := d.Kind, "Browse"
	if d.File {
		kind, open = "file", "Open"
	}
	p.writeMarkup(`<section class="card source"><h2>{} <span class="soft">{} on {}</span></h2>`,
		state.UnescapeSourceNameWithoutNode(d.Name), kind, d.Node)
	if d.Missing {
		p.writeMarkup(`<p class="note bad">This backup does not contain this source.</p></section>`)
		return
	}
	p.warnOfSuspectCopy(&d)
	p.writeMarkup(`<div class="actions"><span>{}</span>`, words.Size(d.Bytes))
	if hasFiles(d) {
		p.writeMarkup(`<a class="button" href="{}">{}</a>`, top.pageURL("files"), open)
	}
	for _, c := range d.Contents {
		p.writeMarkup(`<a class="button" href="{}">{}</a>`, top.pageURL("tables"), words.Capital(c.Summary()))
	}
	if d.Dump != nil {
		p.writeDumpButton(b, d.Name, d.Name)
	}
	for _, db := range d.Databases {
		p.writeDumpButton(b, d.ID()+":"+db.Kind+":"+db.Name, db.Words())
	}
	p.writeMarkup("</div>")
	if len(d.Databases) > 0 {
		p.writeMarkup(`<small>To dump a server, requeen starts a temporary copy of it on {}. `+
			`The live database is not touched.</small>`, d.Node)
	}
	purpose := "Restore only this"
	if len(d.OtherApplications) > 0 {
		purpose = "Restore it for " + words.Few(append([]string{d.Application}, d.OtherApplications...), 6)
	}
	p.writeSourceRestoreCommand(purpose, b, d.ID())
	p.writeMarkup("</section>\n")
}

// writeSourceRestoreCommand writes the command that restores one source from a backup, together with its
// replicas, unless that copy is damaged.
func (p *page) writeSourceRestoreCommand(purpose string, b *state.Backup, id string) {
	if b.IsDamaged(id) {
		p.writeMarkup(`<p class="note bad" role="alert">This copy is damaged. Choose another backup.</p>`)
		return
	}
	p.writeRestoreCommand(purpose+" as of "+p.formatBackupTime(b.ID), b.RestoreOf(b.WithPeers(id)...))
}

// warnOfUnassignedSources warns that the page may omit declared sources, which can't be assigned to applications until
// the hosts have been checked.
func (p *page) warnOfUnassignedSources() {
	isDeclared := func(b schema.Backup) bool { return len(b.Data) > 0 }
	if p.Report == nil && slices.ContainsFunc(p.Config.Backups, isDeclared) {
		p.writeMarkup(`<p class="note warn">The hosts have not been checked, so this page omits the ` +
			`sources that the configuration declares by name. <a href=".">The overview</a> lists them.</p>`)
	}
}

// warnOfSuspectCopy writes a warning if a backed-up copy is suspect, and one for each flawed database in it.
func (p *page) warnOfSuspectCopy(d *state.BackupData) {
	if d.IsDoubtful() {
		p.writeMarkup(`<p class="note warn">This copy is suspect: {}</p>`, words.Sentence(d.Doubt()))
	}
	for _, db := range lists.Filter(d.Databases, state.Database.IsFlawedOrCorrupt) {
		has, _ := db.Flaw(d.ID())
		p.writeMarkup(`<p class="note warn">This backup has {}</p>`, words.Sentence(has))
	}
}

func (p *page) writeDumpButton(b *state.Backup, database, title string) {
	p.writeMarkup(`<form method="post" action="{}"><button>Download a dump of {}</button></form>`,
		pageURL("dump", "backup", b.ID, "database", database), title)
}
