package wal_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestImpactAndApprovalShowTheSecondsOfATarget(t *testing.T) {
	g := running(nil)
	target := ago(3*time.Hour-54*time.Second).UTC().Format(time.DateTime) + " UTC"
	g.Restore, g.Only = target, []string{"volume.pg"}
	p := planWithBlock(t, g)
	hasTarget := func(f document.Forecast) bool { return strings.Contains(f.Text, "as of "+target) }
	if !slices.ContainsFunc(p.Applications, hasTarget) || !plantest.Warns(p, diag.DataReplaced, target) {
		t.Errorf("%s is missing in %+v or in:\n%s", target, p.Applications, plantest.AllWords(p))
	}
}

func TestCopyLosesNoCommits(t *testing.T) {
	g := running(nil)
	g.Restore, g.Only = "latest", []string{"volume.pg=pg2"}
	if text := plantest.AllWords(planWithBlock(t, g)); !strings.Contains(text, "The copy lacks any commits") {
		t.Errorf("the plan does not speak of a copy:\n%s", text)
	}
}
