package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/catalog"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/rules/specdiff"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/contents"
)

// ShowRowCountHistory prints the row counts, across all backups, of the tables that match a name, and the command that restores
// lost rows. Without a name, it prints the tables that have lost most of their rows.
func (s *Commands) ShowRowCountHistory(ctx context.Context, opts FindOptions) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	open, err := s.OpenRepositoriesWithSalvage(ctx, s.OnlyRepositoryName)
	if err != nil {
		return err
	}
	backups, err := listSearchableBackups(ctx, open, nil)
	if err != nil {
		return err
	}
	if err := checkSourceExists(backups, opts.Source); err != nil {
		return err
	}
	search := rowCountSearch{opts: opts}
	var unread []string
	for _, b := range backups {
		named, failure := contents.WithDecryptedTableNames(ctx, b.repo, b.Backup)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if failure != nil || !catalog.IsWhole(b.Backup) {
			unread = append(unread, b.ID)
			err = cmp.Or(err, failure)
		} else {
			search.addBackup(&named)
		}
	}
	if len(unread) > 0 {
		_, _ = fmt.Fprintf(s.Err, "These backups are damaged or can't be decrypted, and are left out: %s\n",
			words.Some(unread))
	}
	if len(search.tables) == 0 {
		return cmp.Or[error](err,
			diag.Diagnostic{Severity: diag.Error, Summary: "No backup has row counts for such a table",
				Remedy: words.DidYouMean(opts.NamePattern, lists.SortedUnique(search.unmatchedTableNames),
					"to see the tables: requeen backup show latest -all")})
	}
	screen := s.Screen(s.Out)
	shown := search.historiesToShow()
	screen.All = opts.ShowAllVersions
	screen.Advisor = s.restoreAdvisor(ctx, nil)
	if len(shown) == 0 {
		_, _ = fmt.Fprintln(s.Out, "The row counts show no table that has lost most of its rows. "+
			"To see the counts of one table: requeen backup rows TABLE")
	}
	for _, h := range shown {
		screen.WriteRowCountHistory(h)
	}
	searched := shown
	if len(shown) == 0 {
		searched = search.tables
	}
	for _, name := range lists.SortedUnique(lists.Map(searched, func(h *view.RowCountHistory) string { return h.Database.Name })) {
		if open.Config.WALBackup(name) != nil {
			screen.Prose("To find a loss in the stored WAL, also one since the last backup: requeen backup history " + words.Argument(name))
		}
	}
	for i, h := range shown {
		before, _, isBack := h.LargestRowLoss()
		if before == nil || isBack {
			continue
		}
		hasSameCommand := func(o *view.RowCountHistory) bool {
			other, _, isOtherBack := o.LargestRowLoss()
			isStillLost := other != nil && !isOtherBack
			return isStillLost && o.Source == h.Source && other.LastBackup == before.LastBackup
		}
		if !slices.ContainsFunc(shown[i+1:], hasSameCommand) {
			lastGood := lists.Find(backups, func(b searchedBackup) bool { return b.ID == before.LastBackup })
			screen.WriteTableRestoreCommand(h, lastGood.Backup, s.hasCommitsAfter(ctx, &lastGood.Backup, lastGood.WithPeers(h.Source)[0]))
		}
	}
	return err
}

// rowCountSearch collects the history of each matching table's row count. Backups must be added oldest first.
type rowCountSearch struct {
	opts                FindOptions
	tables              []*view.RowCountHistory
	unmatchedTableNames []string // the names of the tables that do not match the search
}

func (r *rowCountSearch) addBackup(b *state.Backup) {
	for i := range b.Data {
		if d := &b.Data[i]; r.opts.Source == "" || slices.Contains(catalog.SourcesNamed(b, r.opts.Source), d) {
			for n := range d.Contents {
				r.addDatabase(b.ID, d, &d.Contents[n])
			}
		}
	}
}

