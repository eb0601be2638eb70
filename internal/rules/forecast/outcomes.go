package forecast

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Result is the forecast for one service, together with the facts on which the planner bases its decisions.
type Result struct {
	// Forecast is the part that a plan shows. Its Outcome is "" if the service is unaffected.
	document.Forecast
	Service *state.Application
	// IsCausedByChanges is set if the simulated changes cause the outcome, and unset for a problem that existed before.
	IsCausedByChanges bool
	// CausingStepID is the ID of the plan step that causes the outcome, or 0 if no step does.
	CausingStepID int
	// HomeNodes lists the nodes that hold the data which the service lacks or waits for.
	HomeNodes []*Node
	// NodesWithoutData lists the nodes on which the service may start without its data.
	NodesWithoutData []*Node
	// NodeWithAllData is a node that has all of the service's data after the changes, and to which the service can be
	// constrained. It is nil if there is no such node.
	NodeWithAllData *Node
	// NewestBackupID is the ID of the newest backup that has the affected data, or "" if no backup has it.
	NewestBackupID string
	// SourceIDsInBackup lists the source IDs under which the backup stores the affected data.
	SourceIDsInBackup []string
	// HasDataToLose is set if a service with a problem has data to lose, even if Data is empty because the node with that
	// data is not known.
	HasDataToLose bool
	// LeavesDataBehind is set if the changes permanently take the service from a running node that holds its data, and
	// no other node gets that data.
	LeavesDataBehind bool
	// HasContainerBoundData is set if some of the affected data is deleted together with the service's container.
	HasContainerBoundData bool
	// MayLoseContainerWrites is set if the changes may end a task whose writes exist only in its container.
	MayLoseContainerWrites bool
	// ConstrainedToNode identifies the node to which requeen constrains the service after the changes, or is "" for none.
	ConstrainedToNode state.Home

	service *service
	// remedies lists all remedies for a service that runs without its data.
	remedies []string
}

// UnsatisfiedConstraints returns the service's own placement constraints that node n does not satisfy.
func (r Result) UnsatisfiedConstraints(n *Node) []string { return r.service.unsatisfiedConstraints(n) }

// NamesForTakesAttribute returns the names to write into a node's takes attribute in order to move the service. That is
// the service's own name or, if other services share its data, the application names of all those services.
func (r Result) NamesForTakesAttribute() []string {
	s := r.service
	sharers := lists.Filter(s.world.services, func(o *service) bool {
		return o != s && slices.ContainsFunc(s.tasks, func(t *task) bool {
			d := s.dataOfTask(t)
			hasSameHome := func(other *task) bool { return o.dataOfTask(other).homeNode == d.homeNode }
			return slices.ContainsFunc(d.locations, o.mountsLocation) && slices.ContainsFunc(o.tasks, hasSameHome)
		})
	})
	if len(sharers) == 0 {
		return []string{r.Name}
	}
	return lists.SortedUnique(lists.Map(append(sharers, s), (*service).applicationName))
}

// IsAnyDataRestored reports whether a step restores any of the service's data.
func (r Result) IsAnyDataRestored() bool { return len(r.service.ownRestoreSteps()) > 0 }

// IsDataUnrecoverable reports whether the service's data can't be recovered: no backup has it, and every node that held it is
// lost and has a successor in the configuration.
func (r Result) IsDataUnrecoverable() bool {
	mayReturn := func(n *Node) bool { return !n.wasLostBeforeChanges || r.service.world.Successor(n) == nil }
	return r.NewestBackupID == "" && !slices.ContainsFunc(r.HomeNodes, mayReturn)
}

// ServiceResults returns the forecast for each service, sorted by name. It includes jobs and services without tasks only if
// they have an outcome.
func (w *World) ServiceResults() []Result {
	return lists.Filter(lists.Map(w.services, (*service).forecastResult), func(r Result) bool {
		return !r.service.isAtZeroOrFinished && !r.Service.IsJob() || r.Outcome != ""
	})
}

// AffectedServiceResults returns the results for the services that the simulated changes affect.
func (w *World) AffectedServiceResults() []Result {
	return lists.Filter(w.ServiceResults(), func(r Result) bool { return r.IsCausedByChanges })
}

// ContainerForecasts returns the forecasts for the standalone containers that the simulated changes affect.
func (w *World) ContainerForecasts() []document.Forecast { return w.containerForecasts }

