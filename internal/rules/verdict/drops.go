package verdict

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// RowDrop describes a database table that has lost most of its rows between two counts. All commands detect lost rows with
// FindRowDrops.
type RowDrop struct {
	EarlierTable  state.Table // the table at the earlier count
	RemainingRows int64       // the number of rows that remain
	IsTableGone   bool        // the table no longer exists
	// MayBeRenamed is true if a new table of about the same size has appeared.
	MayBeRenamed bool
}

// FindRowDrops compares two row counts of a database, and returns the tables that have lost most of their rows. Sessions,
// caches, renamed tables and expired partitions are ignored.
func FindRowDrops(was, now state.Contents) []RowDrop { return dropsWithoutRenames(was, now, false) }

func dropsWithoutRenames(was, now state.Contents, isReported bool) []RowDrop {
	return lists.Filter(dropsAndRenames(was, now, isReported), func(d RowDrop) bool { return !d.MayBeRenamed })
}

func dropsAndRenames(was, now state.Contents, isReported bool) (list []RowDrop) {
	if database.KindByName(now.Kind).IsCache && transientServiceNamePattern.MatchString(now.Name) {
		return nil
	}
	before, after := was.Index(), now.Index()
	added := lists.Filter(now.List(), func(t state.Table) bool {
		old, _ := before(t.Mark)
		return old.Rows == 0 && !t.Transient && !isReported
	})
	for _, old := range was.List() {
		t, isGone := after(old.Mark)
		if old.Transient || old.Unknown {
			continue
		}
		left := rowCountIgnoringImprecision(old, t, isReported)
		isExpired := isGone && old.Partition && now.Count > 0
		if isExpired || !isSignificantLoss(old.Rows, left, 0, isReported) {
			continue
		}
		isRenamed := func(o state.Table) bool {
			_, isNew := before(o.Mark)
			return (isGone || isNew) && mayBeRenamedTo(old, o)
		}
		at := slices.IndexFunc(added, isRenamed)
		if at >= 0 {
			added = slices.Delete(added, at, at+1)
		}
		list = append(list, RowDrop{old, left, isGone, at >= 0})
	}
	return list
}

// isLargeRowLoss reports whether the drops together have lost enough rows to be worth a warning.
func isLargeRowLoss(list []RowDrop) bool { return rowsLost(list) >= minSignificantRowsLost }

func rowsLost(list []RowDrop) (sum int64) {
	for _, d := range list {
		sum += d.EarlierTable.Rows - d.RemainingRows
	}
	return sum
}

// describe describes the drop in the database in. The text is stored in a manifest, so it does not name the table.
func (d RowDrop) describe(in state.Contents) string {
	switch {
	case database.KindByName(in.Kind).IsCache:
		return fmt.Sprintf("has %d of %s keys left in %s", d.RemainingRows, d.EarlierTable.RowsWords(), in.Words())
	case d.MayBeRenamed:
		return fmt.Sprintf("has lost a table with %s rows in %s, unless that was renamed: one of about its size is new",
			d.EarlierTable.RowsWords(), in.Words())
	case d.IsTableGone:
		return fmt.Sprintf("has lost a table with %s rows in %s", d.EarlierTable.RowsWords(), in.Words())
	}
	return fmt.Sprintf("has %d of %s rows left in a table of %s", d.RemainingRows, d.EarlierTable.RowsWords(), in.Words())
}
