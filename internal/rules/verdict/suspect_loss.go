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
	// lossComparisonWindow is how far back a new copy is compared with good copies, so that hourly backups notice a loss
	// that is spread over a day.
	lossComparisonWindow = 24 * time.Hour
	// minSignificantRowsLost is the smallest number of rows whose loss from a database is reported.
	minSignificantRowsLost = 100
	// A table with at least minSteadyTableRows rows is assumed not to be a queue once it has had rows for
	// minSteadyTableAge.
	minSteadyTableRows = 10
	minSteadyTableAge  = 3 * 24 * time.Hour
	// minRowsRulingOutQueue is the size from which a table that was never empty is assumed not to be a queue, even if the
	// backups cover less than minSteadyTableAge.
	minRowsRulingOutQueue = 1000
)

// transientServiceNamePattern matches the names of cache, queue and session services, whose keys come and go even without an
// expiry. Dokploy appends six characters to a name.
var transientServiceNamePattern = regexp.MustCompile(
	`(?i)(cache|queue|session|broker)s?([_.-](redis|valkey|\d+))*(-[a-z0-9]{6})?$`)

// pastCopy is an earlier copy of a source, together with the backup that contains it.
type pastCopy struct {
	*state.BackupData
	backup *state.Backup
}

// baselineCopies returns the earlier copies that the new copy d is compared with: the last good copy, followed by the
// good copies of the last day and those with the last row counts, the largest first. A copy that only repeats counts
// comes last, because it may lack the rows. Apart from the last good copy, none is from before an accepted loss or a
// reported purge.
func (h copyHistory) baselineCopies(d *state.BackupData) (list []pastCopy) {
	var current []pastCopy
	for i, c := range h.goodCopiesBySourceID[d.ID()] {
		isPurgedSince := slices.ContainsFunc(h.newestBackup.Changes, func(o state.DataChange) bool {
			return o.Kind == state.RowsPurged && o.Source == d.ID() && o.SeenAt.After(c.backup.TakenAt)
		})
		if isOutdated := isPurgedSince || c.backup.TakenAt.Before(d.AcceptedAt); i == 0 || !isOutdated {
			current = append(current, c)
		}
	}
	counted := copiesWithLastCounts(d, current)
	for i, c := range current {
		isRecent := !d.TakenAt.IsZero() && d.TakenAt.Sub(c.backup.TakenAt) <= lossComparisonWindow
		if i == 0 || isRecent {
			list = append(list, c)
		} else if slices.Contains(counted, c) {
			list = append(list, c.withoutCountsRenewedIn(current[0]))
		}
	}
	slices.SortStableFunc(list[min(1, len(list)):], func(a, b pastCopy) int {
		sizeA, sizeB := comparableSizes(a.BackupData, b.BackupData)
		return cmp.Or(
			cmp.Compare(totalRows(b.BackupData), totalRows(a.BackupData)),
			cmp.Compare(sizeB.Bytes, sizeA.Bytes),
			cmp.Compare(sizeB.Old, sizeA.Old))
	})
	return append(list, repeatedCountsBaseline(d, current)...)
}

func totalRows(d *state.BackupData) (sum int64) {
	for _, c := range d.Contents {
		sum += c.Rows
	}
	return sum
}

// markSuspectIfDataLost marks copy d as suspect if it has lost its rows or files. A loss that was already reported is measured
// against the same earlier copy until it ends. A table that is emptied in the meantime counts as a further loss, whose
// LostSince names a copy that is itself marked with the earlier loss.
func (h copyHistory) markSuspectIfDataLost(d *state.BackupData) {
	none, all := &state.BackupData{}, h.allCopiesBySourceID[d.ID()]
	reported := cmp.Or(h.unacceptedSuspectBySourceID[d.ID()], none)
	if reported.LostSince != "" && h.markLossSince(d, all[0].withEarlierCounts(), none) && len(d.LostTables) > 0 {
		return
	}
	for _, c := range all {
		if reported.LostSince == "" || c.backup.ID != reported.LostSince {
			continue
		}
		if h.markLossSince(d, h.withCountsUnderAlarm(d, c), reported) || !hasUnacceptedLoss(c, d) {
			return
		}
		reported = c.BackupData
	}
	_ = slices.ContainsFunc(h.baselineCopies(d), func(c pastCopy) bool { return h.markLossSince(d, c, reported) })
}

