package schedule

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// yieldToMaintenance reports whether a backup run must leave its plan alone, because a reboot or an upgrade is under way.
// That has begun with a backup, and won't restart a host on which a schedule runs. So a schedule's run ends without an
// error, and any other run gets a *locking.RetryableError. A maintenance that has stopped excuses nothing.
func (s *Runner) yieldToMaintenance(
	ctx context.Context, opts BackupRunOptions, p *document.Plan, seen *state.State,
) (yields bool, err error) {
	if seen == nil || seen.UnfinishedMaintenance().IsZero() {
		return false, nil
	}
	if seen.Swarm != nil && !seen.IsMaintenanceRunning() {
		return false, nil
	}
	if seen.Swarm == nil || opts.On == "" { // Without a leader, the lock can't be read.
		return true, &locking.RetryableError{Cause: errors.New("a reboot or an upgrade of the nodes is not finished")}
	}
	// A request for a heartbeat also renews AliveAt. Only the holder's answer makes the lock quiet again.
	lock := seen.Swarm.Lock
	if hasRecentHeartbeat := lock.IsQuiet && seen.ObservedAt.Sub(lock.AliveAt) < state.LockStale; !hasRecentHeartbeat {
		locking.RequestHeartbeatFromQuietHolder(ctx, s.Workspace, seen)
		return true, &locking.RetryableError{Cause: errors.New("a reboot or an upgrade of the nodes may still be running")}
	}
	s.notifier.RecentBackupThatSkippedRun = newestCounting(p, opts.Name)
	fmt.Fprintln(s.Out, "No backup made: the nodes are being rebooted or upgraded, which has begun with a backup.")
	return true, nil
}
