package recovery

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/plan/internal/latest"
	"github.com/requeen/requeen/plan/internal/restore"
)

// ladder is what the rungs of a recovery share.
type ladder struct {
	*draft.Draft
	// BringsApplications reports that the recovery goes on until the services run.
	BringsApplications bool

	finder   *latest.Finder
	hosts    *hosts.Checks
	restores *restore.Planner
	data     *data.Planner

	starting   *starting
	forcing    *forcing
	restoring  *restoring
	growing    *growing
	takeover   *takeover
	containers *containers
}

type (
	starting   struct{ *ladder } // starts and unlocks the managers that there are
	forcing    struct{ *ladder } // prepares a new cluster from a survivor
	growing    struct{ *ladder } // joins nodes to a swarm that answers
	containers struct{ *ladder } // finds out what a new cluster does to the containers that run
)

// How long the steps of a recovery may take, their waits included.
const (
	holdTimeout    = 180 * time.Second
	saveTimeout    = 1800 * time.Second
	prepareTimeout = 1800 * time.Second
	restoreTimeout = 120 * time.Second
	initTimeout    = 120 * time.Second
	checkTimeout   = 300 * time.Second
)

// begin opens the plan's recovery. Its ID is made of what the plan is made of,
// so that equal inputs give equal plans.
func (p *ladder) begin(rung document.Rung, node string) *document.Recovery {
	sum := sha256.Sum256([]byte(p.Plan.Cluster + "\x00" + p.Plan.SwarmID + "\x00" + p.Plan.ConfigSHA256 + "\x00" +
		string(rung) + "\x00" + node + "\x00" + p.Plan.PlannedAt.Format(time.RFC3339Nano)))
	r := &document.Recovery{Rung: rung, Node: node,
		ID: p.Plan.PlannedAt.Format(state.IDTime) + "-" + hex.EncodeToString(sum[:3])}
	if id := p.Cluster.Recoveries.NewestInterrupted(); rung.MakesCluster() && id != "" && p.Cluster.Recoveries.HasEvidenceOfInterruption(id) {
		r.ID = id // what it has done on the hosts is gone on with, not done twice
	}
	if n := p.Cluster.Membership.Node(node); n != nil && p.Cluster.Recoveries.Interrupted()[n.FencedBy()] {
		r.ID = n.FencedBy() // only the one that holds the host can do anything there
	}
	p.Plan.Recovery, p.Sim.Rung = r, rung
	return r
}

// forbidden says that a rung would serve and is not allowed.
func (p *ladder) forbidden(word, what string) {
	p.Unmet(cluster.Unmet{Code: diag.NotAllowed, About: p.GoalLeader(),
		Reason: words.Sentence(fmt.Sprintf("%s, but recovery { allow } does not permit %q", what, word)),
		Remedy: fmt.Sprintf("To permit it, add %q to recovery { allow }. Then plan again.", word)})
}

// step appends a step of the recovery.
func (p *ladder) step(n *cluster.Node, kind document.Kind, risk document.Risk, timeout time.Duration, format string, args ...any) *document.Step {
	id := p.Add(n, document.Step{Kind: kind, Recovery: p.Plan.Recovery.ID, Risk: risk, TimeoutSeconds: draft.Seconds(timeout),
		Reason: words.Sentence(fmt.Sprintf(format, args...))})
	return &p.Plan.Steps[id-1]
}

// unplaced says so where it is not known where a manager's engine keeps its data, or the disk that
// belongs there is not mounted, and tells whether that is so. Its log may be the furthest that there
// is, and to fence it in another place would leave that log to start again.
func (p *Planner) unplaced(goal cluster.Goal) bool {
	found := false
	for _, n := range p.Cluster.Membership.Managers() {
		h := n.Host
		d := h.SwarmDir
		if h.Looked != state.Present || h.Engine.Answered == state.Present && n.State.State != cluster.NodeInactive || d.Presence != state.Unknown || d.Problem == nil || d.Problem.Code != diag.DiskUnread {
			continue
		}
		found = true
		p.Unmet(cluster.Unmet{Code: diag.DataRootUnknown, About: goal, Node: n.Declared.Name, Because: n.Cause(cluster.DiskProblem),
			Reason: words.Sentence(n.Declared.Name + " may still have the complete state, so nothing is replaced: " + d.Problem.Text), Remedy: cmp.Or(d.Problem.Remedy, diag.Remedy(diag.DataRootUnknown))})
	}
	return found
}

// managedElsewhere says so where the declared managers are workers of a swarm, and tells whether they
// are. To restore a backup would make a second swarm beside the one that its other managers lead.
func (p *Planner) managedElsewhere() bool {
	list := p.Cluster.Membership.ManagersSeenAsWorkers()
	if len(list) == 0 {
		return false
	}
	remedy := `Correct the configuration: the nodes that manage the swarm need role = "manager" and their right addresses.`
	if away := p.Cluster.Membership.UnobservedManagers(); len(away) > 0 {
		remedy += " Or make " + cluster.Names(away) + " reachable."
	}
	p.Unmet(cluster.Unmet{Code: diag.UndeclaredManager, About: p.GoalLeader(),
		Reason: fmt.Sprintf("%s %s of a swarm, so it may be running with other managers. A restore would make a second swarm.", cluster.Names(list), words.Plural(len(list), "is a worker", "are workers")),
		Remedy: remedy + " If all its managers are lost for good: requeen plan -restore=latest"})
	return true
}

