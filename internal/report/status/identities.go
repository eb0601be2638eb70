package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// checkDuplicateNodeID adds a finding if another machine seems to use a node's ID. The swarm lists the hostname and
// address of the last machine that registered with that ID. A different address alone gives only a note, because NAT
// also causes that.
func (j *judge) checkDuplicateNodeID(n Node, h *state.Host) {
	m := j.member(h.NodeID())
	if m == nil || !m.Ready() || j.cluster.Membership.Node(n.Name).Doubt != nil {
		return
	}
	const remedy = "If that is another machine, such as a clone, run this on it: docker swarm leave --force. " +
		"Then, on %s: systemctl restart %s"
	own := []string{"", "0.0.0.0", "127.0.0.1", cluster.Canonical(h.Address), cluster.Canonical(h.Engine.NodeAddr)}
	switch {
	case h.Hostname != "" && m.Hostname != "" && !strings.EqualFold(h.Hostname, m.Hostname):
		text := fmt.Sprintf("The swarm lists the node ID of %s under the hostname %s (%s), but its host is called %s. "+
			"Two machines may have that ID.", n.Name, m.Hostname, m.Addr, h.Hostname)
		j.find(NeedsHand, diag.NodeIDTwice, n.Name, text, fmt.Sprintf(remedy, n.Name, h.Service.Typed()))
	case !m.Votes() && !slices.Contains(own, cluster.Canonical(m.Addr)):
		text := fmt.Sprintf("The swarm sees %s at %s, not at %s. "+
			"The cause is NAT, a second address of the host, or another machine with its node ID.", n.Name, m.Addr, h.Address)
		j.find(Note, diag.NodeIDTwice, n.Name, text, fmt.Sprintf(remedy, n.Name, h.Service.Typed()))
	}
}

// noteCARotation adds a note while the swarm's CA is being rotated. The rotation ends when every node has a new
// certificate, so a node that is down blocks it.
func (j *judge) noteCARotation(s *state.Swarm) {
	if !s.RootRotating {
		return
	}
	var names, ids []string
	for i := range s.Nodes {
		if m := &s.Nodes[i]; m.OldCertificate && !m.Ready() {
			names = append(names, j.cluster.Membership.DescribeEntry(m, j.cluster.Membership.NodeByEntryID(m.ID)))
			ids = append(ids, j.cluster.Membership.UniqueHostnameOrID(m))
		}
	}
	if len(names) == 0 {
		j.find(Note, "", "", "The swarm's CA is being rotated.",
			"To see if it has finished (Root Rotation In Progress), on a manager: docker info")
		return
	}
	slices.Sort(names)
	text := fmt.Sprintf("The rotation of the swarm's CA is waiting for %s, which %s down.",
		words.List(names), words.Plural(len(names), "is", "are"))
	remedy := fmt.Sprintf("Bring %s back. To remove a node that is gone for good (demote a manager first), on a manager: "+
		"docker node rm --force %s", words.Plural(len(names), "it", "them"), strings.Join(ids, " "))
	j.find(Note, "", "", text, remedy)
}
