package shape

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// AddWorkloadForecast simulates the plan's steps, and records in the plan what they do to each service and container. It does
// nothing for a stage of a move, a maintenance, or a recovery that creates a new cluster. Those make their own.
func (p *Planner) AddWorkloadForecast() {
	isStage := p.Plan.Move != nil && p.Plan.Move.Stage != ""
	hasOwnForecast := p.Plan.Recovery.MakesCluster() || slices.ContainsFunc(p.Plan.Steps, document.Step.Maintains)
	if isStage || hasOwnForecast || len(p.Plan.Steps) == 0 && !p.hasComparedNodesAndSettings {
		return
	}
	p.SwarmAfterSteps = forecast.NewObservedWorld(p.Cluster).SimulateSteps(p.Plan.Steps)
	p.serviceForecasts = p.SwarmAfterSteps.ServiceResults()
	changesNodes := p.ChangesClusterShape() || p.Plan.Recovery != nil || p.RefusesNodeChanges()
	list := slices.Concat(p.restraints.forecastsOfRefusedChanges, p.SwarmAfterSteps.ContainerForecasts())
	for _, r := range p.serviceForecasts {
		isRefused := slices.ContainsFunc(p.restraints.forecastsOfRefusedChanges, func(f document.Forecast) bool {
			return f.Name == r.Name
		})
		// A global service may be meant for nodes that the swarm does not have.
		isDormant := r.Outcome == document.NoNode && r.Service.Mode == state.ModeGlobal && len(r.Before)+len(r.Data) == 0
		switch {
		case isRefused:
		case r.Outcome != "" && (r.IsCausedByChanges || changesNodes && !isDormant),
			r.Outcome == document.WithoutData && p.isResponsibleForPlacement():
			r.Remedy = cmp.Or(r.Remedy, p.unavailableDataNodeRemedy(r))
			list = append(list, r.Forecast)
			p.raiseRiskOfCausingStep(r)
		case changesNodes:
			p.Plan.Untouched++
		}
		if p.isResponsibleForPlacement() && !isRefused {
			p.reportServiceStaysDown(r)
			p.reportServiceWithoutData(r)
		}
	}
	p.Plan.Applications = forecast.SortWorstOutcomeFirst(list)
}

// raiseRiskOfCausingStep raises the risk of the step that causes a service's problem. If the step makes the service lose data or
// writes, it becomes destructive and needs an approval.
func (p *Planner) raiseRiskOfCausingStep(r forecast.Result) {
	if !r.IsCausedByChanges || !r.Outcome.IsTrouble() && !r.MayLoseContainerWrites || r.CausingStepID == 0 {
		return
	}
	step := &p.Plan.Steps[r.CausingStepID-1]
	switch {
	case !step.Shapes() && !step.OfRecovery(): // A restore has its own approvals.
	case r.MayLoseContainerWrites && r.Outcome != document.WithoutData:
		step.Risk = document.Destructive
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.DataLeftBehind, Step: r.CausingStepID,
			Text: r.Name + " " + r.Text, Remedy: "Save those files with docker cp, and then approve this code."})
	case r.Outcome == document.WithoutData && len(r.Data) > 0 && lists.Count(r.Data, p.AcceptsLossOf) == len(r.Data):
		p.Plan.GivenUp = append(p.Plan.GivenUp, r.Data...)
	case r.Outcome == document.WithoutData:
		step.Risk = document.Destructive
		p.Plan.GivenUp = append(p.Plan.GivenUp, r.Data...)
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.DataLeftBehind, Step: r.CausingStepID,
			Text: r.Name + " " + r.Text, Remedy: "To let the service start without its data, approve this code."})
		p.nameSurvivingCopies(r)
	case step.Risk == document.Safe:
		step.Risk = document.Interrupts
	}
}

