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
	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/forecast"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// These are parts of the remedies for a refused node change.
const (
	replaceNodeBlocksRemedy = "replace the node blocks of the same names with the blocks below"
	moveProcedureText       = "To copy the data while the services run: requeen apply. " +
		"To switch over, once for each node that gets data: requeen apply -cut-over. " +
		"To finish the change: requeen apply."
)

// dataSeparationRefusal returns an unmet goal that refuses a change because it would separate services from their data.
func dataSeparationRefusal(goal, reason, remedy string) cluster.Unmet {
	return cluster.Unmet{Code: diag.DataStayBehind, About: cluster.Goal{Value: goal}, Reason: reason, Remedy: remedy, Fails: true}
}

// nodeChangeRefusals returns the reasons why the plan must change no node: the given services would be separated from
// their data, or a new host would replace a node that is still running and has data. Where possible, a reason includes
// the node blocks that would move the data along.
func (p *Planner) nodeChangeRefusals(separated []forecast.Result) (list []cluster.Unmet) {
	living, lost := &suggestedNodeBlockEdits{Planner: p}, &suggestedNodeBlockEdits{Planner: p}
	joining := p.joinableEmptyHosts()
	var predecessors map[*cluster.Node][]*forecast.Node
	if len(joining) > 0 {
		predecessors = p.SwarmAfterSteps.RunningPredecessorsBySuccessor()
	}
	for _, n := range joining {
		for _, old := range predecessors[n] {
			if data := p.SwarmAfterSteps.DurableSourceIDsOn(old); !p.excludesAllSources(data, old.Name) {
				living.suggestRedeclaringAndReplacing(old, n)
				living.solvedProblemMessages = append(living.solvedProblemMessages, fmt.Sprintf(
					"%s is a new host, but the node that it replaces is still running at %s, and holds %s.",
					n.Declared.Name, addressOf(old), words.Some(data)))
				living.affectedServices = append(living.affectedServices,
					forecast.Result{Forecast: document.Forecast{Data: data}})
			}
		}
	}
	for _, r := range separated {
		home := cmp.Or(lists.Find(r.HomeNodes, func(n *forecast.Node) bool { return !n.WasLostBeforeChanges() }), r.HomeNodes[0])
		edits, isEdited := living, false
		if home.WasLostBeforeChanges() {
			edits, isEdited = lost, lost.suggestSuccessorForLostNode(r, home)
		} else if !r.Service.IsHalfUpdated() {
			isEdited = living.suggestMoveFromRunningNode(r, home)
		}
		if !isEdited {
			list = append(list, dataSeparationRefusal("keep "+r.Name+" with its data", r.Name+" "+r.Text,
				p.dataLossRemedyWithoutBlocks(r, home)+" "+proceedWithoutDataRemedy(r)))
			continue
		}
		edits.solvedProblemMessages = append(edits.solvedProblemMessages, r.Name+" "+r.Text)
		edits.affectedServices = append(edits.affectedServices, r)
	}
	if cluster.BackupBlockForMove(p.Cluster.Declared) == nil {
		living.furtherInstructions = append(living.furtherInstructions, noBackupBlockReason+" "+addBackupBlockRemedy+".")
	}
	return slices.Concat(
		living.asUnmetGoalIfAny("To move the data, "+replaceNodeBlocksRemedy+".", moveProcedureText),
		lost.asUnmetGoalIfAny("To restore the data on the successor, "+replaceNodeBlocksRemedy+".", ""),
		list,
	)
}

// proceedWithoutDataRemedy returns the remedies that let a change proceed although services lose their data: to mark
// the data as disposable for all runs, or to give it up once.
func proceedWithoutDataRemedy(results ...forecast.Result) string {
	once := "To continue without the data: " + excludeDataCommand(results...)
	ids := slices.Concat(lists.Map(results, func(r forecast.Result) []string { return r.Data })...)
	if always := state.DeclareDisposableAdvice(ids...); always != "" {
		return always + ". " + once
	}
	return once
}

// joinableEmptyHosts returns the empty hosts that are able to join the swarm in this plan.
func (p *Planner) joinableEmptyHosts() []*cluster.Node {
	return lists.Filter(p.hosts.TargetedNodesInNoSwarm(), func(n *cluster.Node) bool {
		return hosts.CheckJoinable(p.Cluster.Membership, n) == nil
	})
}