// SortWorstOutcomeFirst sorts forecasts in place and returns them: the worst outcome first, and then by application and name.
func SortWorstOutcomeFirst(list []document.Forecast) []document.Forecast {
	slices.SortStableFunc(list, func(a, b document.Forecast) int {
		return cmp.Or(
			slices.Index(document.Outcomes, a.Outcome)-slices.Index(document.Outcomes, b.Outcome),
			cmp.Compare(a.Application, b.Application),
			cmp.Compare(a.Name, b.Name),
		)
	})
	return list
}

// forecastResult compares the service before and after the simulated changes, and returns its forecast.
func (s *service) forecastResult() Result {
	before, after, replicas := s.originalNodes(), s.possibleCurrentNodes(), s.tasksForDataCheck()
	r := Result{Service: s.Application, CausingStepID: s.lastChangeStepID, ConstrainedToNode: s.constrainedToNode, service: s,
		Forecast: document.Forecast{Name: s.Name, Application: s.applicationName(), Before: nodeNames(before),
			After: nodeNames(after)}}
	switch {
	case s.waitsForExcludedData:
		r.Outcome, r.After, r.IsCausedByChanges = document.Stops, nil, true
		r.Text = "stays stopped, because its data is excluded and is missing."
		return r
	case s.IsJob() && s.definitionBackupID == "":
		r.setJobOutcome()
		return r
	case s.isAtZeroOrFinished && s.definitionBackupID == "":
		r.setOutcomeForTasklessService()
		if r.Outcome == "" && len(after) > 0 {
			r.Outcome, r.IsCausedByChanges = document.Starts, true
			r.Text = fmt.Sprintf("has finished, and runs once on %s.", words.Some(r.After))
		}
		return r
	}
	r.IsCausedByChanges = s.hasHadTaskEnded || !slices.Equal(before, after)
	mountedLate := s.sourceIDsMountedAfterStart(r.Before)
	r.MayLoseContainerWrites = s.hasHadTaskEnded && len(mountedLate) > 0
	parted := lists.Filter(replicas, func(t *task) bool { return len(t.nodesWithoutData) > 0 })
	restores := lists.Filter(s.ownRestoreSteps(), func(o restoreStep) bool {
		d := o.step.DataRestore
		mayBeKept := o.mayKeepExistingData() && len(before) > 0
		return !mayBeKept && (d.Dump != nil || slices.Contains(r.After, o.nodeName) || slices.Contains(d.Services, s.Name))
	})
	switch {
	case s.isLeftAtZeroByPlan:
		r.Outcome, r.After, r.IsCausedByChanges, r.Text = document.Stops, nil, true, "is scaled to 0."
	case len(parted) > 0:
		r.setWithoutDataOutcome(parted)
	case s.definitionBackupID != "" && len(restores) == 0:
		r.Outcome, r.IsCausedByChanges, r.Text = document.Restored, true, "starts as it was in backup "+s.definitionBackupID+"."
	case len(after) == 0 && s.definitionBackupID == "":
		r.setDownOutcome(replicas)
	case len(restores) > 0:
		r.setRestoredOutcome(restores)
	case r.detectMisplacement(), r.detectMissingReplicas(replicas): // Each of these fills in the result if it returns true.
	case r.IsCausedByChanges:
		r.setRescheduledOutcome(before, after, replicas)
	}
	gained := lists.Filter(after, func(n *Node) bool { return !slices.Contains(before, n) })
	if len(gained) > 0 {
		r.Unjudged = s.undecidablePlacementRules(gained)
	}
	r.addPluginAdvice(gained)
	if r.MayLoseContainerWrites && r.Outcome != "" {
		r.Text += " It loses what it has written to " + words.Some(mountedLate) + ", which was mounted after its start."
	}
	if r.IsCausedByChanges && s.isUpdating() {
		r.Unjudged = append(r.Unjudged, "its update in progress")
	}
	if r.IsCausedByChanges && s.IsBetweenRuns() && r.Outcome != "" && r.Outcome != document.Stops && !r.Outcome.IsTrouble() {
		r.Text += " Its task may run again before its restart delay has passed."
	}
	r.IsForced = s.mayGetForcedUpdate && r.Outcome != ""
	if r.IsForced {
		cause := "If its restart policy does not replace the task"
		if slices.ContainsFunc(s.Tasks, state.PlannedTask.IsSlowToReplace) {
			cause = "If its restart policy does not replace the task immediately"
		}
		r.Text += " " + cause + ", requeen replaces all its tasks."
		if s.StartsFirst && applications.HasWritablePersistentMounts(s.Application) {
			r.Text += " The service has data, so each old task stops first, despite start-first."
		}
	}
	if r.LeavesDataBehind = r.permanentlyLeavesData(); r.LeavesDataBehind {
		r.IsCausedByChanges = true
	}
	return r
}

