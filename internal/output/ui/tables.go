package ui

import "net/http"

// serveTables serves the page with the database tables of a source in one backup, largest first.
func (r *request) serveTables() {
	p, at := r.page, Place{Backup: r.queryValue("backup"), Source: r.queryValue("source")}
	contents, err := r.store.Contents(r.Context(), at)
	if err != nil {
		r.respondError(http.StatusBadGateway, err)
		return
	}
	p.begin(at.Source, false)
	p.writeMarkup(`<h1>{} <span class="soft">{}</span></h1>`, at.Source, p.formatBackupTime(at.Backup))
	for _, c := range contents {
		p.writeMarkup(`<h2>{} <span class="soft">{}</span></h2>`, c.Words(), c.Summary())
		p.beginTable("Table", "Rows#")
		for _, t := range c.Tables {
			p.writeMarkup(`<tr><td>{}</td><td class="number">{}</td></tr>`, t.Name, t.RowsWords())
		}
		p.endTable()
		p.writeRequeenCommand("Find out when a table lost its rows", "backup", "rows", "-in="+at.Source)
	}
	r.respondHTML(http.StatusOK, p.end())
}
