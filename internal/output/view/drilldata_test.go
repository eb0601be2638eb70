package view_test

import (
	"testing"

	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
)

// TestDrilledData: what became of the data of one source, in one sentence that does not contradict itself.
func TestDrilledData(t *testing.T) {
	read := state.DrillData{Source: "volume.pg", Files: 2, Bytes: 2048}
	unpacked, judged, failed, lost, unread := read, read, read, read, state.DrillData{Source: "volume.pg", Untried: "w1 can't be reached."}
	unpacked.Unpacked = true
	judged.Unpacked, judged.Judged = true, true
	failed.Unpacked, failed.Problem = true, "the drill command ended with status 1."
	lost.Untried = "the connection to w1 was lost."
	for want, d := range map[string]state.DrillData{
		"volume.pg: 2 files (2.0 KiB) read completely":                                                  read,
		"volume.pg: 2 files (2.0 KiB) unpacked":                                                         unpacked,
		"volume.pg: 2 files (2.0 KiB) unpacked, and the drill command succeeded":                        judged,
		"volume.pg: 2 files (2.0 KiB) unpacked; the drill command ended with status 1":                  failed,
		"volume.pg: 2 files (2.0 KiB) read completely, but not unpacked: the connection to w1 was lost": lost,
		"volume.pg was not checked; w1 can't be reached":                                                unread,
	} {
		if got := view.DrilledData(d); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
