package verdict

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/database"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

const (
	// comparedSpan is how far back good copies are compared, so that hourly backups notice a night's loss.
	comparedSpan = 24 * time.Hour
	// leastRowsLost is the smallest loss of a database that is an alarm.
	leastRowsLost = 100
	// A table with leastSteadyRows is taken for no queue once it has had rows for steadySpan.
	leastSteadyRows = 10
	steadySpan      = 3 * 24 * time.Hour
	// largeTableRows are enough for that in a younger backup history.
	largeTableRows = 1000
)

// transientStore matches the names of services whose keys come and go, even without an expiry.
var transientStore = regexp.MustCompile(`(?i)(cache|queue|session|broker)s?([_.-](redis|valkey|\d+))*$`)

// pastCopy is a good copy with its backup.
type pastCopy struct {
	*state.BackupData
	backup *state.Backup
}

// comparedCopies returns the last good copy of a source, and then those of the last day, the fullest first. The newest
// one with counted rows is always among them. None is from before an accepted loss.
func (h history) comparedCopies(d *state.BackupData) (list []pastCopy) {
	hasRows := false
	for _, c := range h.copies[d.ID()] {
		isRecent := !d.TakenAt.IsZero() && d.TakenAt.Sub(c.backup.TakenAt) <= comparedSpan
		isWanted := isRecent || !hasRows && len(c.Contents) > 0 && len(d.Contents) > 0
		if len(list) == 0 || isWanted && !c.backup.TakenAt.Before(d.AcceptedAt) {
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

// markLoss marks a copy that has lost rows, bytes or files. A reported loss is measured against the same copy until it ends.
func (h history) markLoss(d *state.BackupData) {
	reported := cmp.Or(h.unaccepted[d.ID()], &state.BackupData{})
	isReported := reported.LostSince != "" || reported.ShrunkFrom > 0
	compared := lists.Filter(h.copies[d.ID()], func(c pastCopy) bool { return isReported && c.backup.ID == reported.LostSince })
	if len(compared) == 0 {
		compared = h.comparedCopies(d)
	}
	d.LostTables = slices.Clone(reported.LostTables)
	for _, c := range compared {
		isCounted := len(c.Contents) > 0
		for _, was := range c.Contents {
			now := d.ContentsLike(was)
			isCounted = isCounted && now != nil && !now.Inexact
			if now != nil {
				d.Suspect = cmp.Or(d.Suspect, h.lostRows(d, c, was, *now, isReported))
			} else if reported.HasLostRows() { // nothing shows that the rows are back
				d.Suspect = cmp.Or(d.Suspect, reported.Suspect)
			}
		}
		if d.Suspect == "" {
			if d.Suspect = lostFiles(d, c.BackupData, reported, isCounted); d.Suspect != "" {
				d.ShrunkFrom = max(c.Bytes, 1)
			}
		}
		if d.Suspect != "" {
			d.LostSince = c.backup.ID
			return
		}
	}
	d.LostTables = nil
}

// hasLost reports whether less than half of an amount is left. A reported loss lasts until four fifths are back.
func hasLost(was, now, least int64, isReported bool) bool {
	if isReported {
		return now*5 < was*4 && was-now >= least/5
	}
	return now*2 < was && was-now >= least
}

// lostRows describes the rows that a database has lost since a good copy, and is empty where that is no alarm.
// The text is for a manifest, so it names no table.
func (h history) lostRows(d *state.BackupData, good pastCopy, was, now state.Contents, isReported bool) string {
	unit := "rows"
	if database.Named(now.Kind).IsCache {
		if unit = "keys"; transientStore.MatchString(now.Name) {
			return ""
		}
	}
	before, after, trends := was.Index(), now.Index(), h.trends(d, good, was)
	added := lists.Filter(now.List(), func(t state.Table) bool { old, _ := before(t.Mark); return old.Rows == 0 && !isReported })
	var had, has int64
	emptied, about := "", ""
	if was.Inexact {
		about = "about "
	}
	for _, old := range was.List() {
		trend := trends[old.Mark]
		if old.Transient || old.Unknown || trend.isDrained() {
			continue
		}
		t, isGone := after(old.Mark)
		if reported := h.unaccepted[d.ID()]; t.Unknown && isReported && reported.HasLostRows() {
			return reported.Suspect
		}
		left := remainingRows(old, t, isReported)
		if at := slices.IndexFunc(added, func(o state.Table) bool { return mayBeRenamedTo(old, o) }); left*2 < old.Rows && at >= 0 {
			left, added = old.Rows, slices.Delete(added, at, at+1)
		}
		had, has = had+old.Rows, has+left
		isEmptied := left*100 <= old.Rows || isReported && hasLost(old.Rows, left, 0, true) // the application writes on
		isExpired := isGone && old.Partition
		isWatched := trend.hasOnlyGrown(old) && unit == "rows" || slices.Contains(d.LostTables, old.Mark)
		if isEmptied && !isExpired && isWatched {
			d.LostTables = lists.AppendNew(d.LostTables, old.Mark)
			emptied = fmt.Sprintf("has %d of %s rows left in a table of %s", left, old.RowsWords(), now.Words())
			if isGone {
				emptied = fmt.Sprintf("has lost a table with %s rows in %s", old.RowsWords(), now.Words())
			}
		}
	}
	if hasLost(had, has, leastRowsLost, isReported) {
		return fmt.Sprintf("has %d of %s%d %s left in %s", has, about, had, unit, now.Words())
	}
	return emptied
}

// LostTableNames returns the tables of an earlier copy that have lost most of their rows, as far as that copy has their names.
func LostTableNames(d *state.BackupData, earlier *state.BackupData) (names []string) {
	for _, was := range cmp.Or(earlier, &state.BackupData{}).Contents {
		now := d.ContentsLike(was)
		if now == nil {
			continue
		}
		find := now.Index()
		for _, old := range was.Tables {
			t, isGone := find(old.Mark)
			mayBeRenamed := isGone && len(d.LostTables) > 0
			if slices.Contains(d.LostTables, old.Mark) || !old.Transient && !mayBeRenamed && RowsLeftOf(t, old)*2 < old.Rows {
				names = append(names, old.Name)
			}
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
	trends, later := map[string]trend{}, contents.List()
	for _, c := range h.copies[d.ID()] {
		earlier := c.ContentsLike(contents)
		if earlier == nil || !c.backup.TakenAt.Before(good.backup.TakenAt) {
			continue
		}
		find := earlier.Index()
		for i, next := range later {
			table, _ := find(next.Mark)
			if table.Unknown {
				continue
			}
			t := trends[next.Mark]
			if next.HasLostMost(table) {
				t.halvings++
			}
			hasFallen := next.IsExact() && next.Rows*10 < table.LeastRows()*9 // a few orders are cancelled in any shop
			t.hasFallen = t.hasFallen || hasFallen && !c.backup.TakenAt.Before(d.AcceptedAt)
			if t.wasEmpty = t.wasEmpty || table.Rows == 0; !t.wasEmpty {
				t.filledFor = good.backup.TakenAt.Sub(c.backup.TakenAt)
			}
			trends[next.Mark], later[i] = t, table
		}
	}
	return trends
}

// crashingDatabase returns a server that ran on a source and can't start, unless that was accepted. It reduces
// d.Crashing to such servers, and keeps each there until it runs again: stopping its service fixes nothing.
func (h history) crashingDatabase(d, last *state.BackupData) (found *state.Database) {
	observed := d.Crashing
	d.Crashing = nil
	for _, name := range lists.Set(slices.Concat(observed, cmp.Or(h.unaccepted[d.ID()], last).Crashing)) {
		isServer := func(db state.Database) bool {
			return db.Name == name && db.Kind != state.SQLite && db.Method != state.ByNothing
		}
		ran := h.last(d.ID(), func(o *state.BackupData) bool { return slices.ContainsFunc(o.Databases, isServer) })
		if ran == nil {
			continue
		}
		server := lists.Find(ran.Databases, isServer)
		runs := slices.ContainsFunc(d.Databases, func(db state.Database) bool {
			hasAnswered := db.IsByTool() || db.Method == state.BySnapshot || d.ContentsLike(state.Contents{Kind: db.Kind, Name: db.Name}) != nil
			isSame := db.Name == name || db.Directory == server.Directory
			return isSame && (hasAnswered || !slices.Contains(observed, name))
		})
		if runs {
			continue
		}
		if d.Crashing = append(d.Crashing, name); !slices.Contains(last.Crashing, name) {
			found = &server
		}
	}
	return found
}