// findJoiningSuccessor returns a joining host that could run the service of a lost node, or nil if there is none. It
// prefers a host that replaces no node yet, and among those a host with the lost node's role.
func (p *Planner) findJoiningSuccessor(r forecast.Result) *cluster.Node {
	able := lists.Filter(p.joinableEmptyHosts(), func(n *cluster.Node) bool {
		_, fits := labelsNeededForConstraints(r, n)
		return fits
	})
	hasRole := func(n *cluster.Node) bool { return n.Declared.Role == r.HomeNodes[0].Role }
	isFree := func(n *cluster.Node) bool { return len(n.Declared.Replaces) == 0 }
	return cmp.Or(
		lists.Find(lists.Filter(able, hasRole), isFree),
		lists.Find(able, isFree),
		lists.Find(able, func(*cluster.Node) bool { return true }),
	)
}

// dataLossRemedyWithoutBlocks returns the remedy for a service that would lose its data, when requeen can't suggest
// node blocks that move the data along.
func (p *Planner) dataLossRemedyWithoutBlocks(r forecast.Result, home *forecast.Node) string {
	switch {
	case r.Remedy != "":
		return words.Sentence(r.Remedy)
	case home.WasLostBeforeChanges():
		return words.Sentence(p.lostDataRemedy(r))
	case r.Service.IsHalfUpdated():
		return "The service's update is paused, and adding a placement constraint would resume it. " +
			"Deploy a version that works, or roll back to the previous one: docker service rollback " + r.Name + "."
	case r.NodeWithAllData != nil && r.Service.NoPlacement:
		return fmt.Sprintf("The service's spec has no placement section, so requeen can't constrain it to that node. "+
			"Add the constraint %s to the service's definition.", p.Cluster.Observed.Tie(&r.NodeWithAllData.SwarmNode))
	case slices.Contains(p.Cluster.Declared.Cluster.Rebalance, r.Name):
		return "Remove the service from cluster.rebalance."
	case home.Declared != nil && !home.Declared.Entry.TakesTasks() && !r.LeavesDataBehind:
		return fmt.Sprintf(`Activate %s first: give it availability = "active", `+
			`and run requeen apply %s. Then apply the rest.`, home.Name, cmdline.Flag("target", home.Name))
	case home.Drained() && !home.IsOutOfSwarm() && len(r.NodesWithoutData) > 0:
		return fmt.Sprintf(`To let it wait for %s, give %s availability = "pause" meanwhile.`,
			home.Name, words.List(lists.Map(r.NodesWithoutData, func(n *forecast.Node) string { return n.Name })))
	}
	return fmt.Sprintf("To move all of %s to a new host, keep its block as it was, "+
		"and write replaces = [%[1]q] into the new host's block.", home.Name)
}

// suggestedNodeBlockEdits collects the edits to node blocks that requeen suggests so that data moves together with its services.
type suggestedNodeBlockEdits struct {
	*Planner
	// editedBlocks holds the node blocks with the suggested edits applied.
	editedBlocks []*schema.Node
	// newHostByOldNode maps an old node to the new host that is suggested as its replacement.
	newHostByOldNode map[*forecast.Node]*cluster.Node
	// solvedProblemMessages holds a sentence for each problem that the edits solve.
	solvedProblemMessages []string
	// furtherInstructions holds instructions for further edits that the suggested blocks can't show, such as removing a
	// block.
	furtherInstructions []string
	// affectedServices holds the forecasts of the services that the edits help.
	affectedServices []forecast.Result
}

// asUnmetGoalIfAny returns one unmet goal that suggests all the edited node blocks, or nil if there are no edits. Its remedy
// begins with how, and continues with then after the further edits.
func (e *suggestedNodeBlockEdits) asUnmetGoalIfAny(how, then string) []cluster.Unmet {
	if len(e.affectedServices) == 0 {
		return nil
	}
	remedy := slices.Concat([]string{how}, e.furtherInstructions, []string{then, proceedWithoutDataRemedy(e.affectedServices...)})
	u := dataSeparationRefusal("keep the services with their data",
		strings.Join(e.solvedProblemMessages, " ")+" No node is changed.",
		strings.Join(strings.Fields(strings.Join(remedy, " ")), " "))
	for _, b := range e.editedBlocks {
		// This can't fail, because the values come from a validated configuration and from node labels, which are
		// UTF-8.
		text, _ := schema.NodeSource(*b, "")
		u.HCL += "\n" + strings.TrimSpace(diag.Hide(string(text))) + "\n"
	}
	u.HCL = strings.TrimSpace(u.HCL)
	return []cluster.Unmet{u}
}

// findOrAddEditedBlock returns the suggested block for a node, which the caller may edit. The first call for a node copies n.
func (e *suggestedNodeBlockEdits) findOrAddEditedBlock(n schema.Node) *schema.Node {
	if b := lists.Find(e.editedBlocks, func(b *schema.Node) bool { return b.Name == n.Name }); b != nil {
		return b
	}
	n.Labels, n.Takes, n.Replaces = maps.Clone(n.Labels), slices.Clone(n.Takes), slices.Clone(n.Replaces)
	e.editedBlocks = append(e.editedBlocks, &n)
	return &n
}

