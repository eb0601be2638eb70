package ui

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/internal/state/walhistory"
)

// maxListedTransactions is how many transactions a page shows.
const maxListedTransactions = 20

// serveTransactions serves a database's transactions that may have destroyed data. An application's page embeds the
// element with the class "embedded".
func (r *authorizedRequest) serveTransactions() {
	p, database := r.page, r.queryValue("database")
	history, err := r.store.History(r.Context(), database)
	p.begin("Transactions of " + database)
	p.writeMarkup("<h1>Transactions of {} that may have destroyed data</h1>", database)
	p.writeWhereToRun()
	p.writeMarkup(`<div class="embedded">`)
	code := http.StatusOK
	if err != nil {
		code = http.StatusBadGateway
		p.writeError(err)
	} else {
		p.writeTransactions(database, history)
	}
	p.writeMarkup("</div>")
	r.respondHTML(code, p.end())
}

func (p *page) writeTransactions(database string, h walhistory.History) {
	if h.Stored.To.IsZero() {
		p.writeMarkup(`<p class="note">No WAL of {} is stored.</p>`, database)
		return
	}
	found := "These transactions"
	if len(h.Transactions) == 0 {
		found = "No transaction was found that"
	}
	p.writeMarkup(`<p class="soft">The WAL from {} to {} was searched. `+
		`{} dropped, truncated or altered a table, or changed {} or more of its rows.</p>`,
		p.formatTime(h.Stored.From), p.formatTime(h.Stored.To), found, strconv.Itoa(walhistory.DefaultManyRows))
	for _, span := range h.Unknown {
		p.writeMarkup(`<p class="note warn">The transactions that ran from {} to {} are unknown, because {}.</p>`,
			p.formatTime(span.From), p.formatTime(span.To), words.Clause(span.Reason))
	}
	archive := p.archiveOf(database)
	windows, listedUntil := archive.Windows(), archive.StoredUntil()
	for _, t := range h.Transactions[:min(len(h.Transactions), maxListedTransactions)] {
		isInWindow := slices.ContainsFunc(windows, func(w walchain.Window) bool { return w.Contains(t.RestoreTo) })
		// The windows are as old as the overview, while the transactions have just been read.
		p.writeTransaction(database, t, isInWindow || t.RestoreTo.After(listedUntil))
	}
	if older := len(h.Transactions) - maxListedTransactions; older > 0 {
		p.writeCommandLine(words.Count(older, "older one is", "older ones are")+" not shown. List them all",
			p.Invocation.WithGlobalFlags("requeen backup history -all "+words.Argument(database)))
	}
}

// writeTransaction writes a transaction with the commands that bring back what it has changed.
func (p *page) writeTransaction(database string, t walhistory.Transaction, isReachable bool) {
	p.writeMarkup(`<details class="card source transaction"><summary><b>{}</b> <span class="soft">in {}, {}</span>`,
		words.Capital(t.Words()), cmp.Or(t.Database, "an unknown database"), p.formatTime(t.CommittedAt))
	if t.IsUndone {
		p.writeMarkup(` <span class="badge">undone by a restore</span>`)
	}
	p.writeMarkup("</summary>")
	if !isReachable {
		p.writeMarkup(`<p class="note">No backup and stored WAL lead to that time.</p></details>`)
		return
	}
	before := "just before " + p.formatTime(t.RestoreTo)
	p.writeRestoreCommand("Restore "+database+" to "+before+". It loses all later commits", t.Restore(database))
	if dump := t.DumpCommand(database); dump != "" && replaceControlCharacters(dump) == dump {
		p.writeCommandLine("Export "+cmp.Or(t.DumpedTable(), t.Database)+" as it was then, and leave the database alone",
			p.Invocation.WithGlobalFlags(dump))
	}
	p.writeMarkup("</details>\n")
}