// nameSurvivingCopies adds a hazard for each copy that another node still has of data whose home is lost. It may be better
// than nothing.
func (p *Planner) nameSurvivingCopies(r forecast.Result) {
	if !slices.ContainsFunc(r.HomeNodes, (*forecast.Node).WasLostBeforeChanges) {
		return
	}
	for _, old := range p.Cluster.Locator.UnusedCopiesOutsideHomes() {
		if !slices.Contains(r.Data, old.ID) {
			continue
		}
		node, measures := old.Node.Declared.Name, "could not be measured"
		if measured := old.Node.Host.Storage.Copy(old.ID); measured != nil && !measured.ChangedAt.IsZero() {
			measures = measured.Words()
		}
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.LeftAsItIs, Node: node,
			Text: fmt.Sprintf("%s does not get the older copy of %s on %s, which %s.", r.Name, old.ID, node, measures),
			Remedy: fmt.Sprintf("That copy is not deleted. To use it, first constrain the service to %s, and then: requeen apply %s",
				node, cmdline.Approve(diag.DataLeftBehind+":"+old.ID))})
	}
}

// unavailableDataNodeRemedy returns a remedy for a service that is down because the node with its data is unavailable. It
// returns "" if there is nothing to add to the service's forecast.
func (p *Planner) unavailableDataNodeRemedy(r forecast.Result) string {
	switch {
	case r.Outcome != document.Waits && r.Outcome != document.NoNode || len(r.HomeNodes) == 0:
		return ""
	case r.HomeNodes[0].WasLostBeforeChanges():
		return p.lostDataRemedy(r)
	case r.Outcome == document.Waits && canMoveViaTakesAttribute(r) &&
		!slices.Contains(p.restraints.nodeNamesAwaitingMove, r.HomeNodes[0].Name):
		text := fmt.Sprintf("To move it with its data instead, write takes = [%s] into another node's block.",
			strings.Join(words.Quoted(r.NamesForTakesAttribute()), ", "))
		if r.ConstrainedToNode != "" {
			text += " Redeploying the service removes requeen's placement constraint, " +
				"and the service then starts without its data."
		}
		return text
	}
	return ""
}

// lostDataRemedy returns the remedy for a service whose data was on a lost node.
func (p *Planner) lostDataRemedy(r forecast.Result) string {
	home := r.HomeNodes[0]
	heir := p.SwarmAfterSteps.Successor(home)
	startsElsewhere := len(r.NodesWithoutData) > 0 &&
		!slices.ContainsFunc(r.NodesWithoutData, func(n *forecast.Node) bool { return n.Declared == heir })
	switch pins := placement.SingleNodeConstraints(r.Service.Constraints); {
	case heir == nil && home.Declared != nil:
		return "Bring " + home.Name + " back. " + state.ReplaceLostHostAdvice(home.Declared.Declared.Name)
	case heir == nil:
		return fmt.Sprintf("Bring %s back. If it is gone for good, "+
			"write replaces = [%[1]q] into the block of the node that takes its place.", home.Name)
	case startsElsewhere && len(pins) > 0: // A restore on the successor would not reach the service.
		return "To constrain it to the node with its data, on a manager: " +
			health.PinToNodeCommand(p.Cluster.Observed, r.Service, &home.SwarmNode)
	case r.Outcome == document.NoNode && heir.Entry != nil && len(placement.UnsatisfiedConstraints(heir.Entry, pins)) > 0:
		unsatisfied := placement.UnsatisfiedConstraints(heir.Entry, pins)
		return health.ReplaceNodeConstraintRemedy(p.Cluster.Observed, r.Name, unsatisfied, heir.Entry)
	case r.Outcome == document.NoNode:
		text := fmt.Sprintf("Give %s, which takes the place of %s, the labels and the role that the service needs. ",
			heir.Declared.Name, home.Name)
		return strings.TrimSpace(text + p.Cluster.Drift.NeededLabelAdvice(heir, r.Service.Constraints))
	case r.NewestBackupID == "":
		return "To start it empty: " + excludeDataCommand(r)
	}
	return fmt.Sprintf("To restore the data on %s: %s",
		heir.Declared.Name, p.OfferLostData(cmdline.ApplyRestore(r.NewestBackupID, r.SourceIDsInBackup...)))
}

// excludeDataCommand returns the command that lets the given services start without their data.
func excludeDataCommand(results ...forecast.Result) string {
	var ids []string
	for _, r := range results {
		ids = lists.AppendIfAbsent(ids, r.Data...)
	}
	return selection.GiveUpCommand(ids)
}

