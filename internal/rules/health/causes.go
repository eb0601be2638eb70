package health

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// These patterns match Docker's error messages for a task that does not run. Such a message may quote secret parts of
// the spec, so only the matched text is passed on.
var (
	noSuitableNodePattern = regexp.MustCompile(`^no suitable node(?: \((.*)\))?`)
	unsuitableNodePattern = regexp.MustCompile(
		`insufficient resources|host-mode port|max replicas|unsupported platform|missing plugin`)
	missingPluginPattern = regexp.MustCompile(`missing plugin on \d+ nodes?`)
	missingImagePattern  = regexp.MustCompile(
		`(?i)no such image|pull access denied|manifest unknown|failed to resolve reference`)
	missingMountSourcePattern = regexp.MustCompile(`bind source path does not exist|` +
		`(failed to mount local volume|error while mounting volume).*no such file or directory`)
	taskExitPattern = regexp.MustCompile(`non-zero exit \(\d+\)(: dockerexec: unhealthy container)?|unhealthy container`)
)

const thenApplySuffix = ", and then: requeen apply"

func (j *judge) restoreMissingHint() string {
	return " If a backup has it: " + j.Advisor.Offer(cmdline.PlanRestore(cmdline.Latest, "missing"))
}

// setReplicaCountsAndState fills in a finding's replica counts, and the state, cause and remedy that follow from them.
func (j *judge) setReplicaCountsAndState(f *Finding, a *state.Application, r replicaCounts) {
	f.Running, f.Wanted, f.Unplaced = min(r.running, r.wanted), r.wanted, len(r.unplacedTasks)
	f.IsLasting = !a.ShortSince.IsZero() && j.observedAtBySwarmClock.Sub(a.ShortSince) >= Grace
	isRestartLimited := a.RestartCondition != "" || a.MaxAttempts > 0
	plugins := j.missingPlugins(a)
	reasons := "To see why, on a manager: docker service ps --no-trunc " + a.Name
	switch {
	case f.Wanted == 0 && a.Completed > 0:
		f.State = Finished
		return
	case f.Wanted == 0:
		f.State, f.Cause = Idle, "no node satisfies "+words.List(a.Constraints)
	case f.IsUp() && a.IsUpdatePaused():
		f.State, f.Remedy = UpdateStuck, reasons
	case f.IsUp():
	case r.awaitsRestartDelayAfterRun:
		f.State, f.Cause = GivenUp, "its task was stopped, and a long restart delay is holding back the next one"
		f.Remedy = "To start it now, on a manager: " + SafeRestartCommand(j.swarm, a.Name)
	case r.withoutTask > 0 && isRestartLimited:
		f.State, f.Cause = GivenUp, "its task has exited, and its restart condition prevents a restart"
		if a.MaxAttempts > 0 && a.RestartCondition != "none" && a.Completed == 0 {
			f.Cause = "its task has exited, and the swarm has used up its " +
				words.Count(int(a.MaxAttempts), "restart attempt", "restart attempts")
		}
		f.Remedy = "To start it again, on a manager: " + SafeRestartCommand(j.swarm, a.Name)
	case j.isForgottenByScheduler(a):
		f.markMissingImagePathOrNode(LacksNode, "",
			"a node fits, but the swarm has stopped scheduling its task after an update of the service",
			"To start it, on a manager: "+SafeRestartCommand(j.swarm, a.Name))
	case len(r.unplacedTasks)+r.withoutTask >= f.Wanted-f.Running && j.explainUnplacedReplicas(f, a, r.unplacedTasks):
	case missingImagePattern.MatchString(a.Failure):
		image, _ := state.SplitImage(a.Image)
		f.markMissingImagePathOrNode(LacksImage, image, "the image "+image+" is missing",
			"Push, build or load the image."+j.restoreMissingHint())
	case missingMountSourcePattern.MatchString(a.Failure):
		path, remedy := missingMountPath(a), "Create the path on the node."
		if path == "" || applications.MayHoldApplicationData(path, "") {
			remedy += j.restoreMissingHint()
		} else {
			remedy = "It belongs to the operating system, so no backup has it. Create it on the node, or remove the mount."
		}
		f.markMissingImagePathOrNode(LacksSource, path, "the mounted path "+cmp.Or(path, "of a volume")+" is missing", remedy)
	case plugins.Exists():
		f.markMissingImagePathOrNode(LacksNode, missingPluginPattern.FindString(a.Failure),
			plugins.Cause(), plugins.InstallAdvice()+thenApplySuffix)
	case noSuitableNodePattern.MatchString(a.Failure):
		f.markMissingImagePathOrNode(LacksNode, noSuitableNodePattern.FindStringSubmatch(a.Failure)[1],
			"the swarm reports "+noSuitableNodePattern.FindString(a.Failure), reasons)
	case r.isCrashing || f.HasCrashed && taskExitPattern.MatchString(a.Failure):
		f.State, f.Remedy = Crashes, "To see why, on a manager: docker service logs "+a.Name
		f.Cause = "it keeps exiting (" + cmp.Or(taskExitPattern.FindString(a.Failure), "with an error") + ")"
		if !r.isCrashing {
			f.Cause = "its last task has failed (" + taskExitPattern.FindString(a.Failure) + ")"
		} else if a.Failure == "" && a.Ran() {
			f.Cause = "its last starts failed, and its new task has not yet run longer than they did"
		}
	case slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.WaitsLong() && !t.IsBetweenRuns }):
		f.State, f.Cause, f.Remedy = Starting, "a long restart delay is holding back its next task", reasons
		if a.Failure == "" {
			f.Remedy = "To start it now, on a manager: " + SafeRestartCommand(j.swarm, a.Name)
		}
	case len(a.Tasks) == 0:
		f.State, f.Cause, f.Remedy = Starting, "the swarm has no task for it", reasons
	default:
		f.State, f.Cause, f.Remedy = Starting, "its task is still starting", reasons
	}
	if f.State == UpdateStuck {
		f.Cause = "the swarm has paused its update"
	} else if a.IsUpdatePaused() && f.State != Waits {
		f.Cause += ", and the swarm has paused its update"
	}
	isDueToUpdate := f.State != Waits && f.Lack != LacksNode || f.State == UpdateStuck
	if a.Update == "paused" && isDueToUpdate && !j.rollsBackToLostNode(a) {
		f.Remedy = "To roll back to the previous version, on a manager: docker service rollback " + a.Name
	}
}

