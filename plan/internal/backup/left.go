package backup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/hosts"
	"github.com/requeen/requeen/schema"
)

// askedAdoption is how old the copy of a cut run may be to stand in for a
// backup that is asked for: a run that was cut a moment ago is finished, but
// nobody who asks for a backup now is given yesterday's.
const askedAdoption = time.Hour

// FinishInterruptedRuns plans what becomes of the runs that were cut: what they stopped is
// started and unlocked, a copy that still serves is verified instead of
// stopping a manager again, and the rest is removed.
func (p *Planner) FinishInterruptedRuns() {
	if p.In.AsOf != "" {
		return
	}
	p.inProgress()
	p.adopt()
	var left []leftover
	for _, n := range p.Cluster.Membership.Nodes {
		if runs := cluster.InterruptedRuns(p.Cluster.Declared, p.Cluster.Observed, n); len(runs) > 0 && p.bringBack(n, runs) {
			for _, run := range runs {
				left = append(left, leftover{n, run, findNeed(p.BackupNeeds, run)})
			}
		}
	}
	for _, l := range left {
		if l.adopted() {
			p.verifyLeft(l)
		}
	}
	if p.In.NoLock {
		return // another run may be storing what lies there
	}
	for _, l := range left { // no copy goes before the one that is used instead is verified
		if !l.adopted() {
			p.cleanUp(l)
		}
	}
}

// leftover is a cut run on its host, with the backup that it was for; need is
// nil where that is not declared any more.
type leftover struct {
	*cluster.Node
	run  state.HostRun
	need *cluster.Need
}

func (l leftover) adopted() bool { return l.need != nil && l.need.Adopted == l.run.ID }

// inProgress says which runs go on: while one does, no manager is stopped.
func (p *Planner) inProgress() {
	for _, n := range p.Cluster.Membership.Nodes {
		for _, r := range cluster.RunsOnHost(p.Cluster.Declared, n) {
			if !r.UnitActive && cluster.ActiveLock(p.Cluster.Observed) == nil {
				continue
			}
			p.NodesWithOtherActiveRun = lists.AppendIfAbsent(p.NodesWithOtherActiveRun, n.Declared.Name)
			u := cluster.Unmet{Code: diag.RunInProgress, About: cluster.Goal{Value: "finish the run " + r.ID + " on " + n.Declared.Name}, Node: n.Declared.Name,
				Reason: fmt.Sprintf("A run is in progress on %s: %s, phase %s.", n.Declared.Name, r.ID, r.Phase), Remedy: diag.Remedy(diag.RunInProgress)}
			if need := findNeed(p.BackupNeeds, r); need != nil && need.Due && !need.Unmet {
				u.About = need.Goal()
				p.AddUnmetBackup(need, u)
				continue
			}
			p.AddUnmetGoal(u)
		}
	}
}

// findNeed finds the block that a run was for, as it is declared now.
func findNeed(needs []*cluster.Need, r state.HostRun) *cluster.Need {
	return lists.Find(needs, func(n *cluster.Need) bool { return n.Block.Name == r.Backup && n.Block.HasPlace(r.Repository) })
}

// adopt gives each due backup the newest copy that serves it.
func (p *Planner) adopt() {
	for _, n := range p.Cluster.Membership.Nodes {
		for _, r := range cluster.InterruptedRuns(p.Cluster.Declared, p.Cluster.Observed, n) {
			need := findNeed(p.BackupNeeds, r)
			if need == nil || need.Unmet || len(need.Sources)+len(need.ApplicationFilterPatterns()) > 0 || !p.serves(n, r, need) {
				continue
			}
			if at := stoppedAt(n, r); need.Adopted == "" || at.After(need.AdoptedAt) {
				need.Adopted, need.AdoptedAt = r.ID, at
			}
		}
	}
}

// stoppedAt is of when a run's copy is, by the operator's clock.
func stoppedAt(n *cluster.Node, r state.HostRun) time.Time { return r.TakenAt().Add(-n.Host.ClockSkew) }

