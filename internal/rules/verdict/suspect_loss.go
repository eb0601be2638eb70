package verdict

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

const (
	// comparedSpan is how far back good copies are compared, so that hourly backups notice a night's loss.
	comparedSpan = 24 * time.Hour
	// leastRowsLost is the smallest loss of a database that is reported.
	leastRowsLost = 100
	// A table with leastSteadyRows is taken for no queue once it has had rows for steadySpan.
	leastSteadyRows = 10
	steadySpan      = 3 * 24 * time.Hour
	// largeTableRows are enough for that in a younger backup history.
	largeTableRows = 1000
)

// transientStore matches the names of services whose keys come and go, even without an expiry. Dokploy appends six characters.
var transientStore = regexp.MustCompile(`(?i)(cache|queue|session|broker)s?([_.-](redis|valkey|\d+))*(-[a-z0-9]{6})?$`)

// pastCopy is an earlier copy with its backup.
type pastCopy struct {
	*state.BackupData
	backup *state.Backup
}

// comparedCopies returns the last good copy of a source, and then those of the last day, the fullest first. The newest
// one with counted rows is always among them. None is from before an accepted loss or a reported purge.
func (h history) comparedCopies(d *state.BackupData) (list []pastCopy) {
	hasRows := false
	for _, c := range h.copies[d.ID()] {
		isRecent := !d.TakenAt.IsZero() && d.TakenAt.Sub(c.backup.TakenAt) <= comparedSpan
		isWanted := isRecent || !hasRows && len(c.Contents) > 0 && len(d.Contents) > 0
		isPurgedSince := slices.ContainsFunc(h.newest.Changes, func(o state.DataChange) bool {
			return o.Kind == state.RowsPurged && o.Source == d.ID() && o.SeenAt.After(c.backup.TakenAt)
		})
		if len(list) == 0 || isWanted && !isPurgedSince && !c.backup.TakenAt.Before(d.AcceptedAt) {
			list, hasRows = append(list, c), hasRows || len(c.Contents) > 0
		}
	}
	slices.SortStableFunc(list[min(1, len(list)):], func(a, b pastCopy) int {
		sizeA, sizeB := sizesOf(a.BackupData, b.BackupData)
		return cmp.Or(cmp.Compare(rows(b.BackupData), rows(a.BackupData)), cmp.Compare(sizeB.Bytes, sizeA.Bytes), cmp.Compare(sizeB.Old, sizeA.Old))
	})
	return list
}

func rows(d *state.BackupData) (sum int64) {
	for _, c := range d.Contents {
		sum += c.Rows
	}
	return sum
}

// markLoss marks a copy that has lost its rows or files. A reported loss is measured against the same copy until it
// ends. A table that is emptied meanwhile is a further loss: its LostSince names a copy that has the earlier mark.
func (h history) markLoss(d *state.BackupData) {
	none, all := &state.BackupData{}, h.all[d.ID()]
	reported := cmp.Or(h.unaccepted[d.ID()], none)
	if reported.LostSince != "" && h.markLossSince(d, all[0], none) && len(d.LostTables) > 0 {
		return
	}
	for _, c := range all {
		if reported.LostSince == "" || c.backup.ID != reported.LostSince {
			continue
		}
		if h.markLossSince(d, c, reported) || !hasOpenLoss(c, d) {
			return
		}
		reported = c.BackupData
	}
	_ = slices.ContainsFunc(h.comparedCopies(d), func(c pastCopy) bool { return h.markLossSince(d, c, reported) })
}

// hasOpenLoss reports whether an earlier copy has a loss that nobody had accepted at the time of d.
func hasOpenLoss(c pastCopy, d *state.BackupData) bool {
	return c.LostSince != "" && c.backup.TakenAt.After(d.AcceptedAt)
}

// markLossSince replaces the marks of a copy by its loss since an earlier one, and reports whether there is any.
func (h history) markLossSince(d *state.BackupData, c pastCopy, reported *state.BackupData) bool {
	d.Suspect, d.ShrunkFrom, d.LostSince, d.LostTables = "", 0, c.backup.ID, slices.Clone(reported.LostTables)
	for _, was := range c.Contents {
		if now := d.ContentsLike(was); now != nil {
			d.Suspect = cmp.Or(d.Suspect, h.lostRows(d, c, was, *now, reported))
		} else if reported.HasLostRows() { // nothing shows that the rows are back
			d.Suspect = cmp.Or(d.Suspect, reported.Suspect)
		}
	}
	if whole, isComparable := h.withNewlyNested(d, c.BackupData); isComparable && d.Suspect == "" && !hasOpenLoss(c, d) {
		if d.Suspect = lostFiles(whole, c.BackupData, reported, true); d.Suspect != "" {
			d.ShrunkFrom = max(c.Bytes, 1)
		}
	}
	if d.Suspect == "" {
		d.LostSince, d.LostTables = "", nil
	}
	return d.Suspect != ""
}

// hasLost reports whether less than half of an amount is left. A reported loss lasts until four fifths are back.
func hasLost(was, now, least int64, isReported bool) bool {
	if isReported {
		return now*5 < was*4 && was-now >= least/5
	}
	return now*2 < was && was-now >= least
}