// isForgottenByScheduler reports whether the scheduler has forgotten a service: its tasks stay pending although a node
// fits, because the service was updated while no node did.
func (j *judge) isForgottenByScheduler(a *state.Application) bool {
	if !areAllTasksUnassigned(a) || !hasPossiblyForgottenTask(a) {
		return false
	}
	hasHadTime := j.observedAtBySwarmClock.Sub(a.UpdatedAt) >= stuckTaskTimeout
	return hasHadTime && j.hasEligibleNode(a) && !unsuitableNodePattern.MatchString(a.Failure)
}

// areAllTasksUnassigned reports whether a service has tasks, and none of them is assigned to a node.
func areAllTasksUnassigned(a *state.Application) bool {
	return len(a.Tasks) > 0 && !slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.NodeID != "" })
}

func hasPossiblyForgottenTask(a *state.Application) bool {
	return slices.ContainsFunc(a.Tasks, func(t state.PlannedTask) bool { return t.MayBeForgotten })
}

// hasEligibleNode reports whether a ready, active node satisfies a service's constraints.
func (j *judge) hasEligibleNode(a *state.Application) bool {
	return slices.ContainsFunc(j.nodesMatchingConstraints(a), func(n *state.SwarmNode) bool {
		return n.Ready() && n.TakesTasks()
	})
}

