package backup

import (
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestTheBackupBeforeALossOfRows(t *testing.T) {
	// ~ is an estimate, ? a locked table, - a table that is gone, and x a database that was not counted.
	for counts, want := range map[string]string{
		"5 900 900 0 3 0":      "2",
		"900 ? x 0":            "0",
		"~90000 -":             "0",
		"~40000 0 ~20000 900":  "2",
		"900 0 900 950 800":    "3",
		"900 899 899 0":        "2",
		"~90000 ~10000 ? x":    "",
		"900 ? 900 x 900 1000": "",
	} {
		search := rowCountSearch{opts: FindOptions{NamePattern: "Orders"}}
		for i, count := range strings.Fields(counts) {
			rows, _ := strconv.ParseInt(strings.TrimPrefix(count, "~"), 10, 64)
			tables := []state.Table{state.NewTable("shop.orders", rows), state.NewTable("shop.old_orders", 1)}
			tables[0].Estimated, tables[0].Unknown = count[0] == '~', count == "?"
			if count == "-" {
				tables = tables[1:]
			}
			d := state.BackupData{Kind: state.DataVolume, Name: "db"}
			if count != "x" {
				d.Contents = []state.Contents{state.NewContents(state.PostgreSQL, "db", tables)}
			}
			search.addBackup(&state.Backup{ID: strconv.Itoa(i), Data: []state.BackupData{d}})
		}
		got := ""
		if before, _, _ := search.tables[0].LargestRowLoss(); before != nil {
			got = before.LastBackup
		}
		if got != want || len(search.tables) != 1 {
			t.Errorf("%s: backup %q, want %q; %d tables", counts, got, want, len(search.tables))
		}
	}
}
