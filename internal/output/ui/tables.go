package ui

import "net/http"

// tables serves the page with the database tables of a source in one backup, largest first.
func (r *request) tables() {
	p, at := r.page, Place{Backup: r.value("backup"), Source: r.value("source")}
	contents, err := r.store.Contents(r.Context(), at)
	if err != nil {
		r.fail(http.StatusBadGateway, err)
		return
	}
	p.begin(at.Source, false)
	p.put(`<h1>{} <span class="soft">{}</span></h1>`, at.Source, p.whenTaken(at.Backup))
	for _, c := range contents {
		p.put(`<h2>{} <span class="soft">{}</span></h2>`, c.Words(), c.Summary())
		p.table("Table", "Rows#")
		for _, t := range c.Tables {
			p.put(`<tr><td>{}</td><td class="number">{}</td></tr>`, t.Name, t.RowsWords())
		}
		p.endTable()
		p.command("Find out when a table lost its rows", "backup", "rows", "-in="+at.Source)
	}
	r.show(http.StatusOK, p.end())
}