// markMissingImagePathOrNode marks a service as short of replicas because an image, a path or a node is missing. Lack
// and Lacking, which mark the service as blocked, are set only if no replica runs.
func (f *Finding) markMissingImagePathOrNode(lack Lack, lacking, cause, remedy string) {
	f.State, f.Cause, f.Remedy = Short, cause, remedy
	if f.Running == 0 {
		f.Lack, f.Lacking = lack, lacking
	}
}

// explainUnplacedReplicas records in f why some replicas of a service have no node. It returns false and leaves f
// unchanged if the swarm may still find a node.
func (j *judge) explainUnplacedReplicas(f *Finding, a *state.Application, unplaced []state.PlannedTask) bool {
	fitting := j.nodesMatchingConstraints(a)
	wasOn := func(n *state.SwarmNode) bool {
		return slices.ContainsFunc(unplaced, func(t state.PlannedTask) bool { return t.FormerNodeID == n.ID })
	}
	inactive := lists.Filter(fitting, func(n *state.SwarmNode) bool { return !n.TakesTasks() })
	isRefused := noSuitableNodePattern.MatchString(a.Failure)
	if len(inactive) < len(fitting) && !isRefused {
		return false
	}
	needsMoreNodes := len(inactive) == len(fitting) || f.Running > 0 && (a.MaxPerNode > 0 || len(a.HostPorts) > 0)
	switch {
	case slices.ContainsFunc(inactive, wasOn):
		inactive = lists.Filter(inactive, wasOn)
	case !needsMoreNodes: // the active nodes reject the task, so a drained node is not the cause
		inactive = nil
	case slices.ContainsFunc(inactive, j.isInactiveAsDeclared):
		inactive = lists.Filter(inactive, j.isInactiveAsDeclared)
	}
	activeNodes := lists.Filter(j.swarm.Nodes, func(n state.SwarmNode) bool { return n.TakesTasks() })
	unmet := placement.UserConstraintsIfUnsatisfiable(activeNodes, a.Constraints)
	cause := "no active node satisfies " + words.List(unmet)
	remedy := "Give a node the labels or the role that it needs, and then: requeen apply"
	lacking := strings.Join(unmet, ", ")
	switch {
	case len(unmet) > 0:
	case isRefused:
		cause = "the swarm reports " + noSuitableNodePattern.FindString(a.Failure)
		lacking = noSuitableNodePattern.FindStringSubmatch(a.Failure)[1]
		remedy = "Add a node that fits. To see the swarm's reason, on a manager: docker service ps --no-trunc " + a.Name
	default:
		cause, remedy = "the node that has its data is not in the swarm", "To see how it gets its data: requeen plan"
	}
	if f.Running > 0 {
		remedy = fmt.Sprintf("Add a node that fits. Or scale down to the replicas that are running, on a manager: "+
			"docker service scale %s=%d", a.Name, f.Running)
	}
	if plugins := j.missingPlugins(a); plugins.Exists() {
		cause, remedy = plugins.Cause(), plugins.InstallAdvice()+thenApplySuffix
	}
	unplanned := lists.Find(inactive, func(n *state.SwarmNode) bool { return !j.isInactiveAsDeclared(n) })
	if n := cmp.Or(unplanned, lists.Find(inactive, j.isInactiveAsDeclared)); n != nil {
		cause, remedy = j.describeUnavailableNode(n)
		f.awaitsDrainedOrPausedNode = isDrainedOrPaused(n.Availability)
		switch current := j.st.NodeInMaintenance(); {
		case n.Down() && !j.isInactiveAsDeclared(n):
			f.AwaitedHost = cmp.Or(j.ReplacementNameByLostID[n.ID], j.nodeName(n))
		case current != nil && current.NodeID == n.ID:
			f.GiveUp = "" // The service returns when the maintenance is finished or cancelled.
		}
	}
	if pins, now := j.constraintsOnLostNodes(a); len(pins) > 0 {
		cause, remedy = "no active node satisfies "+words.List(pins), ReplaceNodeConstraintRemedy(j.st, a.Name, pins, now)
		inactive, f.awaitsDrainedOrPausedNode, f.AwaitedHost = nil, false, ""
	}
	f.markMissingImagePathOrNode(LacksNode, lacking, cause, remedy)
	hasData := slices.ContainsFunc(a.Mounts, func(m state.DataMount) bool { return !m.ReadOnly && !m.Shared })
	switch hasRun := slices.ContainsFunc(unplaced, func(t state.PlannedTask) bool { return t.FormerNodeID != "" }); {
	case len(inactive) > 0 && unplanned == nil:
		f.State = Waits
	case !a.IsToRun(): // a global service without nodes
		f.Lack = ""
	case hasData && hasRun: // only replicas that had data count, since more replicas than nodes are often intended
		f.Lack, f.Lacking = LacksNode, lacking
	}
	return true
}

