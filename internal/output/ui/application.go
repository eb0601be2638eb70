package ui

import (
	"cmp"
	"slices"
	"strings"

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

// applicationPage returns the page of an application in the backup with an ID. If id is "", it uses the newest backup
// with a good copy of the application.
func (p *page) applicationPage(name, id string) string {
	a := p.applicationVerdict(name)
	all := lists.Filter(p.distinctBackupsNewestFirst(), func(b *state.Backup) bool { return !isDamaged(b) })
	backups := lists.Filter(all, func(b *state.Backup) bool { return len(sourcesOfApplication(a, b)) > 0 })
	if len(backups) == 0 && a.State == verdict.Protected { // the application has no data
		backups = lists.Filter(all, func(b *state.Backup) bool { return state.IncludesApplication(b.Only, name) })
	}
	p.begin(name, false)
	p.writeMarkup("<h1>{} ", name)
	if a.State != "" {
		p.writeVerdictBadge(a)
	}
	p.writeMarkup("</h1>")
	if a.Reason != "" {
		p.writeMarkup(`<p class="note warn">{} <span class="soft">{}</span></p>`,
			words.Sentence(words.Capital(a.Reason)), a.Remedy)
	}
	if a.Drills.Result != "" {
		p.writeMarkup(`<p class="soft">{}</p>`, words.Sentence(words.Capital(p.drillText(a.Drills))))
	}
	p.warnOfUnassignedSources()
	if len(backups) == 0 {
		p.writeMarkup(`<p class="note">No readable backup contains this application.</p>`)
		return p.end()
	}
	id = cmp.Or(id, p.bestBackupID(a, backups))
	b := cmp.Or(lists.Find(backups, func(b *state.Backup) bool { return b.ID == id }), backups[0])
	p.writeMarkup(`<div class="forms"><form action="application"><input type="hidden" name="name" value="{}">`+
		`<label>Time <select name="backup">`, name)
	for _, o := range backups {
		p.writeMarkup(`<option value="{}"`, o.ID)
		if o == b {
			p.writeMarkup(" selected")
		}
		p.writeMarkup(">{}</option>", p.formatTime(o.Taken())+" · "+o.ID[strings.LastIndex(o.ID, "-")+1:]+backupCaveat(a, o))
	}
	p.writeMarkup(`</select></label><button>Show</button></form>`)
	p.writeSearchForm(name, "")
	p.writeMarkup("</div>")
	if b.Source(name) == nil {
		p.writeRestoreCommand("Roll the whole application back to this time",
			cmdline.ApplyRestore(b.ID, "application."+name))
	}
	for _, d := range sourcesOfApplication(a, b) {
		p.writeSourceCard(b, d)
	}
	return p.end()
}

// bestBackupID returns the ID of the backup with the best copies of an application, or "" if no backup is usable. backups
// are those that hold anything of it, newest first.
func (p *page) bestBackupID(a verdict.Application, backups []*state.Backup) string {
	chooser := cluster.ChooserWithoutHosts(p.Config, p.Repositories, p.Now)
	chooser.Backups = chooser.Backups.AcceptingPartialBackups()
	// Another application's partial backup may hold an image that both use.
	q := restorepoint.Query{Purpose: restorepoint.UndoLoss}.In(func(b *state.Backup) bool {
		isListed := slices.ContainsFunc(backups, func(o *state.Backup) bool { return o.ID == b.ID })
		return isListed && (state.IncludesApplication(b.Only, a.Name) || b.Holds(a.Name))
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
	case statusOfBackup(b) == dayFailed || slices.ContainsFunc(sourcesOfApplication(a, b), isFlawed):
		return " (suspect)"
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

// writeSourceRestoreCommand writes the command that restores one source from a backup.
func (p *page) writeSourceRestoreCommand(purpose string, b *state.Backup, id string) {
	p.writeRestoreCommand(purpose, b.RestoreOf(id))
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
