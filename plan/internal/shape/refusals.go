package shape

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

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

const (
	writeBlocks = "write the node blocks below in place of those with the same names"
	moveOrder   = "To copy the data while the services run: requeen apply. " +
		"To switch over, once for each node that gets data: requeen apply -cut-over. " +
		"To finish the change: requeen apply."
)

func refusalToPart(goal, reason, remedy string) cluster.Unmet {
	return cluster.Unmet{Code: diag.DataStayBehind, About: cluster.Goal{Value: goal}, Reason: reason, Remedy: remedy, Fails: true}
}

// refusals returns why no node is changed: services would be parted from their data, or a new host would take the
// place of a node that lives and has data. Each names the node blocks that take the data along.
func (p *Planner) refusals(parted []forecast.Result) (list []cluster.Unmet) {
	living, lost := &blockEdits{Planner: p}, &blockEdits{Planner: p}
	joining := p.joining()
	var predecessors map[*cluster.Node][]*forecast.Node
	if len(joining) > 0 {
		predecessors = p.World.Predecessors()
	}
	for _, n := range joining {
		for _, old := range predecessors[n] {
			if data := p.World.Holdings(old); !p.excludesAll(data, old.Name) {
				living.replace(old, n)
				living.reasons = append(living.reasons, fmt.Sprintf("%s is a new host, but the node whose place it takes is still running at %s, with %s.",
					n.Declared.Name, addressOf(old), words.Some(data)))
				living.results = append(living.results, forecast.Result{Forecast: document.Forecast{Data: data}})
			}
		}
	}
	for _, r := range parted {
		home := cmp.Or(lists.Find(r.Homes, func(n *forecast.Node) bool { return !n.IsLost() }), r.Homes[0])
		edits, isEdited := living, false
		if home.IsLost() {
			edits, isEdited = lost, lost.succeed(r, home)
		} else if !r.Service.IsHalfUpdated() {
			isEdited = living.move(r, home)
		}
		if !isEdited {
			list = append(list, refusalToPart("keep "+r.Name+" with its data", r.Name+" "+r.Text, p.withoutEdit(r, home)+" "+waysWithoutData(r)))
			continue
		}
		edits.reasons, edits.results = append(edits.reasons, r.Name+" "+r.Text), append(edits.results, r)
	}
	if cluster.MoveBlock(p.Cluster.Declared) == nil {
		living.also = append(living.also, noMoveBlock+" "+addMoveBlock+".")
	}
	return slices.Concat(living.refusal("To move the data, "+writeBlocks+".", moveOrder), lost.refusal("To restore the data on the successor, "+writeBlocks+".", ""), list)
}

// waysWithoutData says how a change goes ahead although services lose their data: always, or this once.
func waysWithoutData(results ...forecast.Result) string {
	once := "To go on without the data: " + withoutData(results...)
	ids := slices.Concat(lists.Map(results, func(r forecast.Result) []string { return r.Data })...)
	if always := state.DisposableAdvice(ids...); always != "" {
		return always + ". " + once
	}
	return once
}

// joining returns the new hosts that the plan lets join.
func (p *Planner) joining() []*cluster.Node {
	return lists.Filter(p.hosts.EmptyHosts(), func(n *cluster.Node) bool { return hosts.Unjoinable(p.Cluster.Membership, n) == nil })
}

// joiningHeir returns a new host that can run a service of a lost node, nil for none. One with that node's role comes first.
func (p *Planner) joiningHeir(r forecast.Result) *cluster.Node {
	able := lists.Filter(p.joining(), func(n *cluster.Node) bool {
		_, fits := missingLabels(r, n)
		return fits
	})
	hasRole := func(n *cluster.Node) bool { return n.Declared.Role == r.Homes[0].Role }
	isFree := func(n *cluster.Node) bool { return len(n.Declared.Replaces) == 0 }
	return cmp.Or(lists.Find(lists.Filter(able, hasRole), isFree), lists.Find(able, isFree), lists.Find(able, func(*cluster.Node) bool { return true }))
}

