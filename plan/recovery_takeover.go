package plan

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

// takeOver is what force and restore share: fence, swap, start, init, and the
// managers that come back.
func (p *recovering) takeOver(target *cluster.Node, survivors []*cluster.Node) {
	fenced := p.fence(target)
	swap := p.step(target, Restore, Destructive, restoreTimeout, "Puts the new swarm state in place on %s. The old state is moved aside, not deleted", target.Declared.Name)
	p.recoveryHazards(swap.ID, target, survivors)
	if target.Fresh() {
		p.step(target, Start, Safe, startTimeout, "Allows %s's engine to start again, and starts it if it was stopped", target.Declared.Name)
	} else {
		p.step(target, Start, Safe, startTimeout, "Starts %s's engine, which is in no swarm yet", target.Declared.Name)
	}
	p.step(target, Init, Safe, initTimeout, "%s", p.initWords(target))
	p.comeBack(target, fenced, survivors)
}

// initWords say how the new cluster is made, with who might be alive after all.
func (p *recovering) initWords(target *cluster.Node) string {
	text := fmt.Sprintf("Makes the new cluster at %s, led by %s", p.plan.Recovery.Address, target.Declared.Name)
	var names []string
	for _, u := range p.plan.Recovery.Unfenced {
		names = append(names, cmp.Or(u.Node, u.Address))
	}
	if len(names) == 0 {
		return text
	}
	return text + fmt.Sprintf(". First checks again that %s, which could not be stopped, %s really down. If one answers, the recovery stops", words.List(names), words.Plural(len(names), "is", "are"))
}

// fence plans the fencing of every other manager that can be reached.
func (p *recovering) fence(target *cluster.Node) []*cluster.Node {
	var fenced []*cluster.Node
	list := p.cluster.Managers()
	sort.SliceStable(list, func(i, j int) bool { return !p.cluster.Leads(list[i]) && p.cluster.Leads(list[j]) })
	for _, n := range list {
		if n == target || !n.Fenceable() || p.heldBefore(n) {
			continue
		}
		if p.plan.Recovery.Asked && p.cluster.Leads(n) {
			p.step(n, Hold, Interrupts, holdTimeout, "Stops the leader, %s, last of all, so that its state is complete", n.Declared.Name)
			p.saveStep(n)
		}
		if n.Fresh() {
			p.step(n, Fence, Interrupts, holdTimeout, "%s is in no swarm. Checks that once more, and stops its engine only if it may be in one after all", n.Declared.Name)
		} else {
			p.step(n, Fence, Interrupts, holdTimeout, "Stops %s and moves its old state aside, so that it can't clash with the new cluster", n.Declared.Name)
		}
		fenced = append(fenced, n)
	}
	return fenced
}

// comeBack plans the managers that join again, and names those that can't.
func (p *recovering) comeBack(target *cluster.Node, fenced, survivors []*cluster.Node) {
	for _, n := range fenced {
		if p.cluster.Condition.Name == Stalled {
			p.staysOut(n, target)
			continue
		}
		keep := p.keeps(n, survivors)
		p.joinBack(n, keep, survivors[0].Host.SwarmDir.Raft.RootCASHA256)
		if old := oldEntry(n, survivors); old != "" && !keep {
			p.replaceEntry(n, old)
		}
	}
	if old := oldEntry(target, survivors); old != "" && p.plan.Recovery.FreshIdentity {
		p.replaceEntry(target, old)
	}
	p.rotateTokens(target)
	p.rotateKey(target, survivors)
	p.rejoinWorkers(survivors[0].Host.SwarmDir.Raft)
	p.awaitWorkers(survivors[0].Host.SwarmDir.Raft)
	for _, u := range p.plan.Recovery.Unfenced {
		if n := p.cluster.Node(u.Node); n != nil && n.IsManager() {
			p.managerGone(n)
		}
	}
}

// staysOut plans that a manager of a stalled swarm does not join the new cluster, which could stall in the same way.
func (p *recovering) staysOut(n, target *cluster.Node) {
	p.step(n, Start, Safe, startTimeout, "Starts %s's engine, in no swarm", n.Declared.Name)
	p.unmet(Unmet{Code: diag.ManagerGone, About: goalManager(n), Node: n.Declared.Name,
		Reason: fmt.Sprintf("%s stays out of the swarm, so that the new cluster does not stall, too.", n.Declared.Name),
		Remedy: fmt.Sprintf("Fix the link between %s and %s. The next plan joins it.", target.Declared.Name, n.Declared.Name)})
}

// certified tells whether a host has certificates that are good still and of a root CA.
func (p *recovering) certified(n *cluster.Node, root string) bool {
	d := n.Host.SwarmDir
	return d.Presence == state.Present && d.NodeID != "" && d.HasKey && d.HasRootCA && !p.cluster.Expired(n, cluster.MaxSkew) && !otherRoot(n, root)
}

// keeps tells whether a host joins with its certificates: it has them, they are
// good and of the same root CA, and the log names its node ID as a manager's (safety
// rules 2, 12 and 13).
func (p *recovering) keeps(n *cluster.Node, survivors []*cluster.Node) bool {
	d := n.Host.SwarmDir
	if d.Role != schema.RoleManager || !p.certified(n, survivors[0].Host.SwarmDir.Raft.RootCASHA256) {
		return false
	}
	for _, s := range survivors {
		if slices.Contains(s.Host.SwarmDir.Raft.ManagerNodes, d.NodeID) {
			return true
		}
		for _, m := range s.Host.SwarmDir.Raft.Members {
			if m.NodeID == d.NodeID {
				return true
			}
		}
	}
	return false
}

// joinBack plans that a fenced host joins a cluster whose root CA has a digest.
func (p *recovering) joinBack(n *cluster.Node, keep bool, root string) {
	reason := "%s joins as a new manager, because it has no valid certificate of this cluster"
	switch d := n.Host.SwarmDir; {
	case keep:
		reason = "%s joins with its old certificate, and so keeps its node ID, labels and availability"
	case otherRoot(n, root):
		reason = "%s joins as a new manager, because its old certificate is from another root CA, which the cluster does not trust"
	case d.Presence == state.Present && !d.Bare() && (d.NodeID == "" || !d.HasKey || !d.HasRootCA):
		reason = "%s joins as a new manager, because its old certificate is incomplete"
	}
	p.add(n, Step{Kind: Join, Recovery: p.plan.Recovery.ID, Risk: Safe, TimeoutSeconds: seconds(joinTimeout),
		Reason: words.Sentence(fmt.Sprintf(reason, n.Declared.Name)), Join: &JoinAs{Role: schema.RoleManager, Keep: keep}})
}

// managerGone says what the swarm can still stand without a declared manager.
func (p *recovering) managerGone(n *cluster.Node) {
	m := p.sim.Margin()
	stands := "can't lose any"
	if m.Spare > 0 {
		stands = fmt.Sprintf("can lose %d", m.Spare)
	}
	p.unmet(Unmet{Code: diag.ManagerGone, About: goalManager(n), Node: n.Declared.Name, Because: n.BrieflyBecause(),
		Reason: words.Sentence(fmt.Sprintf("%s. After this plan the swarm has %s, and %s", n.Briefly(),
			words.Count(m.Managers, "manager", "managers"), stands)),
		Remedy: fmt.Sprintf("Bring %s back, or declare another node as manager in its place. The next plan joins it.", n.Declared.Name)})
}