// patience is for how long no leader must have been seen before a quorum is
// called lost where the disks don't tell (safety rule 27).
const patience = 120 * time.Second

// lostForGood tells whether the quorum can be called lost: at once where that is certain,
// else after patience. Where it can't yet, it says until when to wait.
func (p *Planner) lostForGood() bool {
	if stall := p.Cluster.Observed.Stall; stall != nil && len(stall.Behind) >= p.Cluster.RaftLogs.QuorumSize() {
		p.Unmet(cluster.Unmet{Code: diag.Stalled, About: p.GoalLeader(), Node: stall.Leader,
			Reason: fmt.Sprintf("The log of %s does not get to %s. They are a quorum without it, so no new cluster is needed.", stall.Leader, words.List(stall.Behind)),
			Remedy: fmt.Sprintf("Check the network of %s, such as its MTU. Or stop Docker there, so that the others elect a leader.", stall.Leader)})
		return false
	}
	if p.Cluster.Quorum.Condition.Name == cluster.Stalled {
		return !p.waits(fmt.Sprintf("So far %s, but it may still be on its way", p.gone()))
	}
	return p.Cluster.Quorum.IsCertainlyLost() || !p.waits(fmt.Sprintf("No leader answers, and electing a new one can take two minutes (%s)", p.gone()))
}

// waits tells whether it is too early to judge, and says until when.
func (p *Planner) waits(why string) bool {
	since := p.Cluster.Observed.FirstLookedAt
	if since.IsZero() {
		since = p.Cluster.Observed.ObservedAt
	}
	until := since.Add(patience)
	if !p.In.Now.Before(until) {
		return false
	}
	p.Plan.UndecidedUntil = until.UTC()
	p.undecided(fmt.Sprintf("%s. It is too early to call the swarm lost before %s", why, until.UTC().Format("15:04:05 UTC")),
		"Wait until then; requeen plan does so by itself. Or bring those managers back.")
	return true
}

// silent waits for engines that run and give no answer: for some time after a
// quorum was lost an engine answers nobody.
func (p *Planner) silent() {
	for _, n := range p.Cluster.Membership.Managers() {
		if n.Host.Looked == state.Present && n.Host.Service.Runs() && n.Host.Engine.Answered != state.Present {
			p.waits(fmt.Sprintf("An engine does not answer for some time after the quorum is lost (%s)", p.gone()))
			return
		}
	}
}

// closedLog says so where a manager has a raft log that could not be read, and tells
// whether one has: it may reach further than every backup (safety rule 4).
func (p *Planner) closedLog() bool {
	found := false
	for _, n := range p.Cluster.Membership.Managers() {
		if !cluster.HoldsUnread(n) {
			continue
		}
		found = true
		p.Unmet(cluster.Unmet{Code: diag.NotHealthy, About: p.GoalLeader(), Node: n.Declared.Name, Because: n.Cause(cluster.LogProblem),
			Reason: words.Sentence(fmt.Sprintf("%s has a swarm state that can't be read, and that may be newer than every backup. So no backup is restored over it: %s", n.Declared.Name, words.Clause(n.Host.SwarmDir.RaftProblem.Text))),
			Remedy: "Fix what the message names, then plan again. If that is impossible, restore a backup, which moves that state aside: requeen plan -restore=latest"})
	}
	return found
}

// halfMade is a recovery that has replaced a swarm directory and is not at its end:
// its cluster is not made yet, or it still holds managers that are to join. The
// name is that of a manager that waits for it.
func halfMade(c *cluster.Cluster) (id, name string) {
	for _, n := range c.Membership.Managers() {
		if n.CutInSwap() {
			return n.FencedBy(), n.Declared.Name
		}
		if c.Recoveries.HasSwappedDirectory(n) && !n.Host.SwarmDir.HasStateFile && n.Host.SwarmDir.Presence == state.Present && cluster.Missing(n) == "" {
			return c.Recoveries.NewestInterrupted(), n.Declared.Name
		}
		if held := n.FencedBy(); held != "" && held != c.Recoveries.NewestInterrupted() && (c.Quorum.IsSwarmUsable() || c.RaftLogs.FurthestManager() != nil) {
			return held, n.Declared.Name // else no cluster is left that it could join
		}
	}
	return "", ""
}

