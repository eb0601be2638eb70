package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/words"
)

// ofSeveralEpochs tells whether managers hold state of more than one.
func ofSeveralEpochs(list []*cluster.Node) bool {
	seen := map[string]bool{}
	for _, n := range list {
		if epoch, known := n.Epoch(); known {
			seen[epoch] = true
		}
	}
	return len(seen) > 1
}

// holdsOneOfTwo tells whether a host holds one of several versions of the swarm. Those of one alone may be a quorum, as
// where each of two managers was made a new cluster while the other one was out of reach. A version that only
// backups show counts while no swarm answers, unless it has long made none: its hosts may be out of reach, and alive.
func (p *planner) holdsOneOfTwo() bool {
	l, cut := p.cluster.Lineage(), p.cluster.Cut()
	var held, others []string
	for _, epoch := range l.Newest() {
		switch {
		case cut[epoch]:
		case len(l[epoch].Holders) > 0:
			held = append(held, epoch)
		default:
			others = append(others, epoch)
		}
	}
	if len(held) != 1 || p.cluster.Observed.Swarm != nil {
		return len(held) > 1
	}
	return slices.ContainsFunc(others, func(epoch string) bool { return !l.Outlived(epoch, held[0]) })
}

// chooseVersion leaves it to a person which version of the swarm lives on, and tells whether there are several.
func (p *recovering) chooseVersion() bool {
	l := p.cluster.Lineage()
	var seen []string
	for _, epoch := range l.Newest() {
		on := "in " + l[epoch].Where
		if names := l[epoch].Holders; len(names) > 0 {
			on = "on " + words.List(names)
		} else if l[epoch].Shown {
			on = "on " + l[epoch].Where
		}
		seen = append(seen, cluster.EpochName(epoch)+" "+on)
	}
	if len(seen) < 2 {
		return false
	}
	reason := "There are two versions of the swarm, and nothing shows that one came from the other: "
	remedy := "Decide which one to keep. Keep the engines of the other stopped, move its swarm directories aside, and move its backups out of the repository. Then plan again."
	if len(seen) > 2 {
		reason = fmt.Sprintf("There are %d versions of the swarm, and nothing shows that one came from another: ", len(seen))
		remedy = "Decide which one to keep. Keep the engines of all others stopped, move their swarm directories aside, and move their backups out of the repository. Then plan again."
	}
	p.unmet(Unmet{Code: diag.NotHealthy, About: p.goalLeader(), Reason: words.Sentence(reason + strings.Join(seen, "; ")), Remedy: remedy})
	return true
}

// ofNewestEpoch leaves the survivors that are of the newest epoch that anything
// shows, and says so of the others. It is false where the history was split, so
// that nobody but a person can choose.
func (p *recovering) ofNewestEpoch(list []*cluster.Node) ([]*cluster.Node, bool) {
	if p.chooseVersion() {
		return nil, false
	}
	l := p.cluster.Lineage()
	newest := l.Newest()
	var kept []*cluster.Node
	for _, n := range list {
		epoch, known := n.Epoch()
		if !known || len(newest) != 1 || epoch == newest[0] {
			kept = append(kept, n)
			continue
		}
		h := Hazard{Code: diag.SurvivorBehind, Node: n.Declared.Name, Remedy: diag.Remedy(diag.SurvivorBehind),
			Text: fmt.Sprintf("%s has only old state, from %s, and can't be used: %s is from %s.", n.Declared.Name, cluster.EpochName(epoch), l[newest[0]].Where, cluster.EpochName(newest[0]))}
		if !l[newest[0]].Shown {
			h.Remedy = "Approve this if the swarm was really recovered then. If that recovery was only a trial on other machines, move its backups out of the repository, then plan again."
		}
		p.plan.Hazards = append(p.plan.Hazards, h)
	}
	return kept, true
}

// otherSwarmHazard reports a copy of the swarm on other hosts that has made a backup since the swarm's own last one.
func (p *planner) otherSwarmHazard() {
	if b := p.cluster.StoredByAnother(); b != nil && p.in.Restore == "" {
		p.hazard(diag.OtherSwarmStores, 0, "", "Another copy of this swarm has made backup %s on %s, as after a trial. It does not count for this one", b.ID, cmp.Or(b.Address, b.Node))
	}
}