// permanentlyLeavesData reports whether the changes permanently take the service from a running node that holds its
// data. It returns false for a global service that selects no nodes, because each node's data is then meant to end with
// that node.
func (r *Result) permanentlyLeavesData() bool {
	s := r.service
	isOfEachNode := s.Mode == state.ModeGlobal && !placement.SelectsByLabelOrName(s.userConstraints) && len(r.After) > 0
	isParted := r.Outcome == document.WithoutData && r.IsCausedByChanges
	if isParted || r.NodeWithAllData != nil || isOfEachNode || s.world.isRecovery() {
		return false
	}
	losesNode := r.Outcome.IsTrouble() || r.Outcome == document.Stops
	return losesNode && slices.ContainsFunc(r.HomeNodes, func(n *Node) bool {
		if n.wasLostBeforeChanges {
			return false
		}
		didFit := len(placement.UnsatisfiedConstraints(s.world.cluster.Membership.SwarmEntryByID(n.ID), s.userConstraints)) == 0
		isRemoved := n.isOutOfSwarm && !s.world.hasRejoined(n)
		noLongerFits := didFit && len(s.unsatisfiedConstraints(n)) > 0
		return isRemoved || noLongerFits || r.HasContainerBoundData && r.IsCausedByChanges
	})
}

// FitsOtherThanDataNode reports whether a node other than NodeWithAllData satisfies the constraints of a replicated
// service, even if that node currently accepts no tasks.
func (r Result) FitsOtherThanDataNode() bool {
	s := r.service
	isOtherFit := func(n *Node) bool { return n != r.NodeWithAllData && !n.isOutOfSwarm && s.satisfiesConstraints(n) }
	return s.Mode == state.ModeReplicated && slices.ContainsFunc(s.world.nodes, isOtherFit)
}

// addAffectedData adds the data of the given tasks to the result: its source IDs, the nodes that hold it, its newest
// backup, and the node to which the service can be constrained.
func (r *Result) addAffectedData(tasks []*task) {
	s := r.service
	for _, t := range tasks {
		d := s.dataOfTask(t)
		if !r.HasDataToLose {
			node := t.lastNode
			if node == nil { // The mounts are then judged for a node about which nothing is known.
				node = &Node{}
			}
			r.HasDataToLose = len(d.locations) > 0 || d.homeNode == nil && len(s.dataLocations(t.slot, node)) > 0
		}
		for _, p := range d.locations {
			isLackingOn := func(n *Node) bool { return slices.Contains(s.dataMissingOn(t, n), p) }
			if len(t.nodesWithoutData) > 0 && !slices.ContainsFunc(t.nodesWithoutData, isLackingOn) {
				continue
			}
			r.Data = lists.AppendIfAbsent(r.Data, p.sourceID())
			r.HomeNodes = lists.AppendIfAbsent(r.HomeNodes, d.homeNode)
			r.HasContainerBoundData = r.HasContainerBoundData || p.endsWithContainer
			if c := s.world.backupToRestore(p, d.homeNode); c != nil {
				r.NewestBackupID = max(r.NewestBackupID, c.Backup.ID)
				r.SourceIDsInBackup = lists.AppendIfAbsent(r.SourceIDsInBackup, c.Data.ID())
			}
		}
	}
	if len(r.Data) > 0 && s.Mode != state.ModeGlobal {
		keepers := lists.Filter(s.world.nodes, func(n *Node) bool {
			hasAll := !slices.ContainsFunc(s.tasks, func(t *task) bool { return len(s.dataMissingOn(t, n)) > 0 })
			return !n.isOutOfSwarm && hasAll && len(s.unsatisfiedConstraints(n)) == 0
		})
		isUp := func(n *Node) bool { return !n.Down() }
		r.NodeWithAllData = cmp.Or(lists.Find(keepers, isUp), lists.Find(keepers, (*Node).WasLostBeforeChanges))
	}
}

