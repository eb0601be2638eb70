package layout

import (
	"strings"
	"testing"
)

func TestALongCellKeepsTheColumnsAligned(t *testing.T) {
	long := strings.Repeat("x", maxAlignedCellWidth+1)
	table := Table{Header: []string{"SOURCE", "NODE", "SIZE"}, Rows: []Row{{Cells: []string{long, "m1", "1 B"}}}}
	want := "SOURCE  NODE  SIZE\n" + long + "\n        m1    1 B\n"
	if have := (Document{table}).Text(TextOptions{}); have != want {
		t.Errorf("got:\n%swant:\n%s", have, want)
	}
}