// reportServiceStaysDown adds an unmet goal for a service that remains down after the plan. That is the case if requeen
// has constrained it to a node that is unavailable although the configuration does not say so, or if it does not start
// after its lost node has been replaced or removed.
func (p *Planner) reportServiceStaysDown(r forecast.Result) {
	if r.Outcome != document.Waits && r.Outcome != document.NoNode {
		return
	}
	isAsDeclared := p.isUnavailableOnPurpose(r.NodeWithAllData)
	hasHeir := len(r.HomeNodes) > 0 && r.HomeNodes[0].WasLostBeforeChanges() && p.SwarmAfterSteps.Successor(r.HomeNodes[0]) != nil
	isExplained := slices.ContainsFunc(p.Plan.Unmet, func(u cluster.Unmet) bool {
		return u.Fails && u.About.Aspect == cluster.InSwarm
	})
	fails := hasHeir || r.IsLostNodeUnreplaced() && p.ChangesClusterShape()
	if isAsDeclared || r.ConstrainedToNode == "" && !fails || isExplained {
		return
	}
	u := cluster.Unmet{
		Code:   diag.ServiceWaits,
		About:  cluster.Goal{Subject: r.Name, Value: "run " + r.Name},
		Reason: r.Name + " " + r.Text,
		Remedy: p.unavailableDataNodeRemedy(r),
		Fails:  fails,
	}
	if r.NodeWithAllData != nil && !r.NodeWithAllData.Down() {
		u.Remedy = fmt.Sprintf("Make %s active again. On a manager: docker node update --availability active %s",
			r.NodeWithAllData.Name, p.Cluster.Membership.UniqueHostnameOrID(&r.NodeWithAllData.SwarmNode))
		if r.NodeWithAllData.Declared != nil {
			u.Remedy = health.ActivateDeclaredNodeRemedy(r.NodeWithAllData.Name)
		}
		if current := p.Cluster.Observed.NodeInMaintenance(); current != nil && current.NodeID == r.NodeWithAllData.ID {
			u.Remedy = health.FinishMaintenanceRemedy
		}
	}
	u.Remedy = cmp.Or(u.Remedy, diag.Remedy(diag.ServiceWaits))
	p.Plan.Unmet = slices.Insert(p.Plan.Unmet, len(p.Plan.Unmet)-len(p.UnresolvedConfigDifferences), u.Worded())
}

// isUnavailableOnPurpose reports whether a service may wait for node n without that being a problem: the node's changes
// are postponed, or it is up and its block sets its availability. It returns false if n is nil.
func (p *Planner) isUnavailableOnPurpose(n *forecast.Node) bool {
	if n == nil {
		return false
	}
	if slices.Contains(p.restraints.nodeNamesAwaitingMove, n.Name) {
		return true
	}
	return !n.Down() && n.Declared != nil && n.Declared.Declared.Availability != ""
}

// reportServiceWithoutData adds an unmet goal for a service that already runs without its data, and still does after
// the plan.
func (p *Planner) reportServiceWithoutData(r forecast.Result) {
	if r.Outcome != document.WithoutData || r.IsCausedByChanges || len(r.Data) == 0 && !r.HasDataToLose ||
		p.InitialServiceHealth(r.Name).State != health.WithoutData {
		return
	}
	u := cluster.Unmet{
		Code:   diag.DataLeftBehind,
		About:  cluster.Goal{Value: "run " + r.Name + " with its data"},
		Reason: r.Name + " " + r.Text,
		Remedy: r.Remedy,
		Fails:  true,
	}
	p.Plan.Unmet = slices.Insert(p.Plan.Unmet, len(p.Plan.Unmet)-len(p.UnresolvedConfigDifferences), u.Worded())
}

