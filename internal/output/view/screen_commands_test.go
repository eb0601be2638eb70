package view

import (
	"slices"
	"testing"
)

func TestSuccessiveCommandsGetALineEach(t *testing.T) {
	want := []string{"First:", "  one", "  two", "Then:", "  three"}
	for _, width := range []int{0, 80} {
		if got := wrap("First:\n$ one\n$ two\nThen:\n$ three", width); !slices.Equal(got, want) {
			t.Errorf("width %d: %q", width, got)
		}
	}
}
