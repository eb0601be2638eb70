package shape

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/newhost"
)

// ReportObstaclesToCreation adds an unmet goal for everything that prevents -create from making a new swarm. Most
// importantly, there must be no sign that the cluster has ever had a swarm.
func (p *Planner) ReportObstaclesToCreation() {
	report := func(node string, u *cluster.Unmet) {
		if u != nil {
			u.About, u.Node = cluster.Goal{Value: "create the swarm"}, node
			p.AddUnmetGoal(*u)
		}
	}
	if swarm := p.Cluster.Observed.Swarm; swarm != nil {
		report("", creationRefusal(
			"The hosts are already in a swarm that -create did not create for this cluster"+
				cluster.BegunWords(p.Cluster.Observed)+".",
			"Correct the addresses. Or, to continue with that swarm, leave out -create."))
		return
	}
	for _, r := range p.Cluster.Observed.Repositories {
		if why := r.WhyNotEmpty(); r.Looked != state.Present {
			report("", creationRefusal(why+" "+words.Sentence(cluster.ProblemText(r.Problem)),
				"Check that this machine can read the repository, then plan again."))
		} else if why != "" && p.Cluster.Declared.Capabilities().StoresBackups { // A copy only reads its original's backups.
			report("", creationRefusal(why,
				"To start from nothing, give the cluster block another name. To recover the swarm, leave out -create."))
		}
	}
	for _, n := range slices.Concat(p.Cluster.Membership.Managers(), p.Cluster.Membership.Workers()) {
		report(n.Declared.Name, cmp.Or(checkHostHasNoSwarmState(n), hosts.CheckJoinable(p.Cluster.Membership, n)))
	}
	declared, first := p.Cluster.Declared.Cluster, p.Cluster.Membership.Managers()[0]
	if d := newhost.CheckInitAddressIsUnambiguous(declared, &first.Host); d != nil {
		report(first.Declared.Name, &cluster.Unmet{Code: diag.HostUnfit, Reason: d.Reason, Remedy: d.Remedy})
	}
	if declared.ID != "" {
		report("", creationRefusal("cluster.id names the swarm "+declared.ID+", and a new swarm gets another ID.",
			"Remove id from the cluster block, then plan again."))
	}
	if to, lacking := p.hosts.RotatedUnlockKeyDestination(); declared.Autolock != nil && *declared.Autolock && to == nil {
		report("", creationRefusal(
			"Auto-lock is declared, but the new unlock key would not be saved anywhere, because "+lacking+".",
			"Add recovery { unlock_key_to } with a command, or with a file if a repository has recipients. Then plan again."))
	}
	report("", tooFewTicks(p.Cluster.Declared, defaultStateAfterSwarmInit()))
}

// creationRefusal returns an unmet goal that refuses to create a swarm.
func creationRefusal(reason, remedy string) *cluster.Unmet {
	return &cluster.Unmet{Code: diag.NotCreated, Reason: reason, Remedy: remedy}
}

// checkHostHasNoSwarmState returns an unmet goal if the host has swarm state, or may have some. It returns nil if the host is
// known to be empty.
func checkHostHasNoSwarmState(n *cluster.Node) *cluster.Unmet {
	name, h := n.Declared.Name, n.Host
	const otherwise = "Leave out -create to continue with that swarm."
	for _, aside := range h.SetAsides {
		if aside.HasRaft {
			return creationRefusal(fmt.Sprintf("%s has the state of a swarm in %s.", name, aside.Path),
				"To create a new swarm anyway, move that directory elsewhere. Then plan again.")
		}
	}
	switch d := h.SwarmDir; {
	case n.FencedBy() != "":
		return creationRefusal(fmt.Sprintf("Recovery %s is not finished on %s.", n.FencedBy(), name), otherwise)
	case n.Fresh():
		return nil
	case h.Engine.InSwarm() || d.Presence == state.Present && !d.Bare():
		return creationRefusal(name+" has the state of a swarm.",
			fmt.Sprintf("%s If that swarm is not needed, type on %s: docker swarm leave --force", otherwise, name))
	}
	return creationRefusal(words.Sentence(n.Briefly())+" requeen therefore can't confirm that the host is empty.",
		"Make sure that every declared host is reachable and runs Docker, then plan again.")
}

// defaultStateAfterSwarmInit returns an observation with the settings that a swarm has right after docker swarm init.
func defaultStateAfterSwarmInit() *state.State {
	return &state.State{Swarm: &state.Swarm{Settings: state.DefaultSwarmSettings()}}
}

// PlanSwarmCreation adds the steps that create a swarm on the first manager and join the other hosts to it. All steps after
// the first are ordinary node and settings changes, so an ordinary plan can continue after an interruption.
func (p *Planner) PlanSwarmCreation() {
	s := p.newChangePlanner()
	first := p.Cluster.Membership.Managers()[0]
	declared := p.Cluster.Declared.Cluster
	pool := "Docker's default address pool"
	if len(declared.DefaultAddrPool) > 0 {
		pool = "the address pool " + words.List(declared.DefaultAddrPool)
	}
	s.addStepOnNode(first, document.Step{Kind: document.Init, Risk: document.Safe,
		TimeoutSeconds: draft.Seconds(hosts.JoinTimeout)},
		"All hosts are empty, and no repository has a backup of this cluster. Creates a new swarm on %s, at %s, with %s",
		first.Declared.Name, first.Declared.Address, pool)
	s.updateSwarm(p.Cluster.Declared, defaultStateAfterSwarmInit(), first)
	s.updateNewEntry(first, inherited(s.Cluster.Drift, first, nil))
	for _, n := range p.hosts.TargetedNodesInNoSwarm() {
		if n != first {
			s.join(n, n.Declared.Name+" is not in the swarm yet", nil)
		}
	}
}

// CreationSummary returns the part of the plan's summary that counts the managers and workers of a new swarm. It
// returns "" if the plan creates no swarm.
func (p *Planner) CreationSummary() string {
	if !p.Plan.Creates() {
		return ""
	}
	return fmt.Sprintf("a new swarm of %s and %s",
		words.Count(len(p.Cluster.Membership.Managers()), "manager", "managers"),
		words.Count(len(p.Cluster.Membership.Workers()), "worker", "workers"))
}