// describeDataLocation returns a phrase that names the affected data and its location, such as "volume.pg, which is on
// w1".
func (r *Result) describeDataLocation() string {
	verb := words.Plural(len(r.Data), "is", "are")
	hasLostName := func(n *Node) bool { return n.Declared == nil && r.service.world.cluster.Membership.Node(n.Name) != nil }
	isAway := func(n *Node) bool {
		return n.wasLostBeforeChanges && r.service.world.cluster.Membership.RejoinedNodeByFormerID(n.ID) == nil
	}
	switch {
	case r.HasContainerBoundData:
		return words.Some(r.Data) + ", which " + verb + " deleted with its container"
	case len(r.HomeNodes) == 1 && strings.HasPrefix(r.HomeNodes[0].ID, emptiedHomePlaceholderPrefix):
		return fmt.Sprintf("%s, which %s removed from %s",
			words.Some(r.Data), words.Plural(len(r.Data), "was", "were"), r.HomeNodes[0].Name)
	case len(r.HomeNodes) == 1 && !r.HomeNodes[0].wasLostBeforeChanges && hasLostName(r.HomeNodes[0]):
		return fmt.Sprintf("%s, which %s on the old host of %s", words.Some(r.Data), verb, r.HomeNodes[0].Name)
	case !slices.ContainsFunc(r.HomeNodes, isAway):
		return fmt.Sprintf("%s, which %s on %s", words.Some(r.Data), verb, words.Some(nodeNames(r.HomeNodes)))
	case r.NewestBackupID == "":
		return fmt.Sprintf("%s, which %s on the lost node %s and in no backup",
			words.Some(r.Data), verb, words.Some(nodeNames(r.HomeNodes)))
	}
	return fmt.Sprintf("%s, which %s on the lost node %s and in backup %s",
		words.Some(r.Data), verb, words.Some(nodeNames(r.HomeNodes)), r.NewestBackupID)
}

// setWithoutDataOutcome fills in the result for a service whose given tasks may start on nodes without their data.
func (r *Result) setWithoutDataOutcome(tasks []*task) {
	r.addAffectedData(tasks)
	strays := map[*Node]bool{}
	r.CausingStepID = tasks[0].startWithoutDataStepID
	for _, t := range tasks {
		for _, n := range t.nodesWithoutData {
			strays[n] = true
			r.CausingStepID = min(r.CausingStepID, t.startWithoutDataStepID)
		}
	}
	r.Outcome, r.IsCausedByChanges, r.NodesWithoutData = document.WithoutData, true, sortedNodes(strays)
	// A recovered swarm replaces the tasks of its backup that no longer run.
	mayReturn := r.service.world.isRecovery() && r.NodeWithAllData != nil && r.service.isEligibleNode(r.NodeWithAllData)
	r.MayKeepData = mayReturn || !slices.ContainsFunc(tasks, (*task).lacksDataOnAllCandidates)
	r.Text = fmt.Sprintf("may start on %s without %s.",
		formatAlternativeNodes(nodeNames(r.NodesWithoutData)), r.describeDataLocation())
}

// lacksDataOnAllCandidates reports whether the task has candidate nodes, and all of them lack its data.
func (t *task) lacksDataOnAllCandidates() bool {
	return len(t.candidateNodes) > 0 && !slices.ContainsFunc(sortedNodes(t.candidateNodes), func(n *Node) bool {
		return !slices.Contains(t.nodesWithoutData, n)
	})
}