// hasUnacceptedLoss reports whether the earlier copy c is marked with a loss that the user had not accepted when copy d
// was made.
func hasUnacceptedLoss(c pastCopy, d *state.BackupData) bool {
	return c.LostSince != "" && c.backup.TakenAt.After(d.AcceptedAt)
}

// markLossSince marks copy d with what it has lost since the earlier copy c, replacing any previous marks, and reports
// whether it has lost anything.
func (h copyHistory) markLossSince(d *state.BackupData, c pastCopy, reported *state.BackupData) bool {
	d.Suspect, d.ShrunkFrom, d.LostSince, d.LostTables = "", 0, c.backup.ID, slices.Clone(reported.LostTables)
	for _, was := range c.Contents {
		if now := laterCountsOf(was, c.BackupData, d); now != nil {
			d.Suspect = cmp.Or(d.Suspect, h.markAndDescribeRowLoss(d, c, was, *now, reported))
		} else if reported.HasLostRows() { // nothing shows that the rows are back
			d.Suspect = cmp.Or(d.Suspect, reported.Suspect)
		}
	}
	whole, isComparable := h.withNewlyNestedSizes(d, c.BackupData)
	if isComparable && d.Suspect == "" && !hasUnacceptedLoss(c, d) {
		if d.Suspect = markAndDescribeFileLoss(whole, c.BackupData, reported, true); d.Suspect != "" {
			d.ShrunkFrom = max(c.Bytes, 1)
		}
	}
	if d.Suspect == "" {
		d.LostSince, d.LostTables = "", nil
	}
	return d.Suspect != ""
}

// isSignificantLoss reports whether an amount has dropped from was to less than half, and by at least least. A loss
// that was already reported lasts until four fifths are back.
func isSignificantLoss(was, now, least int64, isReported bool) bool {
	if isReported {
		return now*5 < was*4 && was-now >= least/5
	}
	return now*2 < was && was-now >= least
}

// markAndDescribeRowLoss describes the loss if a database, or a table that used only to grow, is now almost empty, and adds such
// tables to d.LostTables. The result is "" if neither happened.
func (h copyHistory) markAndDescribeRowLoss(
	d *state.BackupData, good pastCopy, was, now state.Contents, reported *state.BackupData,
) (text string) {
	isReported, isCache := reported.HasLostRows(), database.KindByName(now.Kind).IsCache
	after, trends := now.Index(), h.tableTrendsByMark(d, good, was)
	var had int64
	isDurable := func(t state.Table) bool { return !t.Transient && !t.Unknown && !trends[t.Mark].behavesLikeQueue() }
	for _, old := range lists.Filter(was.List(), isDurable) {
		if t, _ := after(old.Mark); t.Unknown && isReported {
			return reported.Suspect
		}
		had += old.Rows
	}
	list := lists.Filter(dropsWithoutRenames(was, now, isReported), func(o RowDrop) bool {
		return !trends[o.EarlierTable.Mark].behavesLikeQueue()
	})
	for _, o := range list {
		// the application may have written new rows since
		isNearlyEmpty := o.RemainingRows*100 <= o.EarlierTable.Rows && !o.IsTableGone
		isEmptied := isNearlyEmpty && !isCache && trends[o.EarlierTable.Mark].hasOnlyGrown(o.EarlierTable)
		if isEmptied || slices.Contains(reported.LostTables, o.EarlierTable.Mark) {
			d.LostTables, text = lists.AppendIfAbsent(d.LostTables, o.EarlierTable.Mark), cmp.Or(text, o.describe(now))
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
		hasDropped := func(o RowDrop) bool { return o.EarlierTable.Mark == t.Mark }
		return t.Rows >= minSignificantRowsLost && !t.Transient && !slices.ContainsFunc(list, hasDropped)
	})
	isEmpty := has*100 <= had && intact < len(list) // otherwise only one large table was purged
	if isSignificantLoss(had, has, minSignificantRowsLost, isReported) && (isEmpty || isReported && text == "") {
		return fmt.Sprintf("has %d of %s%d %s left in %s", has, about, had, unit, now.Words())
	}
	return text
}

// LostTableNames returns the names of the tables whose lost rows make copy d suspect. The names come from the earlier
// copy, which may be nil or lack them.
func LostTableNames(d *state.BackupData, earlier *state.BackupData) []string {
	if earlier == nil {
		return nil
	}
	return tableNames(earlier, lostTableMarks(d, earlier))
}