// lostRows describes a database, or a table that only grew, that is as good as empty. It returns "" for neither.
func (h history) lostRows(d *state.BackupData, good pastCopy, was, now state.Contents, reported *state.BackupData) (text string) {
	isReported, isCache := reported.HasLostRows(), database.Named(now.Kind).IsCache
	after, trends := now.Index(), h.trends(d, good, was)
	var had int64
	for _, old := range lists.Filter(was.List(), func(t state.Table) bool { return !t.Transient && !t.Unknown && !trends[t.Mark].isDrained() }) {
		if t, _ := after(old.Mark); t.Unknown && isReported {
			return reported.Suspect
		}
		had += old.Rows
	}
	list := lists.Filter(drops(was, now, isReported), func(o Drop) bool { return !trends[o.Was.Mark].isDrained() })
	for _, o := range list {
		isEmptied := o.Left*100 <= o.Was.Rows && !o.IsGone && !isCache && trends[o.Was.Mark].hasOnlyGrown(o.Was) // the application writes on
		if isEmptied || slices.Contains(reported.LostTables, o.Was.Mark) {
			d.LostTables, text = lists.AppendNew(d.LostTables, o.Was.Mark), cmp.Or(text, o.text(now))
		}
	}
	has, about, unit := had-rowsLost(list), "", "rows"
	if was.Inexact {
		about = "about "
	}
	if isCache {
		unit = "keys"
	}
	intact := lists.Count(now.List(), func(t state.Table) bool {
		return t.Rows >= leastRowsLost && !t.Transient && !slices.ContainsFunc(list, func(o Drop) bool { return o.Was.Mark == t.Mark })
	})
	isEmpty := has*100 <= had && intact < len(list) // else one large table was purged
	if hasLost(had, has, leastRowsLost, isReported) && (isEmpty || isReported && text == "") {
		return fmt.Sprintf("has %d of %s%d %s left in %s", has, about, had, unit, now.Words())
	}
	return text
}

// LostTableNames returns the tables for which a copy is suspect, as far as the copy from before has their names.
func LostTableNames(d *state.BackupData, earlier *state.BackupData) []string {
	marks := d.LostTables
	for _, was := range cmp.Or(earlier, &state.BackupData{}).Contents {
		if now := d.ContentsLike(was); now != nil && len(d.LostTables) == 0 {
			marks = slices.Concat(marks, lists.Map(Drops(was, *now), func(o Drop) string { return o.Was.Mark }))
		}
	}
	return tableNames(earlier, marks)
}

func tableNames(d *state.BackupData, marks []string) (names []string) {
	for _, c := range cmp.Or(d, &state.BackupData{}).Contents {
		for _, t := range lists.Filter(c.Tables, func(t state.Table) bool { return slices.Contains(marks, t.Mark) }) {
			names = append(names, t.Name)
		}
	}
	return names
}

// RowsLeftOf returns the rows by which an alarm compares the table with an earlier count.
func RowsLeftOf(t state.Table, was state.Table) int64 { return remainingRows(was, t, false) }

// remainingRows returns the rows of a table, or its earlier rows where poor statistics could explain the difference.
func remainingRows(was, now state.Table, isReported bool) int64 {
	hasStatistics := now.Estimated && now.Rows > state.CountLimit
	isCertain := now.IsExact() && (was.IsExact() || isReported) || now.HasLostMost(was)
	isBeyondError := now.Rows*4 < was.Rows || isReported && now.Rows*2 < was.Rows
	if isCertain || isBeyondError && (hasStatistics || now.IsExact()) {
		return now.Rows
	}
	return was.Rows
}

func mayBeRenamedTo(t state.Table, added state.Table) bool {
	return added.LeastRows()*5 >= t.LeastRows()*4 && added.LeastRows() <= 2*t.LeastRows()
}

// trend is the past of a table in the good copies.
type trend struct {
	halvings  int
	hasFallen bool          // since the last accepted loss
	wasEmpty  bool          // or absent
	filledFor time.Duration // without a break
}

// isDrained reports whether the table behaves like a queue. One halving may have been the removal of test data.
func (t trend) isDrained() bool { return t.halvings > 1 }

func (t trend) hasOnlyGrown(table state.Table) bool {
	isSteady := t.filledFor >= steadySpan && table.Rows >= leastSteadyRows
	return !t.hasFallen && (isSteady || !t.wasEmpty && table.Rows >= largeTableRows)
}

// trends returns the past of a database's tables up to a good copy, by their marks.
func (h history) trends(d *state.BackupData, good pastCopy, contents state.Contents) map[string]trend {
	trends, tables, later, successor := map[string]trend{}, contents.List(), contents.List(), contents
	for _, c := range h.copies[d.ID()] {
		earlier := c.ContentsLike(contents)
		if earlier == nil || !c.backup.TakenAt.Before(good.backup.TakenAt) {
			continue
		}
		find, gone := earlier.Index(), goneTables(*earlier, successor)
		successor = *earlier
		for i, next := range later {
			table, isAbsent := find(next.Mark)
			if at := slices.IndexFunc(gone, func(o state.Table) bool { return mayBeRenamedTo(o, next) }); isAbsent && at >= 0 {
				table = gone[at] // a renamed table keeps its past
			}
			if table.Unknown {
				continue
			}
			t := trends[tables[i].Mark]
			if next.HasLostMost(table) {
				t.halvings++
			}
			hasFallen := next.IsExact() && next.Rows*10 < table.LeastRows()*9 // a few orders are cancelled in any shop
			t.hasFallen = t.hasFallen || hasFallen && !c.backup.TakenAt.Before(d.AcceptedAt)
			if t.wasEmpty = t.wasEmpty || table.Rows == 0; !t.wasEmpty {
				t.filledFor = good.backup.TakenAt.Sub(c.backup.TakenAt)
			}
			trends[tables[i].Mark], later[i] = t, table
		}
	}
	return trends
}

// goneTables returns the tables with rows that a later count lacks.
func goneTables(was, now state.Contents) []state.Table {
	find := now.Index()
	return lists.Filter(was.List(), func(t state.Table) bool {
		_, isGone := find(t.Mark)
		return isGone && t.Rows > 0
	})
}