// suggestSuccessorForLostNode suggests a successor for the lost node that held a service's data, by adding the lost node to that
// successor's replaces attribute. It returns false if no node is suitable, or if the lost node already has a successor.
func (e *suggestedNodeBlockEdits) suggestSuccessorForLostNode(r forecast.Result, home *forecast.Node) bool {
	heir := e.findJoiningSuccessor(r)
	misplaced := lists.Find(r.NodesWithoutData, func(n *forecast.Node) bool { return n.Declared != nil })
	if heir == nil && misplaced != nil {
		heir = misplaced.Declared
	}
	if heir == nil || e.SwarmAfterSteps.Successor(home) != nil {
		return false
	}
	replacesHome := func(b *schema.Node) bool { return slices.Contains(b.Replaces, home.Name) }
	if !slices.ContainsFunc(e.editedBlocks, replacesHome) {
		b := e.findOrAddEditedBlock(heir.Declared)
		b.Replaces = append(b.Replaces, home.Name)
	}
	e.addRequiredLabels(r, e.Cluster.Membership.Node(lists.Find(e.editedBlocks, replacesHome).Name))
	if e.Cluster.Membership.Node(home.Name) != nil {
		e.furtherInstructions = lists.AppendIfAbsent(e.furtherInstructions,
			fmt.Sprintf("Remove the block of %s, unless it comes back.", home.Name))
	}
	return true
}

// suggestMoveFromRunningNode suggests the replaces or takes attribute that moves a service's data away from a node that is still
// running. It returns false if no such move is possible.
func (e *suggestedNodeBlockEdits) suggestMoveFromRunningNode(r forecast.Result, home *forecast.Node) bool {
	if home.Declared == nil && e.newHostByOldNode[home] == nil {
		e.suggestRedeclaringAndReplacing(home, e.findReplacementHost(r, home))
	}
	if isReplaced := home.Declared == nil && e.newHostByOldNode[home] != nil && e.newHostByOldNode[home].Fresh(); isReplaced {
		e.addRequiredLabels(r, e.newHostByOldNode[home])
		return true
	}
	target := e.bestTargetNode(r, home)
	if target == nil || !canMoveViaTakesAttribute(r) || r.NodeWithAllData != nil {
		return false
	}
	if home.Declared == nil {
		e.findOrAddEditedBlock(e.blockForUndeclaredNode(home, target))
		e.furtherInstructions = lists.AppendIfAbsent(e.furtherInstructions,
			fmt.Sprintf("Remove the block of %s again once its data has moved.", home.Name))
	}
	for _, n := range e.Cluster.Declared.Nodes {
		isIt := func(name string) bool { return name == r.Name || name == r.Application }
		if n.Name != target.Declared.Name && slices.ContainsFunc(n.Takes, isIt) {
			b := e.findOrAddEditedBlock(n)
			b.Takes = slices.DeleteFunc(b.Takes, isIt)
		}
	}
	b := e.findOrAddEditedBlock(target.Declared)
	b.Takes = lists.AppendIfAbsent(b.Takes, r.NamesForTakesAttribute()...)
	e.addRequiredLabels(r, target)
	return true
}

// findReplacementHost returns a host that joins in this plan and is suitable to replace the old node for a service, or
// nil if there is none.
func (e *suggestedNodeBlockEdits) findReplacementHost(r forecast.Result, old *forecast.Node) *cluster.Node {
	role := e.Cluster.Membership.SwarmEntryByID(old.ID).Role
	return lists.Find(e.joinableEmptyHosts(), func(n *cluster.Node) bool {
		_, fits := labelsNeededForConstraints(r, n)
		isFree := !slices.Contains(slices.Collect(maps.Values(e.newHostByOldNode)), n)
		return fits && isFree && (n.IsManager() || role == state.RoleWorker)
	})
}

// suggestRedeclaringAndReplacing suggests that a running, undeclared node is declared again, and that the new host n is
// declared as its replacement. It does nothing if n is nil.
func (e *suggestedNodeBlockEdits) suggestRedeclaringAndReplacing(old *forecast.Node, n *cluster.Node) {
	if n == nil {
		return
	}
	next := n.Declared
	if next.Name == old.Name { // The two blocks need different names.
		next.Name = n.Host.Hostname
		if next.Name == old.Name || e.Cluster.Membership.Node(next.Name) != nil || !schema.IsName(next.Name) {
			next.Name = old.Name + "-new"
		}
	}
	e.findOrAddEditedBlock(e.blockForUndeclaredNode(old, n))
	b := e.findOrAddEditedBlock(next)
	b.Replaces = lists.AppendIfAbsent(b.Replaces, old.Name)
	if e.newHostByOldNode == nil {
		e.newHostByOldNode = map[*forecast.Node]*cluster.Node{}
	}
	e.newHostByOldNode[old] = n
}