// setDownOutcome fills in the result for a service that has no task on any node after the changes.
func (r *Result) setDownOutcome(tasks []*task) {
	s := r.service
	r.addAffectedData(tasks)
	wanted := s.desiredTasks()
	r.Outcome, r.Text = document.NoNode, fmt.Sprintf("has no node, because %s.", s.explainNoNode(wanted))
	if s.Mode == state.ModeGlobal {
		r.NodeWithAllData = lists.Find(r.HomeNodes, func(n *Node) bool {
			return !n.isOutOfSwarm && s.satisfiesConstraints(n) && !r.HasContainerBoundData
		})
	}
	isStuck := slices.ContainsFunc(s.world.nodes, func(n *Node) bool { return s.taskMayStartOn(&task{}, n) })
	isGivenUp := len(wanted) > 0 && !slices.ContainsFunc(wanted, func(t *task) bool { return !t.getsNoReplacement })
	ended := lists.Find(wanted, func(t *task) bool { return t.getsNoReplacement && t.originalNode != nil })
	hasLivingKeeper := r.NodeWithAllData != nil && !r.NodeWithAllData.Down()
	isDownByPolicy := isGivenUp && (r.IsCausedByChanges || !isStuck && hasLivingKeeper)
	switch {
	case isDownByPolicy, isStuck && ended != nil: // In the second case, the other tasks are pending.
		r.Text = fmt.Sprintf("is down, because %s.", explainNoRestart(cmp.Or(ended, wanted[0])))
		r.Remedy = s.restartRemedy(wanted)
	case isGivenUp && isStuck: // The service keeps its data homes, as if it had 0 replicas.
		idle := Result{
			Forecast:          document.Forecast{Name: r.Name, Application: r.Application},
			Service:           r.Service,
			CausingStepID:     r.CausingStepID,
			ConstrainedToNode: r.ConstrainedToNode,
			service:           s,
		}
		r.Outcome, r.Text = "", ""
		idle.setOutcomeForTasklessService()
		if idle.Outcome != "" || !slices.ContainsFunc(r.HomeNodes, (*Node).WasLostBeforeChanges) {
			*r = idle
		}
	case isStuck: // The service is between two tasks, or lacks something that the simulation does not model.
		r.Outcome, r.Text = "", ""
	case r.NodeWithAllData != nil && s.isEligibleNode(r.NodeWithAllData): // A scheduler filter rejects the node with the data.
		r.Text += " It needs " + r.describeDataLocation() + "."
	case hasLivingKeeper:
		r.Outcome = document.Waits
		r.Text = fmt.Sprintf("is down until %s is active again, because it needs %s there.",
			r.NodeWithAllData.Name, words.Some(r.Data))
		wroteOnKeeper := func(h cluster.Home) bool {
			return slices.Contains(s.world.nodesOfHosts(h.MisplacedHosts), r.NodeWithAllData)
		}
		if slices.ContainsFunc(s.dataHomes(), wroteOnKeeper) {
			r.Text = fmt.Sprintf("is down until %s is active again, because its latest writes to %s are there.",
				r.NodeWithAllData.Name, words.Some(r.Data))
		}
	case len(r.Data) > 0 && (r.NodeWithAllData != nil || s.constrainedToNode != ""):
		r.Outcome, r.Text = document.Waits, fmt.Sprintf("is down, because it needs %s.", r.describeDataLocation())
	case len(r.Data) > 0:
		r.Text += " It needs " + r.describeDataLocation() + "."
	}
}

// setRestoredOutcome fills in the result for a service that gets data from a backup through the given steps.
func (r *Result) setRestoredOutcome(list []restoreStep) {
	r.Outcome, r.IsCausedByChanges, r.Data = document.Restored, true, restoredSourceIDs(list)
	step, when := list[0].step, ""
	if step.Origin != nil {
		when = " as of " + document.RestoredTimeWords(step.Origin.TakenAt, step.Replays())
	}
	if len(r.After) == 0 { // The plan creates the service.
		r.After = lists.SortedUnique(lists.Map(list, func(o restoreStep) string { return o.nodeName }))
	}
	r.Text = fmt.Sprintf("runs on %s with %s%s. Later writes are lost.",
		r.service.formatNodeNames(r.After), words.Some(r.Data), when)
	if occupied := lists.Filter(list, restoreStep.mayKeepExistingData); len(occupied) > 0 {
		r.Text += fmt.Sprintf(" If %s already holds data, the service keeps that data instead.",
			strings.Join(restoredSourceIDs(occupied), " or "))
	}
	if step.Kind == document.RestoreFiles {
		r.Text = fmt.Sprintf("keeps running, and gets files of %s back%s.", words.Some(r.Data), when)
	}
}

// mayKeepExistingData reports whether the step may leave the existing data in place, because it restores only into an
// empty target and the target is not known to be empty.
func (o restoreStep) mayKeepExistingData() bool {
	return o.step.Kind == document.RestoreVolume && !o.step.DataRestore.Replace && !o.step.DataRestore.Gone
}