// withoutEdit says what helps a service whose data no edit of node blocks takes along.
func (p *Planner) withoutEdit(r forecast.Result, home *forecast.Node) string {
	switch {
	case r.Remedy != "":
		return words.Sentence(r.Remedy)
	case home.IsLost():
		return words.Sentence(p.lostDataRemedy(r))
	case r.Service.IsHalfUpdated():
		return "The swarm has paused its update, and a constraint by requeen would resume that. Deploy a release that works, or return to the former one: docker service rollback " + r.Name + "."
	case r.Keeper != nil && r.Service.NoPlacement:
		return fmt.Sprintf("Its spec has no placement, so requeen can't keep it for that node. Give it the constraint %s where it is deployed from.", p.Cluster.Observed.Tie(&r.Keeper.SwarmNode))
	case slices.Contains(p.Cluster.Declared.Cluster.Rebalance, r.Name):
		return "Take it out of cluster.rebalance."
	case home.Declared != nil && !home.Declared.Entry.TakesTasks() && !r.IsLeftBehind:
		return fmt.Sprintf(`Let %s take tasks first: give it availability = "active", and run requeen apply -target=%[1]s. Then apply the rest.`, home.Name)
	case home.Drained() && !home.IsGone() && len(r.Strays) > 0:
		return fmt.Sprintf(`To let it wait for %s, give %s availability = "pause" meanwhile.`, home.Name, words.List(lists.Map(r.Strays, func(n *forecast.Node) string { return n.Name })))
	}
	return fmt.Sprintf("To move all of %s to a new host, keep its block as it was, and write replaces = [%[1]q] into the new host's.", home.Name)
}

// blockEdits are node blocks as they have to be so that data follow their services.
type blockEdits struct {
	*Planner
	blocks  []*schema.Node
	targets map[*forecast.Node]*cluster.Node // the nodes that get the data of others
	reasons []string
	also    []string // what else has to be edited
	results []forecast.Result
}

// refusal returns the edits as one unmet goal, or nothing where there are none.
func (e *blockEdits) refusal(how, then string) []cluster.Unmet {
	if len(e.results) == 0 {
		return nil
	}
	remedy := slices.Concat([]string{how}, e.also, []string{then, waysWithoutData(e.results...)})
	u := refusalToPart("keep the services with their data", strings.Join(e.reasons, " ")+" No node is changed.", strings.Join(strings.Fields(strings.Join(remedy, " ")), " "))
	for _, b := range e.blocks {
		text, _ := schema.NodeSource(*b, "") // of a checked configuration and of node labels, which are UTF-8
		u.HCL += "\n" + strings.TrimSpace(diag.Hide(string(text))) + "\n"
	}
	u.HCL = strings.TrimSpace(u.HCL)
	return []cluster.Unmet{u}
}

// block returns the edited block of a node, at first a copy of its declaration.
func (e *blockEdits) block(n schema.Node) *schema.Node {
	if b := lists.Find(e.blocks, func(b *schema.Node) bool { return b.Name == n.Name }); b != nil {
		return b
	}
	n.Labels, n.Takes, n.Replaces = maps.Clone(n.Labels), slices.Clone(n.Takes), slices.Clone(n.Replaces)
	e.blocks = append(e.blocks, &n)
	return &n
}

// succeed names a lost node in the block of one that would start its service, and reports whether that brings the data.
func (e *blockEdits) succeed(r forecast.Result, home *forecast.Node) bool {
	heir := e.joiningHeir(r)
	if stray := lists.Find(r.Strays, func(n *forecast.Node) bool { return n.Declared != nil }); heir == nil && stray != nil {
		heir = stray.Declared
	}
	if heir == nil || e.World.Successor(home) != nil {
		return false
	}
	if !slices.ContainsFunc(e.blocks, func(b *schema.Node) bool { return slices.Contains(b.Replaces, home.Name) }) {
		b := e.block(heir.Declared)
		b.Replaces = append(b.Replaces, home.Name)
	}
	e.addLabels(r, e.Cluster.Membership.Node(lists.Find(e.blocks, func(b *schema.Node) bool { return slices.Contains(b.Replaces, home.Name) }).Name))
	if e.Cluster.Membership.Node(home.Name) != nil {
		e.also = lists.AppendNew(e.also, fmt.Sprintf("Remove the block of %s, unless it comes back.", home.Name))
	}
	return true
}

// move declares the move of a service's data away from a living node, and reports whether there is one.
func (e *blockEdits) move(r forecast.Result, home *forecast.Node) bool {
	if home.Declared == nil && e.targets[home] == nil {
		e.replace(home, e.newHostFor(r, home))
	}
	if isReplaced := home.Declared == nil && e.targets[home] != nil && e.targets[home].Fresh(); isReplaced {
		e.addLabels(r, e.targets[home])
		return true
	}
	target := e.takerOf(r, home)
	if target == nil || !isMovable(r) || r.Keeper != nil {
		return false
	}
	if home.Declared == nil {
		e.block(e.formerBlock(home, target))
		e.also = lists.AppendNew(e.also, fmt.Sprintf("Remove the block of %s again once its data have moved.", home.Name))
	}
	for _, n := range e.Cluster.Declared.Nodes {
		isIt := func(name string) bool { return name == r.Name || name == r.Application }
		if n.Name != target.Declared.Name && slices.ContainsFunc(n.Takes, isIt) {
			b := e.block(n)
			b.Takes = slices.DeleteFunc(b.Takes, isIt)
		}
	}
	b := e.block(target.Declared)
	b.Takes = lists.AppendNew(b.Takes, r.Takes()...)
	e.addLabels(r, target)
	return true
}

