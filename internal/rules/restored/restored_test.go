package restored

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// counts returns a database whose tables orders, mails, users and items have the given rows.
func counts(kind string, rows ...int64) state.Contents {
	var tables []state.Table
	for i, n := range rows {
		tables = append(tables, state.NewTable([]string{"orders", "mails", "users", "items"}[i], n))
	}
	return state.NewContents(kind, "db", tables).Public()
}

func TestLack(t *testing.T) {
	sql := func(rows ...int64) state.Contents { return counts("mariadb", rows...) }
	alarm := &state.BackupData{Contents: []state.Contents{sql(5, 0, 50, 200)}, LostTables: []string{state.NewTable("orders", 0).Mark}}
	full := sql(1000, 800, 50, 200)
	renamed := state.NewContents("mariadb", "db", []state.Table{
		state.NewTable("order", 1000), state.NewTable("mail", 800), state.NewTable("user", 50), state.NewTable("items", 200),
	}).Public()
	for name, c := range map[string]struct {
		Expectation
		now  state.Contents
		want string
	}{
		"it works on":                 {Expectation{Restored: full}, sql(700, 900, 51, 200), ""},
		"it drains two queues":        {Expectation{Restored: full}, sql(0, 0, 50, 200), ""},
		"its only table is a queue":   {Expectation{Restored: sql(1000)}, sql(0), ""},
		"Redis drains its keys":       {Expectation{Restored: counts("redis", 1000)}, counts("redis"), ""},
		"only a large table is left":  {Expectation{Restored: sql(100, 100, 100, 5000)}, sql(0, 0, 0, 5000), "other files"},
		"a migration renames tables":  {Expectation{Restored: full}, renamed, ""},
		"it has no tables":            {Expectation{Restored: full}, sql(), "other files"},
		"it has a new schema":         {Expectation{Restored: full}, sql(0, 0, 1, 0), "lacks most rows of 3 others"},
		"the loss is still there":     {Expectation{Restored: full, Alarmed: alarm}, sql(5, 800, 50, 200), "5 of 1000"},
		"a queue beside the loss":     {Expectation{Restored: full, Alarmed: alarm}, sql(1000, 0, 50, 200), ""},
		"a peer has undone it":        {Expectation{Restored: full, HasUnrestoredPeers: true}, sql(5, 800, 50, 200), "peer"},
		"a peer has a few rows fewer": {Expectation{Restored: full, HasUnrestoredPeers: true}, sql(990, 800, 5, 200), ""},
	} {
		if have := c.Lack(c.now); (have == "") != (c.want == "") || !strings.Contains(have, c.want) {
			t.Errorf("%s: have %q, want %q", name, have, c.want)
		}
	}
}
