package restore

import (
	"context"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// recordMissingDataFaults records faults for the data that the plan does not restore, and for files that were lost
// without an approval. It leaves out services that wait for a lost node, which have their own health check.
func (t *awaitTask) recordMissingDataFaults(ctx context.Context) {
	faults := lists.Filter(t.Step.Await.Faults, func(f state.Fault) bool { return f.Kind != state.FaultLostNode })
	isLossApproved := slices.Contains(t.Request.Approval.Codes, diag.IncompleteCopy)
	for _, s := range volumeSteps(t.Plan.Steps) {
		if loss := t.Journal.Complaints[s.ID]; len(loss) > 0 && t.runner.hasRestoredData(s) && !isLossApproved {
			faults = append(faults, state.Fault{Kind: state.FaultIncomplete, Sources: []string{RestoredSourceID(s)}, Node: s.Node,
				Text: strings.ReplaceAll(loss[0].Text, state.FaultTextSeparator, "\n")})
		}
	}
	if len(faults) > 0 {
		t.recordDifferenceFromBackup(ctx, state.Debt{}.WithFaults(faults...))
	}
}

// withoutSecrets returns the fault with the secrets in its text redacted, so that it can be stored.
func withoutSecrets(f state.Fault) state.Fault {
	f.Text = diag.Hide(f.Text)
	if f.Advice != nil {
		advice := *f.Advice
		advice.Lead = diag.Hide(advice.Lead)
		f.Advice = &advice
	}
	return f
}
