package cluster

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// ReadObstacle returns why a source can't be read as it is declared, or the zero value if nothing that was observed
// prevents that.
func (ss *Sources) ReadObstacle(d *Source) Obstacle {
	if d.Dump != nil {
		if o := ss.dumpObstacle(d); o.Code != "" {
			return o
		}
	}
	n := ss.membership.Node(d.Node)
	switch {
	case n == nil && !d.IsDiscovered:
		return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("the configuration has no node %q", d.Node)}
	case n == nil:
	case n.Host.Looked != state.Present && n.Host.Problem != nil:
		return Obstacle{Code: diag.DataUnusable, Text: n.Briefly(), Because: n.BrieflyBecause()}
	case n.Host.Looked != state.Present:
		return Obstacle{Code: diag.DataUnusable, Text: d.Node + " was not checked"}
	case n.Doubt != nil:
		return Obstacle{Code: n.Doubt.Code, Text: fmt.Sprintf("%s can't be identified with certainty (%s)", d.Node,
			n.Doubt.Code)}
	}
	if IsExcludedAndAwaited(ss.Observed, d.ID()) {
		return Obstacle{Code: diag.DataUnusable, Text: applications.AwaitedSourceReason}
	}
	if ss.homes.DirectoryFault(d) == state.DirectoryNotMounted {
		return Obstacle{Code: diag.DataUnusable, Text: "its network share is not mounted on " + d.Node}
	}
	if lack := ss.ResticProblem(d); lack.Exists() {
		return Obstacle{Code: diag.ResticMissing, Text: lack.Words()}
	}
	if d.IsDiscovered {
		return discoveredSourceObstacle(ss.Observed, d)
	}
	isNotReady := func() bool { return (n.Entry == nil || !n.Entry.Ready()) && !ss.quorum.isBroughtBackByPlan(n) }
	if ss.Observed.Swarm != nil && d.stopsOrExecsInServices() && isNotReady() {
		// A task on a node that is gone never reports that it has ended, so the wait for its service would never end.
		return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("the swarm does not see %s as ready, "+
			"so requeen can't confirm that its services have stopped; "+
			"the next plan makes the backup once the node is ready", d.Node)}
	}
	if o := ss.serviceObstacle(d); o.Code != "" {
		return o
	}
	return volumeObstacle(n, d)
}

// ResticProblem returns why restic can't store an incremental source whose host was observed, or the zero value.
func (ss *Sources) ResticProblem(d *Source) state.ResticLack {
	if n := ss.membership.Node(d.Node); d.Incremental && n != nil && n.Host.Looked == state.Present {
		return ss.Observed.Restic.LackOn(&n.Host)
	}
	return state.ResticLack{}
}

func (ss *Sources) serviceObstacle(d *Source) Obstacle {
	sw := ss.Observed.Swarm
	if sw == nil || sw.Services == nil {
		return Obstacle{}
	}
	for _, name := range d.Quiesce {
		if db := ss.workloads.DatabaseLostByStop(name); db != nil {
			return Obstacle{Code: diag.DataUnusable, Text: db.ReasonNotToStop() + ". " + db.RemedyBeforeStop()}
		}
		for _, h := range lists.Filter(ss.Observed.Hosts, func(h state.Host) bool { return h.Storage != nil }) {
			hasLoneLog := func(o state.LocalContainer) bool { return o.Service == name && o.SQLiteLog != "" }
			if o := lists.Find(h.Storage.Containers, hasLoneLog); o.SQLiteLog != "" {
				return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("%s mounts a SQLite file without its directory, "+
					"so quiesce would lose the writes in %s of the container %s on %s. %s",
					name, o.SQLiteLog, o.Name, h.Name, state.SQLiteFileMountRemedy)}
			}
			mayHaveLoneLog := func(o state.LocalContainer) bool { return o.Service == name && o.IsSQLiteLogUnknown }
			if slices.ContainsFunc(h.Storage.Containers, mayHaveLoneLog) {
				return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("%s mounts a single file, "+
					"and requeen could not check for a SQLite log next to it on %s, "+
					"so quiesce might lose writes. The next plan searches again", name, h.Name)}
			}
		}
		switch s := sw.Service(name); {
		case s == nil:
			return Obstacle{Code: diag.NoSuchService,
				Text: fmt.Sprintf("service %q does not exist, but quiesce lists it", name)}
		case s.Waits != "":
			return Obstacle{Code: diag.DataUnusable, Text: name +
				" is still waiting for data from an interrupted restore; a backup now would hold the wrong data"}
		case s.Job():
			return Obstacle{Code: diag.NoSuchService,
				Text: fmt.Sprintf("%s is a job, which can't be stopped and started again", name)}
		case ss.membership.SwarmEntryByID(LoneNode(s)) != nil:
			if n := ss.membership.SwarmEntryByID(s.RunsOn[0]); !n.TakesTasks() && !n.Down() {
				return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("%s could not restart after the backup, "+
					"because its volume is on %s, which accepts no new tasks. "+
					"The next plan backs it up once %[2]s accepts tasks again. "+
					"To allow that now, run on a manager: docker node update --availability active %s",
					name, n.Hostname, ss.membership.UniqueHostnameOrID(n))}
			}
		}
	}
	for _, command := range []*schema.Command{d.BeforeCommand, d.AfterCommand} {
		if command != nil && command.Service != "" && sw.Service(command.Service) == nil {
			return Obstacle{Code: diag.NoSuchService,
				Text: fmt.Sprintf("service %q does not exist, but a before or after command is configured to run in it",
					command.Service)}
		}
	}
	return Obstacle{}
}

func volumeObstacle(n *Node, d *Source) Obstacle {
	v := n.Host.Volume(d.Volume)
	if d.Kind != schema.DataVolume || v == nil {
		return Obstacle{}
	}
	switch {
	case v.Looked == state.Absent:
		return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("%s has no volume %q", d.Node, d.Volume)}
	case v.Problem != nil:
		return Obstacle{Code: diag.DataUnusable, Text: fmt.Sprintf("Docker on %s can't inspect the volume %s: %s",
			d.Node, d.Volume, words.Clause(v.Problem.Text))}
	}
	return Obstacle{}
}

const pendingRestoreText = "an interrupted restore has not restored it yet; a backup now would hold the wrong data"

// discoveredSourceObstacle returns why a discovered source on an observed host can't be read, or the zero value.
func discoveredSourceObstacle(st *state.State, s *Source) Obstacle {
	switch {
	case s.inventoryEntry.UnreadableReason != "":
		return Obstacle{Code: diag.DataUnusable, Text: s.inventoryEntry.UnreadableReason}
	case s.Image == nil && IsRestorePending(st, s.ID()), hasPathAwaitingRestore(st, s):
		return Obstacle{Code: diag.DataUnusable, Text: pendingRestoreText}
	}
	return Obstacle{}
}
