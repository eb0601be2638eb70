package ui

import (
	"net/http"

	"github.com/requeen/requeen/internal/base/cmdline"
)

// serveDatabaseTables serves the page with the database tables of a source in one backup, largest first.
func (r *authorizedRequest) serveDatabaseTables() {
	p, at := r.page, BackupPath{BackupID: r.queryValue("backup"), SourceID: r.queryValue("source")}
	contents, err := r.store.Contents(r.Context(), at)
	if err != nil {
		r.respondError(http.StatusBadGateway, err)
		return
	}
	p.begin(at.SourceID)
	p.writeMarkup(`<h1>{} <span class="soft">{}</span></h1>`, at.SourceID, p.formatBackupTime(at.BackupID))
	p.writeWhereToRun()
	for _, c := range contents {
		p.writeMarkup(`<h2>{} <span class="soft">{}</span></h2>`, c.Words(), c.Summary())
		p.beginTable("Table", "Rows#")
		for _, t := range c.Tables {
			p.writeMarkup(`<tr><td>{}</td><td class="number">{}</td></tr>`, t.Name, t.RowsWords())
		}
		p.endTable()
		p.writeCommandLine("Find out when a table lost its rows",
			p.Invocation.WithGlobalFlags("requeen backup rows "+cmdline.Flag("in", at.SourceID)))
	}
	r.respondHTML(http.StatusOK, p.end())
}
