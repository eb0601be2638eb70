package simulator

import "strings"

// checkLocksAreReleased checks that one lost reply makes no later command wait.
func (r *Run) checkLocksAreReleased(fault Fault) {
	if fault.LosesReply && len(r.last.LeftLocks) > 0 {
		r.report(LeftLock, nil, r.event, "the command has not released "+strings.Join(r.last.LeftLocks, " and "))
	}
}
