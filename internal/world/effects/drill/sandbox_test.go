package drill

import (
	"encoding/json"
	"strconv"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
)

func TestARestoredDatabaseIsComparedWithItsRecord(t *testing.T) {
	contents := func(rows ...int64) state.Contents {
		var tables []state.Table
		for i, n := range rows {
			tables = append(tables, state.NewTable([]string{"orders", "carts", "users", "sessions"}[i], n))
		}
		return state.NewContents(state.PostgreSQL, "db", tables)
	}
	if c := compareRows(contents(480, 0, 9, 70), contents(500, 3, 8, 70)); c.IntactTableCount != 2 {
		t.Errorf("an empty table or the sessions count as found: %+v", c)
	}
	for _, c := range []struct {
		restored  state.Contents
		isLacking bool
	}{{contents(480, 0, 9, 0), false}, {contents(0, 3, 8, 9000), true}, {contents(500), true}, {contents(), true}} {
		if lack := compareRows(c.restored, contents(500, 3, 8, 9000).Public()).MissingRowsMessage; (lack != "") != c.isLacking || strings.Contains(lack, "orders") {
			t.Errorf("%v: %q", c.restored.Tables, lack)
		}
	}
}

func TestAManifestStaysSmallAndNamesNoTable(t *testing.T) {
	var tables []state.Table
	for i := range 1000 {
		tables = append(tables, state.NewTable("orders"+strconv.Itoa(i), int64(9*i)))
	}
	public := state.BackupData{Contents: []state.Contents{state.NewContents(state.PostgreSQL, "db", tables)}}.Public()
	if text, err := json.Marshal(public); err != nil || len(text) > 1500 || strings.Contains(string(text), "orders") {
		t.Errorf("%s, %v", text, err)
	}
	if small, isGone := public.Contents[0].Index()(tables[1].Mark); isGone || small.HasLostMost(tables[1]) {
		t.Error("a table that the manifest leaves out counts as lost")
	}
}
