package health

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
)

// containerFindings returns a finding for each standalone container that a host lists or that has a pending check.
func (j *judge) containerFindings() (list []Finding) {
	for _, h := range j.st.Hosts {
		for _, c := range state.ObservedContainers(h.Storage) {
			if c.IsStandalone() && j.pendingCheckByWorkloadID[state.ContainerID(c.Name, h.Name)] == nil {
				list = append(list, JudgeContainer(h.Name, c))
			}
		}
	}
	for i, d := range j.Debts {
		if d.Node != "" && j.st.Host(d.Node) != nil { // a check lapses when its node leaves the configuration
			list = append(list, j.pendingContainerFinding(&j.Debts[i]))
		}
	}
	return list
}

// JudgeContainer returns the finding for a standalone container that has no pending check. An exited container counts as
// finished, because it may have been stopped on purpose.
func JudgeContainer(node string, c state.LocalContainer) Finding {
	f := Finding{Name: c.Name, Node: node, State: Runs, Running: 1, Wanted: 1, HasCrashed: c.Restarting || c.Crashed}
	switch {
	case c.Restarting:
		f.State, f.Running = Crashes, 0
		f.Cause, f.Remedy = "it keeps exiting", "To see why, on "+node+": docker logs "+c.Name
	case !c.Running:
		f.State, f.Running, f.Wanted = Finished, 0, 0
	}
	return f
}

// pendingContainerFinding returns the finding for a standalone container that a run has changed and that has a pending
// check.
func (j *judge) pendingContainerFinding(debt *state.Debt) Finding {
	s := j.containerState(debt)
	f := Finding{
		Name: debt.Name, Node: debt.Node, State: Short, Wanted: 1, Debt: debt,
		Cause:          cmp.Or(s.Problem, "it does not exist"),
		IsInOtherHands: j.belongsToActiveRun(debt),
		Remedy:         "To start it, on " + debt.Node + ": docker start " + debt.Name,
		GiveUp:         dismissCheckCommand(debt),
	}
	logs := "To see why, on " + debt.Node + ": docker logs " + debt.Name
	switch isAsHealthyAsBefore := !s.Unhealthy || debt.MayBeUnhealthy; {
	case s.Completed:
		f.State, f.Wanted, f.Debt = Finished, 0, nil
	case s.Started != "" && isAsHealthyAsBefore && j.hasStayedUp(f.ID(), s.Started):
		f.State, f.Running, f.Debt = Runs, 1, nil
	case s.Restarts:
		f.State, f.Remedy, f.HasCrashed, f.Failure = Crashes, logs, true, s.Problem
	case s.Started != "":
		f.State, f.Remedy = Starting, logs
	case s.IsUnknown:
		f.State, f.Remedy = Starting, "To check again: requeen status"
	case s == state.ContainerState{}:
		f.Remedy = "Create it again. If a backup has it: " +
			j.Advisor.Offer(cmdline.PlanRestore(cmdline.Latest, debt.ID()))
	}
	if answered := j.ContainerStatesByID[debt.ID()]; answered.Started != "" {
		f.runningTaskOrStartIDs = []string{answered.Started}
	}
	f.markIfDiffersFromBackup(debt, j.Advisor)
	return f
}

// containerState returns the state of the container that a pending check is for. It prefers the state in
// Expected.ContainerStatesByID, and falls back to the host's list of containers.
func (j *judge) containerState(debt *state.Debt) state.ContainerState {
	if s, isAnswered := j.ContainerStatesByID[debt.ID()]; isAnswered {
		return s
	}
	storage := j.st.Host(debt.Node).Storage
	isStoppedForRestore := slices.ContainsFunc(j.swarm.Restores, func(r state.RestoreRecord) bool {
		return slices.Contains(r.Stopped, debt.ID())
	})
	switch c := storage.Container(debt.Name); {
	case storage == nil:
		return state.ContainerState{IsUnknown: true, Problem: "Docker on its node does not respond"}
	case c == nil:
		return state.ContainerState{}
	case c.Restarting:
		return state.ContainerState{Restarts: true, Problem: "it keeps exiting"}
	case c.IsStarting:
		return state.ContainerState{IsUnknown: true, Problem: "it has only just started"}
	case c.Running:
		return state.ContainerState{
			Started: cmp.Or(c.ID, c.Name), Unhealthy: c.Unhealthy, Problem: "its health check does not pass",
		}
	case isStoppedForRestore:
		return state.ContainerState{Problem: "it is waiting for an unfinished restore"}
	}
	return state.ContainerState{Problem: "it has exited"}
}

// QueryPendingContainerStates returns the states of the containers that have pending checks, keyed by ID, for use as
// Expected.ContainerStatesByID. It calls ask once per node. If ask fails, that node's containers are reported as unknown.
func QueryPendingContainerStates(
	debts []state.Debt, ask func(node string, names []string) (map[string]state.ContainerState, error),
) map[string]state.ContainerState {
	all := map[string]state.ContainerState{}
	owed := lists.Filter(debts, func(d state.Debt) bool { return d.Node != "" })
	for _, some := range words.GroupBy(owed, func(d state.Debt) string { return d.Node }) {
		states, err := ask(some[0].Node, lists.Map(some, func(d state.Debt) string { return d.Name }))
		for _, d := range some {
			if all[d.ID()] = states[d.Name]; err != nil {
				all[d.ID()] = state.ContainerState{IsUnknown: true, Problem: "Docker on its node does not respond"}
			}
		}
	}
	return all
}