// NodeChangePrecautions holds the precautions that keep node changes from separating a service from its data. plan.Build derives
// them from the forecast of a draft plan, and then plans again with them.
type NodeChangePrecautions struct {
	// constraintChangeByService maps the name of a service to the change of its placement constraint that must precede the node
	// changes.
	constraintChangeByService map[string]dataNodeConstraintChange
	// nodeNamesAwaitingMove lists the names of the nodes that stay unchanged until a declared move has taken their data away.
	nodeNamesAwaitingMove []string
	// refusalsOfAllNodeChanges lists the reasons why the plan changes no node at all.
	refusalsOfAllNodeChanges []cluster.Unmet
	// forecastsOfRefusedChanges holds the forecasts of what the refused node changes would have done to the services.
	forecastsOfRefusedChanges []document.Forecast
}

// dataNodeConstraintChange is a planned change of the placement constraint with which requeen keeps a service on the node with
// its data.
type dataNodeConstraintChange struct {
	// dataNode identifies the node to which the service is constrained, or is "" to remove the constraint.
	dataNode state.Home
	reason   string
}

// PrecautionsForReplanning returns the current restraints, plus any further ones that the plan's forecast shows to be
// needed. isNew is true if there are further ones, in which case the plan has to be made again.
func (p *Planner) PrecautionsForReplanning() (next NodeChangePrecautions, isNew bool) {
	next = NodeChangePrecautions{constraintChangeByService: maps.Clone(p.restraints.constraintChangeByService),
		nodeNamesAwaitingMove: slices.Clone(p.restraints.nodeNamesAwaitingMove)}
	if !p.isResponsibleForPlacement() || p.SwarmAfterSteps == nil || p.nodeChangeBlocker().Reason != "" {
		return next, false
	}
	if next.constraintChangeByService == nil {
		next.constraintChangeByService = map[string]dataNodeConstraintChange{}
	}
	var refused []forecast.Result
	awaitsReplaces := func(r forecast.Result) bool {
		return r.IsLostNodeUnreplaced() && !p.isAllowedToStartWithoutData(r) && p.findJoiningSuccessor(r) != nil
	}
	for _, r := range p.serviceForecasts {
		_, wasTried := p.restraints.constraintChangeByService[r.Name]
		canBeTied := !wasTried && r.NodeWithAllData != nil && !r.NodeWithAllData.Down() &&
			!r.Service.NoPlacement && !r.Service.IsHalfUpdated()
		isParted := r.Outcome == document.WithoutData && r.IsCausedByChanges
		mayStrayLater := r.Outcome == document.Waits && r.IsCausedByChanges && r.FitsOtherThanDataNode()
		switch {
		case !r.Outcome.IsTrouble() && !r.LeavesDataBehind || p.isManagedByAnotherRun(r):
		case p.isAllowedToStartWithoutData(r):
			if r.ConstrainedToNode != "" && !wasTried {
				next.constraintChangeByService[r.Name] = dataNodeConstraintChange{
					reason: fmt.Sprintf("Lets %s start on any node that its own constraints allow.", r.Name),
				}
			}
		case r.IsCausedByChanges && p.hasDeclaredMove(r):
			next.nodeNamesAwaitingMove = lists.AppendIfAbsent(next.nodeNamesAwaitingMove, r.HomeNodes[0].Name)
		case canBeTied && (isParted || mayStrayLater || r.ConstrainedToNode != "" &&
			!r.ConstrainedToNode.Is(&r.NodeWithAllData.SwarmNode)):
			next.constraintChangeByService[r.Name] = dataNodeConstraintChange{r.NodeWithAllData.ConstraintValue(), fmt.Sprintf(
				"Constrains %s to %s, so that it can't start on a node without %s. "+
					"The constraint is removed once the service runs there again.",
				r.Name, r.NodeWithAllData.Name, words.Some(r.Data))}
		case isParted && !r.IsDataUnrecoverable(), r.LeavesDataBehind, awaitsReplaces(r):
			refused = append(refused, r)
		}
	}
	refused = append(refused, lists.Filter(p.SwarmAfterSteps.ContainersOnLostNodes(), awaitsReplaces)...)
	if len(next.nodeNamesAwaitingMove) > len(p.restraints.nodeNamesAwaitingMove) {
		// The other restraints may be needed only for the changes that are now postponed.
		return NodeChangePrecautions{nodeNamesAwaitingMove: next.nodeNamesAwaitingMove}, true
	}
	if next.refusalsOfAllNodeChanges = p.nodeChangeRefusals(refused); len(next.refusalsOfAllNodeChanges) > 0 {
		for _, r := range refused {
			r.Refused = true
			next.forecastsOfRefusedChanges = append(next.forecastsOfRefusedChanges, r.Forecast)
		}
		return next, true
	}
	return next, len(next.constraintChangeByService) > len(p.restraints.constraintChangeByService)
}

