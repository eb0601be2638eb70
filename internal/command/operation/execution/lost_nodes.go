package execution

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
)

// The swarm marks a node as down once it has missed three heartbeats. A node that it still lists as ready after
// heartbeatsToAwait is only out of this machine's reach.
const (
	heartbeatsToAwait = 5
	maxWaitForSwarm   = time.Minute
)

// observeAfterBackup observes the engines again, because a node may have failed since its data was read. The swarm lists
// the tasks of such a node as running for some seconds, so this waits for it, and then discards the inventory. It reports
// whether the newest observation is its own.
func (a *activeRun) observeAfterBackup(ctx context.Context) bool {
	before := a.prior.Known.Latest
	if before == nil || before.Swarm == nil {
		return false
	}
	ctx = WithProbeReuseIfHostsUnchanged(ctx, a.job.Plan)
	heartbeat := cmp.Or(before.Swarm.Settings, state.DefaultSwarmSettings()).DispatcherHeartbeat
	deadline := time.Now().Add(min(heartbeatsToAwait*heartbeat, maxWaitForSwarm))
	var lost []state.Host
	err := health.PollUntilSteady(ctx, workspace.SystemClock{}, deadline, time.Second, func() (bool, error) {
		now, err := a.tracker.ObserveEngines(ctx)
		if err != nil || now.Swarm == nil {
			return true, err
		}
		lost = hostsWithLostEngines(before, now)
		return !slices.ContainsFunc(now.Swarm.Nodes, func(n state.SwarmNode) bool {
			return n.Ready() && slices.ContainsFunc(lost, func(h state.Host) bool { return h.IsNode(n.ID) })
		}), nil
	})
	if len(lost) > 0 {
		a.tracker.DiscardInventory()
	}
	return err == nil && a.tracker.Swarm() != nil
}

// hostsWithLostEngines returns the hosts, as they were before, whose engines no longer answer.
func hostsWithLostEngines(before, now *state.State) []state.Host {
	isSilent := map[string]bool{}
	for _, h := range now.Hosts {
		isSilent[h.Name] = h.Engine.Answered != state.Present
	}
	return lists.Filter(before.Hosts, func(h state.Host) bool { return h.Engine.Answered == state.Present && isSilent[h.Name] })
}