// restoreCut says so where a recovery was cut once the raft state of managers was set aside, and
// no log is left in its place: which backup it was for, only the operator knows.
func (p *Planner) restoreCut() bool {
	id := p.Cluster.Recoveries.NewestInterrupted()
	for _, n := range p.Cluster.Membership.Managers() {
		if id == "" || n.Phase(id) != state.RecoveryFenced || p.Cluster.RaftLogs.FurthestManager() != nil {
			continue
		}
		u := cluster.Unmet{Code: diag.LeftoverStuck, About: p.GoalLeader(), Node: n.Declared.Name}
		if away := p.Cluster.Membership.UnobservedManagers(); len(away) > 0 {
			u.Reason = words.Sentence(fmt.Sprintf("Recovery %s has moved the swarm state of %s aside. Its new cluster may be running on %s, which can't be checked", id, n.Declared.Name, cluster.Names(away)))
			u.Remedy = fmt.Sprintf("Don't restore anything until you know. Make %s reachable, or name managers that are gone for good in recovery { assume_dead }. Then plan again.", cluster.Names(away))
		} else {
			u.Reason = fmt.Sprintf("Recovery %s was interrupted after it had moved the swarm state of %s aside, and before it had made a new cluster.", id, n.Declared.Name)
			u.Remedy = "The old state is still on the hosts: requeen status lists it. If you had used -restore, plan with the same -restore again to finish it. Otherwise: " + p.restoreNewest()
		}
		p.Unmet(u)
		return true
	}
	return false
}

// restoreNewest is what to type for the newest state that a repository holds: the copy of a
// survivor that a cut recovery has stored, where that is newer than every backup.
func (p *ladder) restoreNewest() string {
	if c, _ := p.finder.NewestBackup(true); c != nil && c.Backup.Kind == state.KindSafety {
		return fmt.Sprintf("requeen plan -restore=%s (the state of %s at %s)", c.Backup.ID, c.Backup.Node, words.Time(c.Backup.TakenAt))
	}
	return "requeen plan -restore=latest"
}

// LeftHazards tells of prepared directories that nothing will use, and of engines that may
// start again instead of what the plan does to them. While a lock is held a run may be about
// to use one.
func (p *Planner) LeftHazards() {
	if slices.ContainsFunc(p.Cluster.Observed.Repositories, func(r state.Repository) bool { return r.Lock != nil }) {
		return
	}
	for _, l := range cluster.FindLeftRecoveries(p.Cluster.Membership, p.Cluster.Quorum) {
		if l.Idle() && len(l.Staged) > 0 {
			p.Hazard(diag.RecoveryLeft, 0, l.Staged[0], "Recovery %s was interrupted before it replaced anything. The state that it prepared, with all secrets unencrypted, is still on %s", l.ID, strings.Join(l.Staged, ", "))
		}
		if r := p.Plan.Recovery; len(l.Held) > 0 && l.Ends() && (r == nil || r.MakesCluster()) {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.RecoveryLeft, Node: l.Held[0], Remedy: "To give it up and let the engine start again: requeen abandon",
				Text: fmt.Sprintf("Recovery %s was interrupted before it replaced anything. It still keeps the engine of %s from starting.", l.ID, words.List(l.Held))})
		}
	}
}

// checkedFrom is the manager that the commands are told of: the one out of which
// the cluster is made, else the last that comes back; nil where nothing does.
func (p *Planner) checkedFrom() *cluster.Node {
	r := p.Plan.Recovery
	if r == nil {
		return nil
	}
	var last *cluster.Node
	for _, s := range p.Plan.Steps {
		n := p.Cluster.Membership.Node(s.Node)
		if s.OfRecovery() && (last == nil || n.IsManager()) {
			last = n
		}
	}
	if last != nil && r.Node != "" {
		return p.Cluster.Membership.Node(r.Node)
	}
	return last
}

// OtherSwarmHazard reports a copy of the swarm on other hosts that has made a backup since the swarm's own last one.
func (p *Planner) OtherSwarmHazard() {
	if b := p.Cluster.NewestBackupBySwarmCopy(); b != nil && p.In.Restore == "" {
		p.Hazard(diag.OtherSwarmStores, 0, "", "Another copy of this swarm has made backup %s on %s, as after a trial. It does not count for this one", b.ID, cmp.Or(b.Address, b.Node))
	}
}

// Summary says out of what the swarm is brought back, and names the steps where these are few kinds.
func (p *Planner) Summary() string {
	r := p.Plan.Recovery
	if r == nil {
		return ""
	}
	var parts []string
	steps := 0
	for _, s := range p.Plan.Steps {
		if s.OfRecovery() || s.RestoresData() || s.BringsObjects() {
			steps++
		}
		word := draft.Verb(s) + " " + words.List(append([]string{s.Node}, s.With...))
		if s.OfRecovery() && s.Kind != document.AwaitServices && (len(parts) == 0 || parts[len(parts)-1] != word) {
			parts = append(parts, word)
		}
	}
	list, in := strings.Join(parts, ", "), ", in "+words.Count(steps, "step", "steps")
	what := map[document.Rung]string{
		document.RungStart: "1 recovery, with the existing managers: " + list, document.RungForce: "1 recovery, from the state of " + r.Node + in,
		document.RungRestore: "1 recovery, from backup " + r.Backup + in, document.RungGrow: "nodes come back: " + list,
	}[r.Rung]
	m := p.Plan.Steps[len(p.Plan.Steps)-1].Margin
	return fmt.Sprintf("%s; then %d of %s, quorum %d", what, m.Up, words.Count(m.Managers, "manager", "managers"), m.Quorum)
}
