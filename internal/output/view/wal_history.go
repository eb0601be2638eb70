package view

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state/walhistory"
)

const maxListedTransactions = 20

// WriteWALHistory writes the transactions that a query has found in a server's WAL, the spans that it could not search, and
// the commands that bring back what the newest transaction has destroyed. Those need a configuration that replays the WAL.
func (s Screen) WriteWALHistory(server string, q walhistory.Query, h walhistory.History, isReplayed bool) {
	shown := h.Transactions
	if !s.All {
		shown = shown[:min(len(shown), maxListedTransactions)]
	}
	if len(shown) > 0 {
		s.table("", nil, lists.Map(shown, transactionCells))
		if omitted := len(h.Transactions) - len(shown); omitted > 0 {
			s.writeOmittedRowsHint("", words.Count(omitted, "older one is", "older ones are")+" not shown", "-all")
		}
		s.printf("\n")
	}
	s.paragraph("", plain(describeSearch(server, q, h)))
	for _, span := range h.Unknown {
		s.paragraph("", plain(fmt.Sprintf("The transactions that ran from %s to %s are unknown, because %s.",
			words.Second(span.From.UTC()), words.Second(span.To.UTC()), words.Clause(span.Reason))))
	}
	if !isReplayed {
		s.paragraph("", plain("No point_in_time block names "+server+", so a restore or a dump would not replay this WAL. Add one first."))
	} else if i := slices.IndexFunc(shown, func(t walhistory.Transaction) bool { return !t.IsUndone }); i >= 0 {
		s.writeCommandsBefore(server, shown[i], i == 0)
	}
}

func transactionCells(t walhistory.Transaction) []string {
	deed := t.Words()
	if t.IsUndone {
		deed += " (undone by a restore)"
	}
	return []string{words.Second(t.CommittedAt.UTC()), plain(cmp.Or(t.Database, "(unknown)")), plain(deed)}
}

func describeSearch(server string, q walhistory.Query, h walhistory.History) string {
	if h.Stored.To.IsZero() {
		return "No WAL of " + server + " is stored for that time."
	}
	to := h.Stored.To
	if !q.Until.IsZero() && q.Until.Before(to) {
		to = q.Until
	}
	text := fmt.Sprintf("Searched the WAL of %s from %s to %s.", server, words.Second(h.Stored.From.UTC()), words.Second(to.UTC()))
	if len(h.Transactions) == 0 {
		if len(h.Unknown) > 0 {
			text += " Some of that time is unknown."
		}
		text += fmt.Sprintf(" No transaction was found that dropped, truncated or altered %s, or changed %d or more of its rows.",
			cmp.Or(q.Table, "a table"), q.Many())
	}
	return text
}

func (s Screen) writeCommandsBefore(server string, t walhistory.Transaction, isFirst bool) {
	which := "the first one"
	if !isFirst {
		which += " that is not undone"
	}
	s.printf("\n")
	s.paragraph("", plain("To restore "+server+" to just before "+which+":"))
	s.Offer("  ", t.Restore(server))
	if dump := t.DumpCommand(server); dump != "" {
		s.paragraph("", plain("To export "+cmp.Or(t.DumpedTable(), t.Database)+" as it was then, and leave the database alone:"))
		s.printf("  %s\n", plain(s.Invocation.WithGlobalFlags(dump)))
	}
}