// serves tells whether a cut run's copy can become the backup that is due. The
// epoch that it is of is found when it is read.
func (p *Planner) serves(n *cluster.Node, r state.HostRun, need *cluster.Need) bool {
	if !need.Due || need.Repo == nil || !r.CopyIntact || r.TakenAt().IsZero() {
		return false
	}
	if r.Live && p.Cluster.Quorum.IsSwarmUsable() {
		return false // how far it has to reach only its run knew, and a new copy stops nobody
	}
	switch r.Phase {
	case state.PhaseCopied, state.PhaseStarted, state.PhaseUnlocked:
	default:
		return false
	}
	if r.SwarmID != p.Cluster.Membership.Identity.ID || r.SwarmID == "" || r.NodeID == "" || r.NodeID != n.NodeID() {
		return false
	}
	if cluster.NeedsUnlockKey(p.Cluster.Observed, n) && !cluster.IsUnlockKeyKnown(p.Cluster.Declared, p.Cluster.Observed) || holds(need, r.ID) || n.State.State == cluster.NodeUnknown {
		return false
	}
	at, oldest := stoppedAt(n, r), need.Block.MaxAge
	if need.Asked {
		oldest = min(oldest, askedAdoption)
	}
	return p.In.Now.Sub(at) < oldest && !at.After(p.In.Now.Add(cluster.MaxSkew))
}

// stored tells whether a run got as far as its manifest.
func stored(r *state.Repository, id string) bool {
	return slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.ID == id && b.Problem == nil })
}

// bringBack starts and unlocks the engine that a cut run left down. It is false
// where nothing can be said or done about the host now.
func (p *Planner) bringBack(n *cluster.Node, runs []state.HostRun) bool {
	last := runs[len(runs)-1]
	switch n.State.State {
	case cluster.NodeUnknown:
		p.stuck(n, last, n.State.Reason, n.State.Because)
		return false
	case cluster.NodeLocked:
		p.unlockLeft(n, last)
	case cluster.NodeStopped, cluster.NodeDamaged:
		run, down := p.Cluster.Membership.RunThatStoppedEngine(n, runs)
		if !down || n.Host.Service.Runs() || p.Cluster.Quorum.WasRecoveredWithout(n) || n.FencedBy() != "" || p.recovery.HasCompetingSwarmVersions() {
			return true // a host that a recovery holds is started by that alone, and one of two versions by a person
		}
		if n.State.State == cluster.NodeDamaged {
			p.stuck(n, run, "its engine is down and must not be started: "+n.State.Reason, n.State.Because)
			return false
		}
		p.AddNodeStep(n, p.left(document.Start, run, hosts.StartDockerTimeout, fmt.Sprintf(
			"Starts %s's engine again: backup run %s stopped it (%s) and was then interrupted",
			n.Declared.Name, run.ID, words.Time(run.StoppedAt))))
		if cluster.NeedsUnlockKey(p.Cluster.Observed, n) {
			p.unlockLeft(n, run)
		} else {
			p.Cluster.Quorum.MarkBroughtBack(n)
		}
	}
	return true
}

func (p *Planner) left(kind document.Kind, r state.HostRun, timeout time.Duration, reason string) document.Step {
	s := document.Step{Kind: kind, Backup: r.Backup, Run: r.ID, Risk: document.Safe, TimeoutSeconds: draft.Seconds(timeout), Reason: words.Sentence(reason)}
	if !p.In.NoLock && lockable(p.Cluster.Declared, p.Cluster.Observed, r.Repository) {
		s.Repository = r.Repository
	}
	return s
}

// lockable tells whether what a cut run has left on its host is tended to under the lock of the
// repository that it was for, beside the cluster's. Where that is away it is not: no engine stays
// down for that, and no other backup waits.
func lockable(cfg *schema.Config, st *state.State, name string) bool {
	r := st.Repository(name)
	return cfg.Repository(name) != nil && r != nil && r.Looked == state.Present
}