func lostTableMarks(d *state.BackupData, earlier *state.BackupData) []string {
	marks := d.LostTables
	for _, was := range slices.Concat(earlier.Contents, earlier.EarlierContents) {
		if now := laterCountsOf(was, earlier, d); now != nil && len(d.LostTables) == 0 {
			marks = slices.Concat(marks, lists.Map(FindRowDrops(was, *now), func(o RowDrop) string {
				return o.EarlierTable.Mark
			}))
		}
	}
	return marks
}

func tableNames(d *state.BackupData, marks []string) (names []string) {
	if d == nil {
		return nil
	}
	for _, c := range d.Contents {
		for _, t := range lists.Filter(c.Tables, func(t state.Table) bool { return slices.Contains(marks, t.Mark) }) {
			names = append(names, t.Name)
		}
	}
	return names
}

// ComparableRowCount returns the row count of table t that loss detection compares with the earlier count was. If imprecise
// statistics could explain the difference, the result is the earlier count.
func ComparableRowCount(t state.Table, was state.Table) int64 {
	return rowCountIgnoringImprecision(was, t, false)
}

// rowCountIgnoringImprecision returns a table's current row count, or its earlier count if imprecise statistics could explain the
// difference.
func rowCountIgnoringImprecision(was, now state.Table, isReported bool) int64 {
	hasStatistics := now.Estimated && now.Rows > state.ExactRowCountLimit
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

// tableTrend summarises how a table's row count has changed across the earlier good copies.
type tableTrend struct {
	majorDropCount   int           // how often the table lost most of its rows
	hasFallen        bool          // the count has fallen by more than a tenth since the last accepted loss
	wasEmpty         bool          // the table was empty or absent in some copy
	nonEmptyDuration time.Duration // how long the table has had rows without interruption
}

// behavesLikeQueue reports whether the table behaves like a queue, because it has lost most of its rows repeatedly. A
// single such loss may have been the removal of test data.
func (t tableTrend) behavesLikeQueue() bool { return t.majorDropCount > 1 }

func (t tableTrend) hasOnlyGrown(table state.Table) bool {
	isSteady := t.nonEmptyDuration >= minSteadyTableAge && table.Rows >= minSteadyTableRows
	return !t.hasFallen && (isSteady || !t.wasEmpty && table.Rows >= minRowsRulingOutQueue)
}

// tableTrendsByMark returns the trend of each table of a database up to the copy good, keyed by Table.Mark.
func (h copyHistory) tableTrendsByMark(d *state.BackupData, good pastCopy, contents state.Contents) map[string]tableTrend {
	trends, tables, later, successor := map[string]tableTrend{}, contents.List(), contents.List(), contents
	for _, c := range h.goodCopiesBySourceID[d.ID()] {
		earlier := laterCountsOf(contents, good.BackupData, c.BackupData)
		if earlier == nil || !c.backup.TakenAt.Before(good.backup.TakenAt) {
			continue
		}
		find, gone := earlier.Index(), droppedNonEmptyTables(*earlier, successor)
		successor = *earlier
		for i, next := range later {
			table, isAbsent := find(next.Mark)
			if at := slices.IndexFunc(gone, func(o state.Table) bool { return mayBeRenamedTo(o, next) }); isAbsent && at >= 0 {
				table = gone[at] // a renamed table keeps its trend
			}
			if table.Unknown {
				continue
			}
			t := trends[tables[i].Mark]
			if next.HasLostMost(table) {
				t.majorDropCount++
			}
			hasFallen := next.IsExact() && next.Rows*10 < table.LeastRows()*9 // small decreases are normal in any table
			t.hasFallen = t.hasFallen || hasFallen && !c.backup.TakenAt.Before(d.AcceptedAt)
			if t.wasEmpty = t.wasEmpty || table.Rows == 0; !t.wasEmpty {
				t.nonEmptyDuration = good.backup.TakenAt.Sub(c.backup.TakenAt)
			}
			trends[tables[i].Mark], later[i] = t, table
		}
	}
	return trends
}

// droppedNonEmptyTables returns the tables that had rows in was and no longer exist in now.
func droppedNonEmptyTables(was, now state.Contents) []state.Table {
	find := now.Index()
	return lists.Filter(was.List(), func(t state.Table) bool {
		_, isGone := find(t.Mark)
		return isGone && t.Rows > 0
	})
}