// isResponsibleForPlacement reports whether the plan is responsible for where the services run. A plan that is limited
// by -target is responsible only if it changes a node, or refuses to.
func (p *Planner) isResponsibleForPlacement() bool {
	return p.hasComparedNodesAndSettings && (!p.IsLimitedByTargetFlag() || p.ChangesClusterShape() || p.RefusesNodeChanges())
}

// isManagedByAnotherRun reports whether the plan leaves a service alone, and another active run or an interrupted
// restore decides where it starts.
func (p *Planner) isManagedByAnotherRun(r forecast.Result) bool {
	s := p.Cluster.Observed.Swarm.Service(r.Name)
	if r.IsCausedByChanges {
		return false
	}
	if cluster.ActiveLock(p.Cluster.Observed) != nil {
		return true
	}
	return s != nil && (s.Waits != "" || s.Scale != "" && !s.ScaledBack)
}

// isAllowedToStartWithoutData reports whether a change that parts a service from its data is planned instead of refused,
// because it has none or because -exclude names all of it. Only an approval of RQ188 then gives the data up.
func (p *Planner) isAllowedToStartWithoutData(r forecast.Result) bool {
	if len(r.Data) == 0 {
		return !r.HasDataToLose
	}
	homeName := r.HomeNodes[0].Name
	return p.excludesAllSources(r.Data, homeName) ||
		len(r.SourceIDsInBackup) > 0 && p.excludesAllSources(r.SourceIDsInBackup, homeName)
}

// excludesAllSources reports whether -exclude names each of the source IDs, either alone or with the node as its suffix.
func (p *Planner) excludesAllSources(ids []string, node string) bool {
	return !slices.ContainsFunc(ids, func(id string) bool {
		return !state.AnyPatternMatchesID(p.In.Exclude, id) && !state.AnyPatternMatchesID(p.In.Exclude, id+"@"+node)
	})
}

// hasDeclaredMove reports whether another node's takes attribute declares a move of the service and its data. It
// returns false if the changes of the node with the data are already postponed.
func (p *Planner) hasDeclaredMove(r forecast.Result) bool {
	if !canMoveViaTakesAttribute(r) || r.HomeNodes[0].Declared == nil ||
		slices.Contains(p.restraints.nodeNamesAwaitingMove, r.HomeNodes[0].Name) {
		return false
	}
	return slices.ContainsFunc(p.Cluster.Membership.Nodes, func(n *cluster.Node) bool {
		takes := slices.Contains(n.Declared.Takes, r.Name) || slices.Contains(n.Declared.Takes, r.Application)
		return takes && n != r.HomeNodes[0].Declared && (n.Entry == nil || !n.Entry.Down())
	})
}

// canMoveViaTakesAttribute reports whether the takes attribute can move a service. It can if the service is replicated, and its
// tasks and all its data are on one node that is not lost.
func canMoveViaTakesAttribute(r forecast.Result) bool {
	isOtherNode := func(name string) bool { return name != r.HomeNodes[0].Name }
	isOnOneNode := len(r.HomeNodes) == 1 && !slices.ContainsFunc(r.Before, isOtherNode)
	return r.Service.Mode == state.ModeReplicated && isOnOneNode && !r.HomeNodes[0].WasLostBeforeChanges()
}