// unlockLeft unlocks a manager that a cut run left locked, where the key can be
// had and a quorum will answer: an unlock without one hangs the engine.
func (p *Planner) unlockLeft(n *cluster.Node, r state.HostRun) {
	goal := cluster.Goal{Value: "unlock the manager " + n.Declared.Name}
	if !cluster.IsUnlockKeyKnown(p.Cluster.Declared, p.Cluster.Observed) {
		p.AddUnmetGoal(*p.hosts.UnmetForMissingUnlockKey(goal, n))
		return
	}
	v, unlocked := p.Cluster.Quorum.VoterOf(n), p.Cluster.Quorum.Tally()
	if v != nil && !v.Up {
		unlocked.Up++
	}
	if v == nil || unlocked.Spare() < 0 {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.ManagerLeftLocked, About: goal, Node: n.Declared.Name,
			Reason: fmt.Sprintf("%s is locked, and too few managers are up for a quorum. Without a quorum, an unlock would hang its engine.", n.Declared.Name),
			Remedy: "Bring the other managers back first, then plan again."})
		return
	}
	p.AddNodeStep(n, p.left(document.Unlock, r, hosts.UnlockTimeout, p.hosts.UnlockStepReason(n.Declared.Name)))
	p.Cluster.Quorum.MarkBroughtBack(n)
}

func (p *Planner) stuck(n *cluster.Node, r state.HostRun, why string, because cluster.Cause) {
	p.AddUnmetGoal(cluster.Unmet{Code: diag.LeftoverStuck, About: cluster.Goal{Value: "finish the run " + r.ID + " on " + n.Declared.Name}, Node: n.Declared.Name, Because: because,
		Reason: words.Sentence(fmt.Sprintf("Run %s was interrupted on %s and can't be finished now: %s", r.ID, n.Declared.Name, why)),
		Remedy: diag.Remedy(diag.LeftoverStuck)})
}

// verifyLeft makes a cut run's copy the backup that is due.
func (p *Planner) verifyLeft(l leftover) {
	l.need.Met = true
	s := p.left(document.Verify, l.run, verifyTimeout, fmt.Sprintf("%s. Run %s was interrupted, but its copy on %s (%s) is complete, so no manager is stopped again. %s",
		p.describeWhyDue(l.need), l.run.ID, l.Declared.Name, words.Time(stoppedAt(l.Node, l.run)), p.describeVerifyStep(l.need)))
	s.Repository = l.need.Block.Repository // the first of copies that can be used
	p.AddNodeStep(l.Node, s)
}

// cleanUp removes what a cut run left, but not while its copy may be the only
// one of the state that there is.
func (p *Planner) cleanUp(l leftover) {
	if l.run.CopyIntact && l.need != nil && l.need.Repo == nil {
		return // the repository can't be looked at: the copy may be all there is
	}
	if l.run.CopyIntact && l.need != nil && mayStillNeedLocalCopy(l.need, l.run.ID) {
		return // it serves where the backup that can't be looked at is none
	}
	if l.run.CopyIntact && l.need != nil && l.need.Due && p.SigningProblem(l.run.Repository) != "" {
		return // it serves once it can be signed
	}
	if !l.Host.SwarmDir.Complete() && !p.Cluster.Quorum.IsSwarmUsable() {
		p.stuck(l.Node, l.run, "its copy may be the last one of the swarm's state, because no manager answers and the host's own swarm directory is incomplete", cluster.Cause{})
		return
	}
	p.AddNodeStep(l.Node, p.left(document.CleanUp, l.run, cleanUpTimeout, fmt.Sprintf("Permanently deletes what the interrupted run %s left on %s (directory, copy, unit and timer). It is not needed: %s",
		l.run.ID, l.Declared.Name, p.whyNot(l))))
}

// whyNot says why a cut run's copy is of no use.
func (p *Planner) whyNot(l leftover) string {
	switch {
	case l.need == nil:
		return fmt.Sprintf("its backup %q is no longer declared with repository %q", l.run.Backup, l.run.Repository)
	case holds(l.need, l.run.ID):
		return "its backup is already stored"
	case l.run.SwarmID != p.Cluster.Membership.Identity.ID || l.run.NodeID != l.NodeID():
		return "its copy is from another node or swarm"
	case !l.run.CopyIntact:
		return "its copy is incomplete"
	case !l.need.Due:
		return "no backup is due"
	case len(l.need.Sources) > 0:
		return "it is no longer known which application data belongs to its copy"
	case l.need.Adopted != "":
		return "a newer copy is used instead"
	case l.run.Live:
		return "it is no longer known whether its copy is complete"
	}
	return "its copy is too old, or can't be opened"
}