// newHostFor returns a host that joins in this plan and can replace a node, or nil.
func (e *blockEdits) newHostFor(r forecast.Result, old *forecast.Node) *cluster.Node {
	role := e.Cluster.Membership.EntryByID(old.ID).Role
	return lists.Find(e.joining(), func(n *cluster.Node) bool {
		_, fits := missingLabels(r, n)
		isFree := !slices.Contains(slices.Collect(maps.Values(e.targets)), n)
		return fits && isFree && (n.IsManager() || role == state.RoleWorker)
	})
}

// replace declares a living node again, and a new host as its replacement. n may be nil.
func (e *blockEdits) replace(old *forecast.Node, n *cluster.Node) {
	if n == nil {
		return
	}
	next := n.Declared
	if next.Name == old.Name { // two blocks need two names
		if next.Name = n.Host.Hostname; next.Name == old.Name || e.Cluster.Membership.Node(next.Name) != nil || !schema.IsName(next.Name) {
			next.Name = old.Name + "-new"
		}
	}
	e.block(e.formerBlock(old, n))
	b := e.block(next)
	b.Replaces = lists.AppendNew(b.Replaces, old.Name)
	if e.targets == nil {
		e.targets = map[*forecast.Node]*cluster.Node{}
	}
	e.targets[old] = n
}

// formerBlock returns the block of a node that has none any more. It is reached as another node is.
func (e *blockEdits) formerBlock(old *forecast.Node, like *cluster.Node) schema.Node {
	entry := e.Cluster.Membership.EntryByID(old.ID)
	b := schema.Node{Name: old.Name, Address: addressOf(old), Role: entry.Role, Connection: like.Declared.Connection, Engine: schema.Engine{DownMax: schema.DefaultDownMax}}
	if b.Connection.Local || b.Connection.None {
		b.Connection = schema.Connection{}
	} else {
		b.Connection.SSH.Host = b.Address
	}
	return b
}

func addressOf(n *forecast.Node) string { return state.HostOf(cmp.Or(n.ManagerAddr, n.Addr)) }

// takerOf returns the declared node that is best for a service: one that needs no further label, and has got others of its node.
func (e *blockEdits) takerOf(r forecast.Result, home *forecast.Node) (best *cluster.Node) {
	least := 0
	for _, n := range e.World.Nodes() {
		if n == home || n.Declared == nil || n.Declared == home.Declared || n.Declared.Declared.Connection.None {
			continue
		}
		labels, fits := missingLabels(r, n.Declared)
		cost := 4 * len(labels)
		if !slices.ContainsFunc(e.blocks, func(b *schema.Node) bool { return b.Name == n.Name && len(b.Takes) > 0 }) {
			cost += 2
		}
		if n.Role != e.Cluster.Membership.EntryByID(home.ID).Role {
			cost++
		}
		if hasOtherRole := n.Declared.Entry != nil && n.Declared.Entry.Role != n.Role; hasOtherRole { // its change may wait for a move, too
			cost += 8
		}
		if fits && (best == nil || cost < least || cost == least && n.Name < best.Declared.Name) {
			best, least = n.Declared, cost
		}
	}
	return best
}

// missingLabels returns the labels that a node needs for a service. fits is false if labels are not all that it lacks.
// A move rewrites the constraints that name a node.
func missingLabels(r forecast.Result, n *cluster.Node) (labels map[string]string, fits bool) {
	labels = map[string]string{}
	for _, text := range r.Unfulfilled(&forecast.Node{SwarmNode: state.SwarmNode{Role: n.Declared.Role, Labels: labelsOf(n), Description: n.Host.Engine.Description}}) {
		switch c := placement.Parse(text); {
		case c.NamesNode():
		case c.Label() != "" && c.IsEqual:
			labels[c.Label()] = c.Value
		default:
			return nil, false
		}
	}
	return labels, true
}

// addLabels gives the edited block of a node the labels that a service needs.
func (e *blockEdits) addLabels(r forecast.Result, n *cluster.Node) {
	b := lists.Find(e.blocks, func(b *schema.Node) bool { return b.Address == n.Declared.Address })
	if missing, _ := missingLabels(r, n); len(missing) > 0 {
		labels := sensitive.Labels(cluster.Unmarked(labelsOf(n)))
		for key, value := range labels {
			if value == sensitive.Mask {
				labels[key] = "VALUE" // for the user to fill in
			}
		}
		maps.Copy(labels, b.Labels)
		maps.Copy(labels, missing)
		b.Labels = labels
	}
}

// labelsOf returns the labels that a node is to have.
func labelsOf(n *cluster.Node) map[string]string {
	if n.Declared.Labels == nil && n.Entry != nil {
		return n.Entry.Labels
	}
	return n.Declared.Labels
}
