package ui

import (
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/walchain"
)

// databasesWithWAL returns the sorted names of the databases in an application's backups whose WAL is stored.
func (p *page) databasesWithWAL(a verdict.Application, backups []*state.Backup) (names []string) {
	for _, b := range backups {
		for _, d := range sourcesOfApplication(a, b) {
			for _, db := range d.Databases {
				if p.Config.WALBackup(db.Name) != nil {
					names = append(names, db.Name)
				}
			}
		}
	}
	return lists.SortedUnique(names)
}

func (p *page) archiveOf(database string) walchain.Archive {
	return cluster.WALArchive(p.Config, &state.State{Repositories: p.Repositories}, database)
}

// writePointInTime writes a database's windows, and a link that the page's script replaces by its transactions. Those
// may take some seconds to read.
func (p *page) writePointInTime(database string) {
	p.writeMarkup("<h2>Restore {} to any second</h2>", database)
	p.writeWindows(database)
	p.writeMarkup(`<h2>Transactions of {} that may have destroyed data</h2>`+
		`<p><a href="{}" data-embed>List them from the stored WAL</a></p>`,
		database, pageURL("transactions", "database", database))
}

// writeWindows writes the windows to which a database can be restored, newest first.
func (p *page) writeWindows(database string) {
	archive := p.archiveOf(database)
	if len(archive.Unlisted) > 0 {
		p.writeMarkup(`<p class="note warn">The WAL in repository {} can't be listed, so windows may be missing.</p>`,
			words.List(words.Quoted(archive.Unlisted)))
	}
	windows := archive.SelectableWindows()
	if len(windows) == 0 {
		if len(archive.Unlisted) == 0 {
			p.writeMarkup(`<p class="note">No WAL is stored after a backup yet.</p>`)
		}
		return
	}
	p.writeMarkup(`<p class="soft">These commands restore only the database, whichever backup is chosen above. ` +
		`For another second in a window, change the time in the command, which is in UTC.</p>`)
	p.writeMarkup(`<section class="card source"><h3>Up to the last stored commit</h3>`)
	p.writeRestoreCommand("Restore "+database+" with all stored WAL",
		cmdline.ApplyRestore(cmdline.WithWAL(cmdline.Latest), state.DatabaseIDPrefix+"."+database))
	p.writeMarkup("</section>\n")
	for _, w := range slices.Backward(windows) {
		p.writeMarkup(`<section class="card source"><h3>From {} to {}</h3>`, p.formatTime(w.From), p.formatTime(w.To))
		p.writeRestoreCommand("Restore "+database+" to "+p.formatTime(w.To),
			cmdline.ApplyRestore(state.TimeArgument(w.To), state.DatabaseIDPrefix+"."+database))
		p.writeMarkup("</section>\n")
	}
}
