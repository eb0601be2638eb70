package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// How long the steps of a recovery may take, their waits included.
const (
	holdTimeout    = 180 * time.Second
	saveTimeout    = 1800 * time.Second
	prepareTimeout = 1800 * time.Second
	restoreTimeout = 120 * time.Second
	initTimeout    = 120 * time.Second
	joinTimeout    = 180 * time.Second
	nodeTimeout    = 120 * time.Second // two managers may need 45 s and more to elect a leader
	keyTimeout     = 180 * time.Second
	checkTimeout   = 300 * time.Second
)

// begin opens the plan's recovery. Its ID is made of what the plan is made of,
// so that equal inputs give equal plans.
func (p *planner) begin(rung Rung, node string) *Recovery {
	sum := sha256.Sum256([]byte(p.plan.Cluster + "\x00" + p.plan.SwarmID + "\x00" + p.plan.ConfigSHA256 + "\x00" +
		string(rung) + "\x00" + node + "\x00" + p.plan.PlannedAt.Format(time.RFC3339Nano)))
	r := &Recovery{Rung: rung, Node: node,
		ID: p.plan.PlannedAt.Format(state.IDTime) + "-" + hex.EncodeToString(sum[:3])}
	if id := p.cluster.Unfinished(); rung.MakesCluster() && id != "" && p.cluster.SeenCut(id) {
		r.ID = id // what it has done on the hosts is gone on with, not done twice
	}
	if n := p.cluster.Node(node); n != nil && p.cluster.Cut()[n.FencedBy()] {
		r.ID = n.FencedBy() // only the one that holds the host can do anything there
	}
	p.plan.Recovery, p.sim.Rung = r, rung
	return r
}

// forbidden says that a rung would serve and is not allowed.
func (p *recovering) forbidden(word, what string) {
	p.unmet(Unmet{Code: diag.NotAllowed, About: p.goalLeader(),
		Reason: words.Sentence(fmt.Sprintf("%s, but recovery { allow } does not permit %q", what, word)),
		Remedy: fmt.Sprintf("To permit it, add %q to recovery { allow }. Then plan again.", word)})
}

// step appends a step of the recovery.
func (p *planner) step(n *cluster.Node, kind Kind, risk Risk, timeout time.Duration, format string, args ...any) *Step {
	id := p.add(n, Step{Kind: kind, Recovery: p.plan.Recovery.ID, Risk: risk, TimeoutSeconds: seconds(timeout),
		Reason: words.Sentence(fmt.Sprintf(format, args...))})
	return &p.plan.Steps[id-1]
}

// unplaced says so where it is not known where a manager's engine keeps its data, or the disk that
// belongs there is not mounted, and tells whether that is so. Its log may be the furthest that there
// is, and to fence it in another place would leave that log to start again.
func (p *recovering) unplaced(goal cluster.Goal) bool {
	found := false
	for _, n := range p.cluster.Managers() {
		h := n.Host
		d := h.SwarmDir
		if h.Looked != state.Present || h.Engine.Answered == state.Present && n.State.State != NodeInactive || d.Presence != state.Unknown || d.Problem == nil || d.Problem.Code != diag.DiskUnread {
			continue
		}
		found = true
		p.unmet(Unmet{Code: diag.DataRootUnknown, About: goal, Node: n.Declared.Name, Because: n.Cause(cluster.DiskProblem),
			Reason: words.Sentence(n.Declared.Name + " may still have the complete state, so nothing is replaced: " + d.Problem.Text), Remedy: cmp.Or(d.Problem.Remedy, diag.Remedy(diag.DataRootUnknown))})
	}
	return found
}

// managedElsewhere says so where the declared managers are workers of a swarm, and tells whether they
// are. To restore a backup would make a second swarm beside the one that its other managers lead.
func (p *recovering) managedElsewhere() bool {
	list := p.cluster.WorkersAlone()
	if len(list) == 0 {
		return false
	}
	remedy := `Correct the configuration: the nodes that manage the swarm need role = "manager" and their right addresses.`
	if away := p.cluster.UnseenManagers(); len(away) > 0 {
		remedy += " Or make " + cluster.Names(away) + " reachable."
	}
	p.unmet(Unmet{Code: diag.UndeclaredManager, About: p.goalLeader(),
		Reason: fmt.Sprintf("%s %s of a swarm, so it may be running with other managers. A restore would make a second swarm.", cluster.Names(list), words.Plural(len(list), "is a worker", "are workers")),
		Remedy: remedy + " If all its managers are lost for good: requeen plan -restore=latest"})
	return true
}

// patience is for how long no leader must have been seen before a quorum is
// called lost where the disks don't tell (safety rule 27).
const patience = 120 * time.Second

// lostForGood tells whether the quorum can be called lost: at once where that is certain,
// else after patience. Where it can't yet, it says until when to wait.
func (p *recovering) lostForGood() bool {
	if stall := p.cluster.Observed.Stall; stall != nil && len(stall.Behind) >= p.cluster.Needed() {
		p.unmet(Unmet{Code: diag.Stalled, About: p.goalLeader(), Node: stall.Leader,
			Reason: fmt.Sprintf("The log of %s does not get to %s. They are a quorum without it, so no new cluster is needed.", stall.Leader, words.List(stall.Behind)),
			Remedy: fmt.Sprintf("Check the network of %s, such as its MTU. Or stop Docker there, so that the others elect a leader.", stall.Leader)})
		return false
	}
	if p.cluster.Condition.Name == Stalled {
		return !p.waits(fmt.Sprintf("So far %s, but it may still be on its way", p.gone()))
	}
	return p.cluster.Lost() || !p.waits(fmt.Sprintf("No leader answers, and electing a new one can take two minutes (%s)", p.gone()))
}

// waits tells whether it is too early to judge, and says until when.
func (p *recovering) waits(why string) bool {
	since := p.cluster.Observed.FirstLookedAt
	if since.IsZero() {
		since = p.cluster.Observed.ObservedAt
	}
	until := since.Add(patience)
	if !p.in.Now.Before(until) {
		return false
	}
	p.plan.UndecidedUntil = until.UTC()
	p.undecided(fmt.Sprintf("%s. It is too early to call the swarm lost before %s", why, until.UTC().Format("15:04:05 UTC")),
		"Wait until then; requeen plan does so by itself. Or bring those managers back.")
	return true
}

// silent waits for engines that run and give no answer: for some time after a
// quorum was lost an engine answers nobody.
func (p *recovering) silent() {
	for _, n := range p.cluster.Managers() {
		if n.Host.Looked == state.Present && n.Host.Service.Runs() && n.Host.Engine.Answered != state.Present {
			p.waits(fmt.Sprintf("An engine does not answer for some time after the quorum is lost (%s)", p.gone()))
			return
		}
	}
}

// closedLog says so where a manager has a raft log that could not be read, and tells
// whether one has: it may reach further than every backup (safety rule 4).
func (p *recovering) closedLog() bool {
	found := false
	for _, n := range p.cluster.Managers() {
		if !cluster.HoldsUnread(n) {
			continue
		}
		found = true
		p.unmet(Unmet{Code: diag.NotHealthy, About: p.goalLeader(), Node: n.Declared.Name, Because: n.Cause(cluster.LogProblem),
			Reason: words.Sentence(fmt.Sprintf("%s has a swarm state that can't be read, and that may be newer than every backup. So no backup is restored over it: %s", n.Declared.Name, words.Clause(n.Host.SwarmDir.RaftProblem.Text))),
			Remedy: "Fix what the message names, then plan again. If that is impossible, restore a backup, which moves that state aside: requeen plan -restore=latest"})
	}
	return found
}