// missingPlugins returns the plugins that a service's eligible nodes lack, if the swarm reports a missing plugin. The
// swarm's own message names neither the plugin nor the node.
func (j *judge) missingPlugins(a *state.Application) (shortage placement.PluginShortage) {
	if !missingPluginPattern.MatchString(a.Failure) {
		return shortage
	}
	for _, n := range j.nodesMatchingConstraints(a) {
		if n.TakesTasks() {
			shortage.Add(j.nodeName(n), placement.MissingPlugins(a, n.Description))
		}
	}
	return shortage
}

// describeUnavailableNode returns the cause and the remedy for a service that waits for node n, which is down, drained
// or paused.
func (j *judge) describeUnavailableNode(n *state.SwarmNode) (cause, remedy string) {
	name, block := j.nodeName(n), j.DeclaredNodesByID[n.ID]
	if host := j.ReplacementNameByLostID[n.ID]; host != "" && n.Down() {
		return "it is waiting for " + name + ", which is down",
			"The host " + host + " is not in a swarm. To join it: requeen apply"
	}
	if n.Down() && !j.isInactiveAsDeclared(n) {
		remedy = state.ReplaceLostHostAdvice(name)
		if j.DeclaredNodesByID != nil && block.Name == "" { // the node is not declared
			remedy = fmt.Sprintf("If it is gone for good, "+
				"add replaces = [%q] to the block of its replacement, and then: requeen apply", name)
		}
		return "it is waiting for " + name + ", which is down", "Bring " + name + " back. " + remedy
	}
	cause = "it is waiting for " + name + ", which is drained"
	if !n.Drained() {
		cause = "it is waiting for " + name + ", which is paused"
	}
	switch current := j.st.NodeInMaintenance(); {
	case current != nil && current.NodeID == n.ID:
		return "it waits for " + name + ", which is in maintenance", FinishMaintenanceRemedy
	case j.DeclaredNodesByID != nil && block.Name == "":
		return cause, "To make the node active again, on a manager: docker node update --availability active " + n.ID
	case block.Availability == "active":
		return cause, "To make the node active, as the configuration declares: requeen apply"
	}
	return cause, ActivateDeclaredNodeRemedy(name)
}

// FinishMaintenanceRemedy is the remedy for a service that waits for a node in maintenance.
const FinishMaintenanceRemedy = "To finish the maintenance: requeen apply. " +
	"To only bring the node back: requeen apply -reboot=cancel"

// ActivateDeclaredNodeRemedy returns the remedy for a service that waits for a declared node which is drained or paused.
func ActivateDeclaredNodeRemedy(node string) string {
	return fmt.Sprintf(`Set availability = "active" in node %q, and then: requeen apply`, node)
}

// missingMountPath returns the mounted path that a service's error message mentions, or "" if it mentions none.
func missingMountPath(a *state.Application) string {
	fields := strings.FieldsFunc(a.Failure, func(r rune) bool { return strings.ContainsRune(` :,"`, r) })
	for _, m := range a.Mounts {
		if dir := m.Directory(); dir != "" && slices.Contains(fields, dir) {
			return dir
		}
	}
	return ""
}