// ResumeServices gives services their scale back that a run was cut before it could: what
// they are to have stands in the swarm, whoever began the run and wherever its journal
// is. A run that is at work gives them back itself. Services whose data is still to be
// restored wait for that.
func (p *Planner) ResumeServices() {
	names, traces := cluster.ServicesLeftStopped(p.Cluster.Observed), p.Cluster.Workloads.ServicesWithStopTraces()
	if len(names)+len(traces) == 0 || p.In.Restore != "" || len(names) == 0 && cluster.ActiveLock(p.Cluster.Observed) != nil ||
		len(names) > 0 && p.DeferGoalIfClusterLocked(cluster.Goal{Value: "scale " + words.List(names) + " back up"}) {
		return
	}
	via := p.Cluster.Membership.Node(p.Cluster.Observed.Swarm.SeenFrom)
	if via == nil || via.Doubt != nil || via.Host.Looked != state.Present {
		via = p.Cluster.Quorum.PreferredManager()
	}
	if via == nil && len(names) == 0 {
		return
	}
	if via == nil {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.LeftoverStuck, About: cluster.Goal{Value: "scale " + words.List(names) + " back up"},
			Reason: words.Sentence(fmt.Sprintf("An interrupted run left %s scaled to 0, and no manager can be reached to scale %s back up", words.List(names), words.Plural(len(names), "it", "them"))),
			Remedy: fmt.Sprintf("Make the host of a manager reachable, then plan again. Or type for each service, on a manager: docker service update --label-rm %s --replicas N NAME (N is the value of that label; for a global service, use --constraint-rm %s instead of --replicas)",
				state.ScaleLabel, state.ScaleConstraint)})
		return
	}
	repository := ""
	if !p.In.NoLock && p.In.AsOf == "" {
		repository = p.dataRepository()
	}
	var reasons []string
	if len(names) > 0 {
		reasons = append(reasons, words.Sentence(fmt.Sprintf("Scales %s back up: an interrupted run left %s without tasks",
			words.List(names), words.Plural(len(names), "it", "them"))))
	}
	if len(traces) > 0 {
		reasons = append(reasons, words.Sentence(fmt.Sprintf("Updates %s without touching %s tasks. Until then, docker service rollback would bring back a temporary change by requeen",
			words.List(traces), words.Plural(len(traces), "its", "their"))))
	}
	for _, name := range traces {
		if p.Cluster.Observed.Swarm.Service(name).HasUpdateOverride {
			reasons = append(reasons, name+" gets its own update settings back, which an earlier run has overridden with stop-first.")
		}
	}
	p.AddNodeStep(via, document.Step{Kind: document.Resume, Repository: repository, Data: &document.DataWork{Services: append(names, traces...)}, Risk: document.Safe, TimeoutSeconds: draft.Seconds(ResumeTimeout),
		Reason: strings.Join(reasons, " ")})
}

// dataRepository is the repository under whose lock services get their scale back, beside
// the cluster's: one that is locked by a run to which no manager has answered, which shows
// by that alone that it is at work; else that of the first backup with data, or of the first,
// that can be used and is free. Where there is none the cluster's lock is enough: no service
// stays down for a repository that is away, or into which a copy is being made for hours.
func (p *Planner) dataRepository() string {
	var names, others []string
	for _, b := range cluster.SortedBackups(p.Cluster.Declared) {
		if len(p.Cluster.Sources.OfBlock(b.Name)) > 0 {
			names = append(names, b.Places()...)
		} else {
			others = append(others, b.Places()...)
		}
	}
	for _, name := range append(slices.Clone(names), others...) {
		if r := p.Cluster.Observed.Repository(name); r != nil && r.Lock != nil && !r.Lock.Cluster {
			return name
		}
	}
	if len(names) == 0 { // the lock of another's repository would keep nobody away
		names = others
	}
	for _, name := range names {
		if r := p.Cluster.Observed.Repository(name); r != nil && r.Looked == state.Present && r.Lock == nil {
			return name
		}
	}
	return ""
}
