package approval

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/binding"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/fixture"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/internal/world/privatedir"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func TestMain(m *testing.M) {
	privatedir.RunJanitorIfAsked()
	os.Exit(m.Run())
}

// Nobody is asked where nobody can answer, or nobody is to be asked: the error says
// which, and how it is done without a question.
func TestNobodyIsAsked(t *testing.T) {
	p := &document.Plan{Cluster: "prod", Steps: []document.Step{{ID: 1, Kind: document.Stop, Node: "m1", Risk: document.Interrupts}}}
	s := workspacetest.New(t, io.Discard, io.Discard)
	s.In = strings.NewReader("yes\n")
	for questions, why := range map[bool]string{false: "-input=false is set", true: "not a terminal"} {
		s.NoInput, s.AutoApprove = !questions, false
		_, err := Ask(s, p, apply.Approval{})
		if err == nil || !strings.Contains(err.Error(), why) || !strings.Contains(err.Error(), "-auto-approve") {
			t.Errorf("questions %t: %v", questions, err)
		}
		s.AutoApprove = true
		if _, err := Ask(s, p, apply.Approval{}); err != nil {
			t.Errorf("-auto-approve: %v", err)
		}
	}
	s.NoInput, s.AutoApprove = false, false
	t.Setenv("RQ_INPUT", "0")
	if _, err := Ask(s, p, apply.Approval{}); err == nil || !strings.Contains(err.Error(), "RQ_INPUT=0 is set") {
		t.Errorf("RQ_INPUT=0: %v", err)
	}
}

// TestLapsedNamesTheWaysOn: to approve it again, and to give it up.
func TestLapsedNamesTheWaysOn(t *testing.T) {
	c := workspace.InterruptedRun{PlanDigest: "sha256:ab", Journal: apply.Journal{BeganAt: time.Date(2025, 3, 10, 3, 0, 0, 0, time.UTC)},
		Plan: &document.Plan{Summary: "1 recovery", Hazards: []document.Hazard{{Code: "RQ125", Step: 1}},
			Steps: []document.Step{{ID: 1, Kind: document.Restore, Risk: document.Destructive}}}}
	text := NeedsNewApprovalError(c, apply.Check(c.Plan, c.PlanDigest, apply.Approval{Digest: "sha256:other"})).Error()
	for _, want := range []string{"2025-03-10 03:00 UTC", "Nothing was changed", "requeen abandon", "-approve=RQ125", "sha256:ab"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in:\n%s", want, text)
		}
	}
}

func TestAnAcceptedFaultIsDescribed(t *testing.T) {
	home := state.DataHome{Directories: []state.HomeDirectory{{Node: "w1", Fault: state.DirectoryNotMounted}}}
	if got := describeDataHomeProblems(cluster.Home{DataHome: home, Verdict: binding.Verdict{FaultyDirectories: home.Directories}}); len(got) != 1 || !strings.Contains(got[0], "is not mounted") {
		t.Errorf("got %q", got)
	}
}

func TestAnUnknownApprovalIsRefused(t *testing.T) {
	_, dir := fixture.Holding(t, "nas", "20260301T030000Z-bbbbbb")
	s := workspacetest.Open(t, io.Discard, &schema.Config{Cluster: schema.Cluster{Name: "prod"},
		Repositories: []schema.Repository{{Name: "nas", URL: "file://" + dir, Plaintext: true}}})
	for approval, says := range map[string]string{
		"RQ135": "", "RQ191": "", "step:7": "",
		"RQ999": "There is no code", "RQ135:volume.db": "There is no code", "RQ191:volume.db": "which is in no backup",
	} {
		var d diag.Diagnostic
		if _, err := Validate(t.Context(), s, observation.NewObserver(s), []string{approval}); errors.As(err, &d) != (says != "") || !strings.Contains(d.Summary, says) {
			t.Errorf("-approve=%s: %v, want %q", approval, err, says)
		}
	}
}