func (r *rowCountSearch) addDatabase(backup string, d *state.BackupData, c *state.Contents) {
	find := c.Index()
	source := d.ID()
	isKnown := map[string]bool{}
	for _, h := range r.tables {
		if h.Source != source || d.ContentsLike(h.Database) != c {
			continue
		}
		last := &h.Spans[len(h.Spans)-1]
		t, isGone := find(last.Mark)
		isRenamed := isGone && tableLooksRenamed(*last, t.Mark, h.Database, *c)
		h.Database = *c
		h.HasAlarm = d.HasLostRows() && (h.HasAlarm || slices.Contains(d.LostTables, t.Mark))
		isKnown[t.Mark] = true
		if t == last.Table {
			last.LastBackup = backup
			last.BackupCount++
		} else {
			h.Spans = append(h.Spans, view.RowCountSpan{Table: t, IsGone: isGone, IsRenamed: isRenamed, FirstBackup: backup,
				LastBackup: backup, BackupCount: 1})
		}
	}
	for _, t := range c.Tables {
		if !matchesTableName(r.opts.NamePattern, t.Name) {
			r.unmatchedTableNames = append(r.unmatchedTableNames, t.Name)
		} else if !isKnown[t.Mark] {
			r.tables = append(r.tables, &view.RowCountHistory{Source: source, Database: *c,
				Spans: []view.RowCountSpan{{Table: t, FirstBackup: backup, LastBackup: backup, BackupCount: 1}}})
		}
	}
}

// tableLooksRenamed reports whether a table that has disappeared between two backups was probably renamed: it had rows that
// were meant to last, and their disappearance does not count as a loss. mark identifies the table.
func tableLooksRenamed(last view.RowCountSpan, mark string, before, after state.Contents) bool {
	if last.Rows <= 0 || last.Transient || database.KindByName(after.Kind).IsCache {
		return false
	}
	return !slices.ContainsFunc(verdict.FindRowDrops(before, after), func(o verdict.RowDrop) bool {
		return o.EarlierTable.Mark == mark
	})
}

// matchesTableName reports whether text is the table's name, with or without its database prefix. An empty text matches
// every table.
func matchesTableName(text, name string) bool {
	rest, fits := strings.CutSuffix("."+strings.ToLower(name), strings.ToLower(text))
	followsSeparator := strings.TrimRight(rest, ".:/") != rest
	return text == "" || fits && followsSeparator
}

// historiesToShow returns the matching histories or, if no table was named, those with an unrepaired loss. They are
// sorted by the time of the loss and then by its size, so the latest and largest loss comes last.
func (r *rowCountSearch) historiesToShow() []*view.RowCountHistory {
	losses := map[*view.RowCountHistory]view.RowCountSpan{}
	list := lists.Filter(r.tables, func(h *view.RowCountHistory) bool {
		before, after, isBack := h.LargestRowLoss()
		if before != nil {
			losses[h] = *before
		}
		asContents := func(s *view.RowCountSpan) state.Contents {
			return state.NewContents(h.Database.Kind, h.Database.Name, []state.Table{s.Table})
		}
		if r.opts.NamePattern != "" {
			return true
		}
		isStillLost := before != nil && !isBack
		return isStillLost && len(verdict.FindRowDrops(asContents(before), asContents(after))) > 0
	})
	slices.SortStableFunc(list, func(a, b *view.RowCountHistory) int {
		return cmp.Or(cmp.Compare(losses[a].LastBackup, losses[b].LastBackup), cmp.Compare(losses[a].Rows, losses[b].Rows))
	})
	return list
}

// hasRowCounts reports whether a backup has recorded the row counts of the database that a table belongs to.
func hasRowCounts(b *state.Backup, h *view.RowCountHistory) bool {
	return b.Holds(h.Source) && b.Source(h.Source).ContentsLike(h.Database) != nil
}

// appendRowCountChanges returns list with an added entry for each table whose row count differs between two backups.
func appendRowCountChanges(list []specdiff.Object, first, second *state.Backup) []specdiff.Object {
	search := rowCountSearch{}
	search.addBackup(first)
	search.addBackup(second)
	for _, h := range search.tables {
		was, now := h.Spans[0], h.Spans[len(h.Spans)-1]
		change := specdiff.Changed
		rows := specdiff.Field{Path: "rows", Was: was.RowsWords(), Is: now.RowsWords()}
		switch {
		case was.FirstBackup != first.ID && hasRowCounts(first, h):
			change, rows.Was = specdiff.Added, "0"
		case now.IsGone:
			change = specdiff.Removed
		case was == now, was.Estimated && now.Estimated && now.Rows < was.Rows: // statistics may have been reset
			continue
		}
		list = append(list, specdiff.Object{Kind: "table", Name: was.Name + " in " + h.Source, ID: was.Mark,
			Change: change, Fields: []specdiff.Field{rows}})
	}
	slices.SortStableFunc(list, func(a, b specdiff.Object) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return list
}
