package operation

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/plan"
)

func TestAnUnknownApprovalIsRefused(t *testing.T) {
	s := withCutRun(t, &bytes.Buffer{}, &plan.Plan{PlannedAt: time.Now()})
	for approval, says := range map[string]string{
		"RQ135": "", "RQ191": "", "step:7": "",
		"RQ999": "There is no code", "RQ135:volume.db": "There is no code", "RQ191:volume.db": "No backup holds",
	} {
		var d diag.Diagnostic
		if err := s.CheckApprovals(t.Context(), []string{approval}); errors.As(err, &d) != (says != "") || !strings.Contains(d.Summary, says) {
			t.Errorf("-approve=%s: %v, want %q", approval, err, says)
		}
	}
}
