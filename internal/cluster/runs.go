package cluster

import (
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// RunsOnHost returns this cluster's runs on a node's host, oldest first.
func RunsOnHost(cfg *schema.Config, n *Node) []state.HostRun {
	if n.Host.Looked != state.Present || n.Doubt != nil {
		return nil
	}
	return lists.Filter(n.Host.Runs, func(r state.HostRun) bool { return r.Cluster == cfg.Cluster.Name })
}

// InterruptedRuns returns the runs on a host if none of them is still active. It returns nothing while a run holds the
// cluster's lock, because that run's files can't be distinguished from those that others have left.
func InterruptedRuns(cfg *schema.Config, st *state.State, n *Node) []state.HostRun {
	runs := RunsOnHost(cfg, n)
	if ActiveLock(st) != nil {
		return nil
	}
	for _, r := range runs {
		if r.UnitActive {
			return nil
		}
	}
	return runs
}

// RunThatStoppedEngine finds the run that stopped the engine and did not start it again. An engine that somebody
// stopped later stays as it was left: a start that failed shows as failed, a stop by hand as a later exit.
func (ms *Membership) RunThatStoppedEngine(n *Node, runs []state.HostRun) (state.HostRun, bool) {
	for i := len(runs) - 1; i >= 0; i-- {
		r, unit := runs[i], n.Host.Service
		switch {
		case r.SwarmID != ms.Identity.ID || r.NodeID != n.NodeID():
		case !r.StartedAt.IsZero() || r.StoppedAt.IsZero() && !r.TimerArmed:
		case unit.ActiveState == "inactive" && !r.StoppedAt.IsZero() && unit.ExitedAt.After(r.StoppedAt.Add(time.Minute)):
		default:
			return r, true
		}
	}
	return state.HostRun{}, false
}

// ActiveLock returns the cluster's lock if the run that holds it is alive, or nil. The work in progress of such a run
// is not a leftover of an interrupted one.
func ActiveLock(st *state.State) *state.Lock {
	if st.Swarm == nil || !st.Swarm.Lock.Alive(st.ObservedAt) {
		return nil
	}
	return st.Swarm.Lock
}

// IsLockOfActiveRun reports whether a repository's lock belongs to the run that holds the cluster's lock.
func IsLockOfActiveRun(st *state.State, l *state.Lock) bool {
	own := ActiveLock(st)
	return own != nil && own.Run == l.Run && own.Number == l.Number
}
