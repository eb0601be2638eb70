package status

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// isCopyWithoutSwarm reports whether the cluster is a copy whose hosts are all known to be empty.
func (in Input) isCopyWithoutSwarm() bool {
	isUnobserved := func(h state.Host) bool { return h.Looked != state.Present }
	return in.Config.IsCopy() && !slices.ContainsFunc(in.State.Hosts, isUnobserved) && in.pendingCopyRequest().Create
}

// pendingCopyRequest returns what a plain apply would do to a copy.
func (in Input) pendingCopyRequest() plan.CopyRequest {
	return plan.ResolveCopyRequest(in.Config, in.State, plan.CopyRequest{})
}

// checkCopy adds a finding if a copy is not restored as it is declared. Its data needs no protection, and the backups
// are judged by the status of the original.
func (j *judge) checkCopy() {
	j.r.CopyOf = j.in.Config.HistoryName()
	const remedy = "To see the steps: requeen plan. To run them: requeen apply"
	switch {
	case j.in.isCopyWithoutSwarm():
		j.find(NeedsHand, diag.NotHealthy, "", "The copy does not exist yet. Its hosts are in no swarm.", remedy)
	case j.in.State.Swarm != nil && j.in.pendingCopyRequest().Restore != "":
		j.find(NeedsHand, "", "", fmt.Sprintf("The copy differs from its copy_of block. An application of %s is missing, "+
			"or was restored with other scripts or replacements.", j.r.CopyOf), remedy)
	}
}
