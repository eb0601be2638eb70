package walhistory

import (
	"testing"
	"time"
)

func minute(n int) time.Time { return time.Date(2027, 1, 4, 10, n, 0, 1000, time.UTC) }

func transaction(n int, action Action, table string) Transaction {
	return Transaction{CommittedAt: minute(n), RestoreTo: minute(n), Database: "shop", Changes: []Change{{Action: action, Table: table}}}
}

func TestFirstLossIsNeverGuessed(t *testing.T) {
	undone := transaction(1, Dropped, "orders")
	undone.IsUndone = true
	for name, test := range map[string]struct {
		newestFirst []Transaction
		unknown     []Span
		want        int // the minute, or 0 for none
	}{
		"the first truncation":   {[]Transaction{transaction(5, Dropped, "orders"), transaction(3, Truncated, "orders")}, nil, 3},
		"the only deletion":      {[]Transaction{transaction(5, Dropped, "other"), transaction(3, Deleted, "orders")}, nil, 3},
		"one of two deletions":   {[]Transaction{transaction(5, Deleted, "orders"), transaction(3, Deleted, "orders")}, nil, 0},
		"an update":              {[]Transaction{transaction(3, Updated, "orders")}, nil, 0},
		"after an undone one":    {[]Transaction{transaction(3, Dropped, "orders"), undone}, nil, 3},
		"after an unknown table": {[]Transaction{transaction(5, Dropped, "orders"), transaction(3, Deleted, "")}, nil, 0},
		"after an unknown span":  {[]Transaction{transaction(3, Dropped, "orders")}, []Span{{From: minute(1), To: minute(2)}}, 0},
	} {
		got := 0
		if loss := (History{Transactions: test.newestFirst, Unknown: test.unknown}).FirstLoss([]string{"orders"}); loss != nil {
			got = loss.RestoreTo.Minute()
		}
		if got != test.want {
			t.Errorf("%s: got minute %d, want %d", name, got, test.want)
		}
	}
}

func TestDumpQuotesNamesForPostgreSQLAndTheShell(t *testing.T) {
	dropped := transaction(1, Dropped, "Sales.a*b")
	dropped.Changes[0].relation = Relation{File: FirstUserOID, Schema: "Sales", Name: "a*b"}
	const want = `requeen backup dump 2027-01-04T10:01:00.000001Z shop_db -database=shop -table='"Sales"."a*b"' -out=dump.sql`
	if got := dropped.DumpCommand("shop_db"); got != want {
		t.Errorf("got %s", got)
	}
}

func TestDumpNamesNothingThatCannotBePasted(t *testing.T) {
	for _, name := range []string{"two\nlines", "\x1b[31m"} {
		dropped := transaction(1, Dropped, name)
		dropped.Changes[0].relation = Relation{File: FirstUserOID, Name: name}
		const want = `requeen backup dump 2027-01-04T10:01:00.000001Z shop_db -database=shop -out=shop.sql`
		if got := dropped.DumpCommand("shop_db"); got != want {
			t.Errorf("got %q", got)
		}
		if dropped.Database = name; dropped.DumpCommand("shop_db") != "" {
			t.Errorf("got %q", dropped.DumpCommand("shop_db"))
		}
	}
}

func TestFirstLossNeedsACauseForEachTable(t *testing.T) {
	history := History{Transactions: []Transaction{transaction(5, Dropped, "orders")}}
	if loss := history.FirstLoss([]string{"coupons", "orders"}); loss != nil {
		t.Errorf("coupons may have lost its rows before %v", loss.RestoreTo)
	}
}
