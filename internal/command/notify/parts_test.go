package notify

import (
	"slices"
	"strings"
	"testing"
)

func TestALongMessageIsSplitAndLosesNoLine(t *testing.T) {
	m := Message{Title: "shop is at risk", Lines: slices.Repeat([]string{strings.Repeat("x", 300)}, 40)}
	var lines []string
	for _, part := range m.splitByLength() {
		if _, body := part.titleAndBodyForService("generic"); len(body) > 4096 {
			t.Errorf("a part has %d bytes", len(body))
		}
		lines = append(lines, part.Lines...)
	}
	if !slices.Equal(lines, m.Lines) {
		t.Errorf("%d of %d lines are sent", len(lines), len(m.Lines))
	}
}