// setRescheduledOutcome fills in the result for a service that starts, restarts or moves, and runs with all its data
// afterwards.
func (r *Result) setRescheduledOutcome(before, after []*Node, replicas []*task) {
	s := r.service
	left := lists.Filter(r.Before, func(name string) bool { return !slices.Contains(r.After, name) })
	gained := lists.Filter(after, func(n *Node) bool { return !slices.Contains(before, n) })
	switch {
	case len(left) > 0 && s.Mode == state.ModeGlobal:
		r.addAffectedData(lists.Filter(replicas, func(t *task) bool {
			return len(t.candidateNodes) == 0 && t.originalNode != nil
		}))
		r.Outcome, r.Text = document.Stops, fmt.Sprintf("stops on %s, and runs on %s.", words.Some(left), words.Some(r.After))
		if len(r.Data) > 0 {
			r.Text += fmt.Sprintf(" It leaves %s behind.", words.Some(r.Data))
		}
	case len(left) > 0:
		r.Outcome, r.Text = document.Restarts,
			fmt.Sprintf("leaves %s, and restarts on %s", words.Some(left), s.formatNodeNames(r.After))
		if !r.MayLoseContainerWrites {
			r.Text += " with nothing to lose"
		}
		r.Text += "."
	case s.hasHadTaskEnded && len(before) > 0:
		r.Outcome, r.Text = document.Restarts, fmt.Sprintf("restarts on %s.", s.formatNodeNames(r.After))
	default:
		r.Outcome, r.Text = document.Starts, fmt.Sprintf("starts on %s.", s.formatNodeNames(nodeNames(gained)))
	}
	if c := r.Replicas; c != nil && c.Least < c.Wanted {
		r.Text += " It " + r.describeReplicaCount() + "."
	}
	unable := lists.Filter(gained, func(n *Node) bool { return !s.mayHaveBindPathsAndImage(n) })
	if len(unable) > 0 {
		r.Text += " But " + s.describeMissingPathOrImage(unable) + "."
	}
}

// formatNodeNames formats the names of the nodes that run the service: as a list if it runs on all of them, and as
// alternatives if the scheduler chooses among them.
func (s *service) formatNodeNames(list []string) string {
	isRescheduled := func(t *task) bool { return t.needsScheduling }
	if s.Mode == state.ModeGlobal || len(s.tasks) > 1 && !slices.ContainsFunc(s.tasks, isRescheduled) {
		return words.Some(list)
	}
	return formatAlternativeNodes(list)
}

// formatAlternativeNodes formats node names as alternatives, such as "m1, m2 or w1". It only counts the nodes if there are
// more than four.
func formatAlternativeNodes(list []string) string {
	const most = 4
	switch last := len(list) - 1; {
	case last < 1:
		return strings.Join(list, "")
	case last < most:
		return strings.Join(list[:last], ", ") + " or " + list[last]
	}
	return fmt.Sprintf("one of %d nodes", len(list))
}

// nodeNames returns the sorted, distinct names of the nodes.
func nodeNames(nodes []*Node) []string {
	return lists.SortedUnique(lists.Map(nodes, func(n *Node) string { return n.Name }))
}

// restoredSourceIDs returns the sorted, distinct IDs of the sources that the steps restore.
func restoredSourceIDs(list []restoreStep) []string {
	return lists.SortedUnique(lists.Map(list, func(r restoreStep) string {
		return r.step.DataRestore.Kind + "." + r.step.DataRestore.Name
	}))
}

// ContainersOnLostNodes returns a result for each standalone container that, according to the newest full backup, ran on a
// node that is now lost. It ignores nodes that the swarm no longer lists.
func (w *World) ContainersOnLostNodes() (list []Result) {
	b := w.cluster.History.NewestUsableBackup(func(b *state.Backup) bool { return !b.IsPartial() })
	if b == nil {
		return nil
	}
	for _, c := range b.Containers {
		home := w.nodesByID[c.NodeID]
		if home == nil || !home.wasLostBeforeChanges || !c.Running {
			continue
		}
		if isUnlisted := home.isOutOfSwarm && home.Status == ""; isUnlisted {
			continue
		}
		w.adoptNameFromBackup(home)
		f := document.Forecast{
			Name:        c.Name,
			Application: c.Application,
			Container:   true,
			Outcome:     document.NoNode,
			Data:        []string{c.ID()},
			Text:        fmt.Sprintf("has no node. It was on the lost node %s, and is in backup %s.", home.Name, b.ID),
		}
		list = append(list, Result{Forecast: f, HomeNodes: []*Node{home}, NewestBackupID: b.ID, service: &service{world: w}})
	}
	return list
}

// IsLostNodeUnreplaced reports whether the service has a problem because its data was on a lost node that is neither declared nor
// replaced by a declared node, although a backup has that data.
func (r Result) IsLostNodeUnreplaced() bool {
	isOrphan := func(n *Node) bool {
		return n.wasLostBeforeChanges && n.Declared == nil && r.service.world.Successor(n) == nil
	}
	return r.Outcome.IsTrouble() && r.NewestBackupID != "" && slices.ContainsFunc(r.HomeNodes, isOrphan)
}
