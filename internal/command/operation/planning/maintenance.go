package planning

import (
	"maps"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// checkReboot returns an error for flags that can't be combined with -reboot.
func (r Request) checkReboot(noLock bool) error {
	hasConflictingFlag := r.Restore != "" || r.CreateSwarm || r.CutOver || noLock
	if r.Reboot == "" || !hasConflictingFlag {
		return nil
	}
	return flagError("-reboot can't be used with -restore, -create, -cut-over or -lock=false",
		"A rolling reboot needs a running swarm, and its lock.", "remove those flags, or remove -reboot")
}

// mayMaintain reports whether the request is one that may reboot nodes or upgrade Docker.
func (r Request) mayMaintain() bool {
	isBackupWork := r.IsBackupAroundOtherPlan || r.OnlyPrune || len(r.OnlyBackUpApplications)+len(r.OnlyInstallSchedules) > 0
	isRestore := r.Restore != "" || r.FollowsRestore
	return !isBackupWork && !isRestore && !r.CutOver && r.MoveStageRequest.Stage == ""
}

// maintenanceRequest permits reboots and upgrades only in the plan that a person has asked for.
func (b *builder) maintenanceRequest() plan.MaintenanceRequest {
	r := b.request
	isOwnPlan := b.ws.OnlyBackupBlockName == "" && !b.ws.HasInjectedConfig() && b.ws.AsOf == ""
	return plan.MaintenanceRequest{IsAllowed: isOwnPlan && r.mayMaintain(), Reboot: r.Reboot, ReviewedBoots: r.ReviewedBoots}
}

// CancelsReboots reports whether the request is to drop the reboots that an unfinished maintenance has not done yet.
func (r Request) CancelsReboots() bool { return r.Reboot == document.RebootCancel }

// endedBoots returns the boots that an unfinished maintenance, or an earlier plan of the request, has already ended.
func (r Request) endedBoots(st *state.State) map[string]string {
	ended := map[string]string{}
	maps.Copy(ended, r.ReviewedBoots)
	maps.Copy(ended, st.UnfinishedMaintenance().Boots)
	maps.DeleteFunc(ended, func(node, bootID string) bool {
		h := st.Host(node)
		return h == nil || !h.HasRebootedSince(bootID)
	})
	if len(ended) == 0 {
		return nil
	}
	return ended
}
