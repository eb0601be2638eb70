package view

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/plan/document"
)

func TestOnlyEmptyHostsLoseNothing(t *testing.T) {
	goesBack := []string{diag.ManagerUnfenced, diag.StateGoesBack}
	for name, c := range map[string]struct {
		host      document.HostPrint
		risk      document.Risk
		approvals []string
		destroys  bool
	}{
		"empty hosts":     {document.HostPrint{}, document.Safe, goesBack, false},
		"fewer hosts":     {document.HostPrint{}, document.Safe, []string{diag.StateGoesBack, diag.ConstraintDropped}, false},
		"a swarm's node":  {document.HostPrint{NodeID: "n1"}, document.Safe, goesBack, true},
		"data in the way": {document.HostPrint{}, document.Destructive, goesBack, true},
		"another loss":    {document.HostPrint{}, document.Safe, []string{diag.StateGoesBack, diag.SharedMounts}, true},
	} {
		p := &document.Plan{Steps: []document.Step{{Kind: document.Restore, Risk: document.Destructive}, {Kind: document.RestoreVolume, Risk: c.risk}}}
		p.Fingerprint.Hosts = []document.HostPrint{c.host}
		if text := DescribeApprovalReason(p, c.approvals); strings.Contains(text, "destroys") != c.destroys {
			t.Errorf("%s: %s", name, text)
		}
	}
}

// No step of a cut-over is destructive, but Docker deletes the anonymous volumes of the services that it stops.
func TestACutOverThatLosesDataSaysSo(t *testing.T) {
	p := &document.Plan{Steps: []document.Step{{Kind: document.StopOld, Risk: document.Interrupts}}}
	if text := DescribeApprovalReason(p, []string{diag.NotMoved}); !strings.Contains(text, "destroys") {
		t.Error(text)
	}
}

func TestARestoreSaysWhatItReplaces(t *testing.T) {
	if text := DescribeApprovalReason(&document.Plan{}, []string{diag.FilesReplaced}); !strings.Contains(text, "puts files back") {
		t.Error(text)
	}
	if text := DescribeApprovalReason(&document.Plan{}, []string{diag.FilesReplaced, "step:2"}); !strings.Contains(text, "destroys") {
		t.Error(text)
	}
}
