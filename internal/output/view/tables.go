package view

import (
	"fmt"
	"strconv"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

// WriteDatabaseTables writes a line for each database in a backup, followed by its largest tables if their names are known.
func (s Screen) WriteDatabaseTables(b state.Backup) {
	const mostTables = 5
	for _, d := range b.Data {
		for _, c := range d.Contents {
			s.printf("  %s\n", plain(c.Words()+" in "+d.ID()+": "+c.Summary()))
			shown, rest := c.Tables, ""
			if !s.All && len(shown) > mostTables {
				shown, rest = shown[:mostTables], fmt.Sprintf("and %d more", len(shown)-mostTables)
			}
			rows := lists.Map(shown, func(t state.Table) []string { return []string{plain(t.Name), t.RowsWords()} })
			s.table("    ", nil, rows)
			s.writeOmittedRowsHint("    ", rest, "-all")
		}
		for _, db := range d.Databases {
			if d.ContentsLike(state.Contents{Kind: db.Kind, Name: db.Name}) == nil {
				s.printf("  %s\n", plain(db.Words()+" in "+d.ID()+": not counted"))
			}
		}
	}
}

// RowCountSpan is a run of consecutive backups in which a database table has the same row count.
type RowCountSpan struct {
	state.Table
	IsGone                  bool
	IsRenamed               bool   // the table was renamed, or has expired like an old partition, so nothing is lost
	FirstBackup, LastBackup string // the IDs of the first and the last backup
	BackupCount             int
}

// RowCountHistory holds the row counts of one database table in all backups, oldest first.
type RowCountHistory struct {
	Source   string
	Database state.Contents // the database as it was when last counted
	Spans    []RowCountSpan
	HasAlarm bool // the newest backup of the source is suspect because of this table
}

// LargestRowLoss returns the spans before and after the table's largest certain loss of rows, and whether the rows have come
// back. If they have, any later loss is returned instead. before is nil if there was no loss.
func (h *RowCountHistory) LargestRowLoss() (before, after *RowCountSpan, isBack bool) {
	known := lists.Filter(h.Spans, func(s RowCountSpan) bool { return !s.Unknown && !s.IsRenamed })
	for i := 1; i < len(known); i++ {
		was, now := &known[i-1], &known[i]
		hasFallen := now.IsExact() && now.Rows < was.LeastRows() || verdict.ComparableRowCount(now.Table, was.Table) < was.Rows
		isLargest := before == nil || isBack || was.Rows-now.Rows >= before.Rows-after.Rows
		if hasFallen && isLargest {
			before, after = was, now
		}
		if before != nil {
			isWithinError := now.Estimated && now.Rows*2 >= before.Rows // as for the end of an alarm
			isBack = isWithinError || now.Rows >= before.Rows-(before.Rows-after.Rows)/10
		}
	}
	return before, after, isBack
}

func (r RowCountSpan) cells() []string {
	rows := r.RowsWords()
	if r.IsRenamed {
		rows = "renamed or expired"
	} else if r.IsGone {
		rows = "gone"
	}
	if r.BackupCount == 1 {
		return []string{rows, "in " + r.LastBackup}
	}
	return []string{rows, "in " + strconv.Itoa(r.BackupCount) + " backups, " + r.FirstBackup + " to " + r.LastBackup}
}

// WriteRowCountHistory writes a table's latest row counts, and the counts before and after its largest loss of rows.
func (s Screen) WriteRowCountHistory(h *RowCountHistory) {
	s.printf("%s  %s in %s\n", s.paint(bold, plain(h.Spans[0].Name)), plain(h.Database.Words()), plain(h.Source))
	before, after, isBack := h.LargestRowLoss()
	var rows [][]string
	for i, span := range h.Spans {
		isAtLoss := before != nil && (span == *before || span == *after)
		if isAtLoss || s.All || i >= len(h.Spans)-defaultMaxTableRows {
			rows = append(rows, span.cells())
		}
	}
	s.table("  ", nil, rows)
	if len(rows) < len(h.Spans) {
		s.writeOmittedRowsHint("  ", words.Count(len(h.Spans)-len(rows), "older count is", "older counts are")+" not shown",
			"-all")
	}
	if before == nil {
		s.printf("  No count shows a loss.\n\n")
		return
	}
	s.printf("  It lost rows between %s and %s.",
		words.Time(state.Backup{ID: before.LastBackup}.Taken()), words.Time(state.Backup{ID: after.FirstBackup}.Taken()))
	if isBack {
		s.printf(" It has about as many rows again now.")
	} else if h.HasAlarm {
		s.printf(" That raised the alarm.")
	}
	s.printf("\n\n")
}

// WriteTableRestoreCommand writes the command that restores a table's source from a backup. If WAL is stored
// after that backup, the command that keeps the commits up to the loss comes first.
func (s Screen) WriteTableRestoreCommand(h *RowCountHistory, b state.Backup, hasLaterCommits bool) {
	sources := b.WithPeers(h.Source)
	restore, subject := b.RestoreOf(sources...), words.Some(sources)
	if hasLaterCommits {
		s.paragraph("", plain("To restore all of "+subject+" with every commit up to the loss, name the second before it:"))
		s.Offer("", restore.From(cmdline.AnyTime))
		s.paragraph("", "If you can't tell that time, restore the backup, which discards all later writes:")
		s.Offer("", restore)
		return
	}
	s.paragraph("", plain("To restore all of "+subject+" as it was before "+h.Spans[0].Name+
		" lost its rows, which discards all later writes:"))
	s.Offer("", restore)
}
