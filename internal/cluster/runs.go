package cluster

import (
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// RunsOn are this cluster's runs on a host, oldest first.
func (c *Cluster) RunsOn(n *Node) []state.HostRun {
	if n.Host.Looked != state.Present || n.Doubt != nil {
		return nil
	}
	return lists.Filter(n.Host.Runs, func(r state.HostRun) bool { return r.Cluster == c.Declared.Cluster.Name })
}

// CutRuns are those of a host on which none goes on. While a run is at work on the
// cluster, what it has on a host is not told from what others left there.
func (c *Cluster) CutRuns(n *Node) []state.HostRun {
	runs := c.RunsOn(n)
	if c.AtWork() != nil {
		return nil
	}
	for _, r := range runs {
		if r.UnitActive {
			return nil
		}
	}
	return runs
}

// StoppedBy finds the run that stopped the engine and did not start it again.
// An engine that somebody stopped later stays as it was left: a start that
// failed shows as failed, a stop by hand as a later exit.
func (c *Cluster) StoppedBy(n *Node, runs []state.HostRun) (state.HostRun, bool) {
	for i := len(runs) - 1; i >= 0; i-- {
		r, unit := runs[i], n.Host.Service
		switch {
		case r.SwarmID != c.Identity.ID || r.NodeID != n.NodeID():
		case !r.StartedAt.IsZero() || r.StoppedAt.IsZero() && !r.TimerArmed:
		case unit.ActiveState == "inactive" && !r.StoppedAt.IsZero() && unit.ExitedAt.After(r.StoppedAt.Add(time.Minute)):
		default:
			return r, true
		}
	}
	return state.HostRun{}, false
}