// blockForUndeclaredNode builds a node block for a swarm node that is no longer declared. It copies the connection
// settings from the node like.
func (e *suggestedNodeBlockEdits) blockForUndeclaredNode(old *forecast.Node, like *cluster.Node) schema.Node {
	entry := e.Cluster.Membership.SwarmEntryByID(old.ID)
	b := schema.Node{
		Name:       old.Name,
		Address:    addressOf(old),
		Role:       entry.Role,
		Connection: like.Declared.Connection,
		Engine:     schema.Engine{DownMax: schema.DefaultDownMax},
	}
	if b.Connection.Local || b.Connection.None {
		b.Connection = schema.Connection{}
	} else {
		b.Connection.SSH.Host = b.Address
	}
	return b
}

func addressOf(n *forecast.Node) string { return state.HostOf(cmp.Or(n.ManagerAddr, n.Addr)) }

// bestTargetNode returns the declared node that is best suited to take a service from its home node, or nil if none
// fits. It prefers a node that keeps its role, needs no further labels, and is already suggested to take other
// services.
func (e *suggestedNodeBlockEdits) bestTargetNode(r forecast.Result, home *forecast.Node) (best *cluster.Node) {
	least := 0
	for _, n := range e.SwarmAfterSteps.SchedulableNodes() {
		if n == home || n.Declared == nil || n.Declared == home.Declared || n.Declared.Declared.Connection.None {
			continue
		}
		labels, fits := labelsNeededForConstraints(r, n.Declared)
		cost := 4 * len(labels)
		if !slices.ContainsFunc(e.editedBlocks, func(b *schema.Node) bool { return b.Name == n.Name && len(b.Takes) > 0 }) {
			cost += 2
		}
		if n.Role != e.Cluster.Membership.SwarmEntryByID(home.ID).Role {
			cost++
		}
		if hasOtherRole := n.Declared.Entry != nil && n.Declared.Entry.Role != n.Role; hasOtherRole {
			// The change of this node's role may also have to wait for a move.
			cost += 8
		}
		if fits && (best == nil || cost < least || cost == least && n.Name < best.Declared.Name) {
			best, least = n.Declared, cost
		}
	}
	return best
}

// labelsNeededForConstraints returns the labels that a node needs in order to satisfy a service's constraints. fits is false if
// adding labels is not enough. Constraints that name a node are ignored, because a move rewrites them.
func labelsNeededForConstraints(r forecast.Result, n *cluster.Node) (labels map[string]string, fits bool) {
	labels = map[string]string{}
	entry := state.SwarmNode{Role: n.Declared.Role, Labels: declaredOrCurrentLabels(n), Description: n.Host.Engine.Description}
	for _, text := range r.UnsatisfiedConstraints(&forecast.Node{SwarmNode: entry}) {
		switch c := placement.Parse(text); {
		case c.TestsNodeIDOrHostname():
		case c.NodeLabelKey() != "" && c.IsEqualsOperator:
			labels[c.NodeLabelKey()] = c.Value
		default:
			return nil, false
		}
	}
	return labels, true
}

// addRequiredLabels adds the labels that a service needs to the suggested block of node n.
func (e *suggestedNodeBlockEdits) addRequiredLabels(r forecast.Result, n *cluster.Node) {
	b := lists.Find(e.editedBlocks, func(b *schema.Node) bool { return b.Address == n.Declared.Address })
	if missing, _ := labelsNeededForConstraints(r, n); len(missing) > 0 {
		labels := sensitive.MaskSecretLabels(cluster.Unmarked(declaredOrCurrentLabels(n)))
		for key, value := range labels {
			if value == sensitive.Mask {
				labels[key] = "VALUE" // The user has to fill in the secret value.
			}
		}
		maps.Copy(labels, b.Labels)
		maps.Copy(labels, missing)
		b.Labels = labels
	}
}

// declaredOrCurrentLabels returns the node's declared labels, or its current labels if its block declares none.
func declaredOrCurrentLabels(n *cluster.Node) map[string]string {
	if n.Declared.Labels == nil && n.Entry != nil {
		return n.Entry.Labels
	}
	return n.Declared.Labels
}
