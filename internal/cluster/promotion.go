package cluster

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
)

// isUnreachableFromLeader reports whether an engine's error shows that the swarm's leader can't connect to it.
func isUnreachableFromLeader(e state.Engine) bool {
	return strings.Contains(e.SwarmError, "could not connect to prospective new cluster member")
}

// AwaitsRaftAdmission reports whether the node was promoted and has a manager's certificate, but has not been admitted to the
// raft cluster yet. Its engine keeps retrying. It is ready during an attempt, and reports an error only between two
// attempts.
func (n *Node) AwaitsRaftAdmission() bool {
	d, e := n.Host.SwarmDir, n.Host.Engine
	isPromoted := n.Entry != nil && n.Entry.Role == state.RoleManager && !n.Entry.Votes()
	lacksOnlyLog := d.Role == state.RoleManager && !d.HasRaft && d.Remembers()
	asks := e.InSwarm() || isUnreachableFromLeader(e)
	if !isPromoted || !lacksOnlyLog {
		return false
	}
	return asks && n.FencedBy() == ""
}

// describeUnfinishedPromotion returns a clause on why a promoted node has not become a voting manager, as far as its
// engine shows that.
func describeUnfinishedPromotion(n *Node) string {
	cause := "the leader can't connect to its port " + n.Host.SwarmDir.Port()
	if isUnreachableFromLeader(n.Host.Engine) {
		return "it was promoted, but " + cause
	}
	return "it was promoted, but does not count for the quorum yet. If that persists, " + cause
}

// closedPortDifference returns the unmet goal of a promoted node that the leader can't connect to.
func (dr *Drift) closedPortDifference(n *Node) Unmet {
	name := n.Declared.Name
	return Unmet{Code: diag.PortClosed, About: Goal{Aspect: Back, Subject: name}, Node: name, Because: n.Cause(OwnState),
		Reason: fmt.Sprintf("%s is not taking part in the swarm: %s.", name, describeUnfinishedPromotion(n)),
		Remedy: fmt.Sprintf("Open TCP port %s on %s to the other managers, and it will become a manager by itself. "+
			"Or let the next plan join it again. To prepare that, run on %[2]s: docker swarm leave --force. %s",
			n.Host.SwarmDir.Port(), name, OnManager("docker node rm --force "+dr.membership.UniqueHostnameOrID(n.Entry)))}
}
