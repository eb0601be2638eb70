package status_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/status"
)

func TestARunOnThisMachineIsOneItemWithoutTheClusterLock(t *testing.T) {
	r := judged(t, "fresh", func(in *status.Input) {
		in.Unfinished = []status.Run{{Digest: "sha256:1", BeganAt: in.Now, Running: true}}
		in.State.Repositories[0].Lock = &state.Lock{Run: "sha256:1", CreatedAt: in.Now}
	})
	problems, notes := r.Items(false)
	runs := lists.Filter(append(problems, notes...), func(f status.Finding) bool { return strings.Contains(f.Text+f.Remedy, " run ") })
	if len(runs) != 1 || !strings.Contains(runs[0].Text, "at work") {
		t.Errorf("%+v", runs)
	}
}

func TestDataChangesAreOneNote(t *testing.T) {
	r := &status.Report{Findings: []status.Finding{{Severity: status.Note, Code: diag.DataChanged, Text: "Old."}, {Severity: status.Note, Code: diag.DataChanged, Text: "New."}}}
	_, short := r.Items(false)
	if _, all := r.Items(true); len(all) != 2 || len(short) != 1 || !strings.HasPrefix(short[0].Text, "New.") {
		t.Errorf("%+v, and with all %+v", short, all)
	}
}
