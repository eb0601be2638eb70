package workflow

import (
	"slices"

	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// isMaintenancePlannedAgain reports whether an interrupted maintenance is closed, so that a new plan continues from the
// state record. That is so if the request cancels it, or if it would need a new approval: the new plan needs one only
// for the nodes that remain.
func isMaintenancePlannedAgain(request planning.Request, run workspace.InterruptedRun) bool {
	if !run.Plan.Maintains() || run.Running {
		return false
	}
	return request.CancelsReboots() || hasRecordedMaintenance(run) && len(document.CodesNeedingApproval(run.Plan)) > 0
}

// haveRebootsEndedElsewhere reports whether another run has finished or cancelled the reboots of an interrupted run. A
// request for reboots is then a new one, which the old reboots don't fulfil. observe returns nil if it fails.
func haveRebootsEndedElsewhere(run workspace.InterruptedRun, observe func() *state.State) bool {
	boots := run.Plan.Boots()
	mayHaveEndedItself := slices.ContainsFunc(run.Plan.Steps, func(step document.Step) bool {
		return step.Kind == document.LeaveMaintenance && step.Maintenance.IsLast && slices.Contains(run.Tried, step.ID)
	})
	hasRecordedReboots := len(boots) > 0 && hasRecordedMaintenance(run)
	if run.Running || !hasRecordedReboots || mayHaveEndedItself {
		return false
	}
	st := observe()
	if st == nil || st.Swarm == nil {
		return false
	}
	for node, boot := range st.UnfinishedMaintenance().Boots {
		if boots[node] == boot {
			return false
		}
	}
	return true
}

func hasRecordedMaintenance(run workspace.InterruptedRun) bool {
	return slices.ContainsFunc(run.Plan.Steps, func(step document.Step) bool {
		return step.Kind == document.EnterMaintenance && slices.Contains(run.Done, step.ID)
	})
}