// ConfigWithoutPostponedChanges returns a configuration in which the postponed nodes keep their observed role,
// availability, address and labels. Newly declared labels are still added at once, because data may also move to those
// nodes.
func (r NodeChangePrecautions) ConfigWithoutPostponedChanges(cfg *schema.Config, st *state.State) *schema.Config {
	if len(r.nodeNamesAwaitingMove) == 0 {
		return cfg
	}
	now, next := cluster.Join(cfg, st), *cfg
	next.Nodes = lists.Map(cfg.Nodes, func(d schema.Node) schema.Node {
		if n := now.Membership.Node(d.Name); slices.Contains(r.nodeNamesAwaitingMove, d.Name) {
			d.Role = n.Entry.Role
			d.Availability = ""
			d.Address = cmp.Or(n.OtherAddress(), d.Address)
			if d.Labels = maps.Clone(d.Labels); d.Labels != nil {
				maps.Copy(d.Labels, cluster.Unmarked(n.Entry.Labels))
			}
		}
		return d
	})
	return &next
}

// AnnouncePostponedNodes adds a note to the plan that names the nodes whose changes wait for the cut-over. If the plan has
// no move, the note becomes an unmet goal.
func (p *Planner) AnnouncePostponedNodes() {
	if len(p.restraints.nodeNamesAwaitingMove) == 0 {
		return
	}
	text := fmt.Sprintf("The changes to %s are postponed until the data on %[1]s has moved.",
		words.Some(p.restraints.nodeNamesAwaitingMove))
	if m := p.Plan.Move; m != nil {
		m.Ahead = text + " " + m.Ahead
		return
	}
	p.AddUnmetGoal(dataSeparationRefusal("change "+words.Some(p.restraints.nodeNamesAwaitingMove), text,
		"To move the data: requeen apply -cut-over"))
}

// addDataNodeConstraintSteps adds the steps that constrain services to the nodes with their data, or remove such constraints.
// They run before any node is changed.
func (s *changePlanner) addDataNodeConstraintSteps() {
	for _, name := range slices.Sorted(maps.Keys(s.restraints.constraintChangeByService)) {
		if t, via := s.restraints.constraintChangeByService[name], s.Cluster.Quorum.PreferredManager(); via != nil {
			s.addStepOnNode(via, document.Step{
				Kind:           document.TieService,
				Risk:           document.Safe,
				TimeoutSeconds: draft.Seconds(hosts.NodeTimeout),
				Tie:            &document.Tie{Service: name, Home: t.dataNode},
			}, "%s", t.reason)
		}
	}
}

// addServiceWaitStep adds a step that waits for the services which the node changes start or restart. That step also
// removes the placement constraints that requeen has added to them.
func (s *changePlanner) addServiceWaitStep() {
	via := s.throughAtEnd()
	if via == nil || !s.ChangesClusterShape() {
		return
	}
	var names []string
	for _, r := range forecast.NewObservedWorld(s.Cluster).SimulateSteps(s.Plan.Steps).AffectedServiceResults() {
		isByShape := r.CausingStepID > 0 && s.Plan.Steps[r.CausingStepID-1].Shapes() &&
			s.Plan.Steps[r.CausingStepID-1].Kind != document.Rebalance
		keepsRunning := r.Service.Mode == state.ModeGlobal &&
			slices.ContainsFunc(r.Before, func(name string) bool { return slices.Contains(r.After, name) })
		isAwaited := slices.ContainsFunc(s.Plan.Steps, func(step document.Step) bool {
			return step.Await != nil && slices.Contains(step.Await.Services, r.Name)
		})
		wasBroken := len(r.Before) > 0 && s.InitialServiceHealth(r.Name).Running == 0
		isStarted := isByShape && !keepsRunning && !isAwaited && !wasBroken && !r.Service.IsJob() && !r.Service.Finished
		if len(r.After) > 0 && r.Outcome != document.NoNode && (r.ConstrainedToNode != "" || isStarted) {
			names = append(names, r.Name)
		}
	}
	limit := cmp.Or(cluster.RecoveryRules(s.Cluster.Declared).ServiceTimeout, schema.DefaultServiceTimeout)
	if len(names) > 0 {
		s.addStepOnNode(via, document.Step{
			Kind:           document.AwaitServices,
			Risk:           document.Safe,
			TimeoutSeconds: draft.Seconds(limit),
			Await:          &document.ServiceWait{Services: names},
		}, "Waits up to %s for %s. If a service does not start, the run fails and reports the cause", words.Span(limit),
			words.Some(names))
	}
}
