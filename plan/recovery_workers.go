package plan

import (
	"net"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// rejoinWorkers plans the workers that would never find the new cluster: a worker
// knows the addresses of the managers that there were, and asks no other. Where
// one of them is a manager again the workers come back by themselves.
//
// One whose root CA is another than the cluster's trusts no manager of it, whatever
// its address (safety rule 13).
func (p *recovering) rejoinWorkers(log *state.RaftReport) {
	stays := p.anyAddressStays(log.Members)
	for _, n := range p.cluster.Workers() {
		d := n.Host.SwarmDir
		if !n.Fenceable() || d.Presence != state.Present || d.NodeID == "" || !d.HasKey || !d.HasRootCA {
			continue
		}
		switch {
		case otherRoot(n, log.RootCASHA256):
			p.step(n, Fence, Interrupts, holdTimeout, "%s's certificate is from another root CA, which the cluster does not trust. Stops its engine, which ends its containers, and moves its state aside without deleting it", n.Declared.Name)
			p.joinWorker(n, false)
			p.replaceEntry(n, d.NodeID)
		case !stays:
			p.step(n, Fence, Interrupts, holdTimeout, "%s can't find the new cluster by itself, because all manager addresses have changed. Stops its engine, which ends its containers, so that it can join again", n.Declared.Name)
			p.joinWorker(n, true)
		}
	}
}

func (p *recovering) joinWorker(n *cluster.Node, keep bool) {
	at := ""
	if a := p.plan.Recovery.Address; a != "" {
		at = " at " + a
	}
	reason := n.Declared.Name + " joins" + at + " with its old certificate, and so keeps its node ID and labels."
	if !keep {
		reason = n.Declared.Name + " joins" + at + " as a new worker, because its old certificate is not valid in this cluster."
	}
	p.add(n, Step{Kind: Join, Recovery: p.plan.Recovery.ID, Risk: Safe, TimeoutSeconds: seconds(joinTimeout),
		Reason: reason, Join: &JoinAs{Role: schema.RoleWorker, Keep: keep}})
}

// anyAddressStays tells whether a manager of the new cluster has the address of a
// manager of the old one.
func (p *recovering) anyAddressStays(members []state.Member) bool {
	at := []string{p.plan.Recovery.Address}
	for _, s := range p.plan.Steps {
		if s.Kind == Join {
			at = append(at, net.JoinHostPort(p.cluster.Node(s.Node).Declared.Address, "0"))
		}
	}
	for _, m := range members {
		for _, a := range at {
			if cluster.SameHost(m.Addr, state.HostOf(a)) {
				return true
			}
		}
	}
	return len(members) == 0
}
