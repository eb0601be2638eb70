package view

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/plan"
)

func TestOnlyEmptyHostsLoseNothing(t *testing.T) {
	goesBack := []string{diag.ManagerUnfenced, diag.StateGoesBack}
	for name, c := range map[string]struct {
		host      plan.HostPrint
		risk      plan.Risk
		approvals []string
		destroys  bool
	}{
		"empty hosts":     {plan.HostPrint{}, plan.Safe, goesBack, false},
		"fewer hosts":     {plan.HostPrint{}, plan.Safe, []string{diag.StateGoesBack, diag.ConstraintDropped}, false},
		"a swarm's node":  {plan.HostPrint{NodeID: "n1"}, plan.Safe, goesBack, true},
		"data in the way": {plan.HostPrint{}, plan.Destructive, goesBack, true},
		"another loss":    {plan.HostPrint{}, plan.Safe, []string{diag.StateGoesBack, diag.SharedMounts}, true},
	} {
		p := &plan.Plan{Steps: []plan.Step{{Kind: plan.Restore, Risk: plan.Destructive}, {Kind: plan.RestoreVolume, Risk: c.risk}}}
		p.Fingerprint.Hosts = []plan.HostPrint{c.host}
		if text := DescribeApprovalReason(p, c.approvals); strings.Contains(text, "destroys") != c.destroys {
			t.Errorf("%s: %s", name, text)
		}
	}
}

// No step of a cut-over is destructive, but Docker deletes the anonymous volumes of the services that it stops.
func TestACutOverThatLosesDataSaysSo(t *testing.T) {
	p := &plan.Plan{Steps: []plan.Step{{Kind: plan.StopOld, Risk: plan.Interrupts}}}
	if text := DescribeApprovalReason(p, []string{diag.NotMoved}); !strings.Contains(text, "destroys") {
		t.Error(text)
	}
}

func TestARestoreSaysWhatItReplaces(t *testing.T) {
	if text := DescribeApprovalReason(&plan.Plan{}, []string{diag.FilesReplaced}); !strings.Contains(text, "puts files back") {
		t.Error(text)
	}
	if text := DescribeApprovalReason(&plan.Plan{}, []string{diag.FilesReplaced, "step:2"}); !strings.Contains(text, "destroys") {
		t.Error(text)
	}
}
