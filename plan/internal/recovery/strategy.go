package recovery

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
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

// strategyBase holds the state and the helpers that all recovery strategies share.
type strategyBase struct {
	*draft.Draft
	// RestoresApplications is set if the recovery also restores the applications, and waits until the services run.
	RestoresApplications bool

	finder   *latest.Finder
	hosts    *hosts.Checks
	restores *restore.Planner
	data     *data.Planner

	starting   *startManagersStrategy
	forcing    *forceNewClusterStrategy
	restoring  *restoring
	rejoining  *rejoinStrategy
	takeover   *clusterReplacement
	containers *newClusterContainerAnalyzer
}

type (
	// startManagersStrategy plans a recovery that starts and unlocks the existing managers.
	startManagersStrategy struct{ *strategyBase }
	// forceNewClusterStrategy plans a recovery that creates a new cluster from the state of a surviving manager.
	forceNewClusterStrategy struct{ *strategyBase }
	// rejoinStrategy plans that nodes join a working swarm again.
	rejoinStrategy struct{ *strategyBase }
	// newClusterContainerAnalyzer determines what a new cluster does to the containers that are running.
	newClusterContainerAnalyzer struct{ *strategyBase }
)

// These timeouts limit the steps of a recovery, including their waits.
const (
	stopOrFenceEngineTimeout = 180 * time.Second
	safetyCopyTimeout        = 1800 * time.Second
	prepareSwarmStateTimeout = 1800 * time.Second
	swapSwarmDirTimeout      = 120 * time.Second
	initTimeout              = 120 * time.Second
	verifyCommandTimeout     = 300 * time.Second
)

// createRecoveryInPlan creates the plan's recovery with the given strategy, and returns it. The recovery's ID is derived from
// the plan's inputs, so that equal inputs give equal plans. If the plan continues an interrupted recovery, it reuses
// that ID.
func (p *strategyBase) createRecoveryInPlan(rung document.Rung, node string) *document.Recovery {
	sum := sha256.Sum256([]byte(p.Plan.Cluster + "\x00" + p.Plan.SwarmID + "\x00" + p.Plan.ConfigSHA256 + "\x00" +
		string(rung) + "\x00" + node + "\x00" + p.Plan.PlannedAt.Format(time.RFC3339Nano)))
	r := &document.Recovery{Rung: rung, Node: node,
		ID: p.Plan.PlannedAt.Format(state.IDTime) + "-" + hex.EncodeToString(sum[:3])}
	id := p.Cluster.Recoveries.NewestInterrupted()
	if rung.MakesCluster() && id != "" && p.Cluster.Recoveries.HasEvidenceOfInterruption(id) {
		r.ID = id // The interrupted recovery's work on the hosts is continued instead of being repeated.
	}
	if n := p.Cluster.Membership.Node(node); n != nil && p.Cluster.Recoveries.Interrupted()[n.FencedBy()] {
		r.ID = n.FencedBy() // Only the recovery that has fenced a host can change that host.
	}
	p.Plan.Recovery, p.Sim.Rung = r, rung
	return r
}

// reportStrategyNotAllowed adds an unmet goal for a recovery strategy that would work, but that recovery { allow } does not
// permit. permission is the missing value of allow, and benefit describes what the strategy would achieve.
func (p *strategyBase) reportStrategyNotAllowed(permission, benefit string) {
	p.AddUnmetGoal(cluster.Unmet{Code: diag.NotAllowed, About: p.LeaderGoal(),
		Reason: words.Sentence(fmt.Sprintf("%s, but recovery { allow } does not permit %q", benefit, permission)),
		Remedy: fmt.Sprintf("To permit it, add %q to recovery { allow }. Then plan again.", permission)})
}

// addRecoveryStep appends a step of the recovery on node n, and returns a pointer to it. format and args give its
// description.
func (p *strategyBase) addRecoveryStep(
	n *cluster.Node, kind document.Kind, risk document.Risk, timeout time.Duration, format string, args ...any,
) *document.Step {
	id := p.AddNodeStep(n, document.Step{
		Kind:           kind,
		Recovery:       p.Plan.Recovery.ID,
		Risk:           risk,
		TimeoutSeconds: draft.Seconds(timeout),
		Reason:         words.Sentence(fmt.Sprintf(format, args...)),
	})
	return &p.Plan.Steps[id-1]
}

// reportUnknownDataRoots adds an unmet goal for each manager whose Docker data root is unknown or on a disk that is not
// mounted, and reports whether there is one. Such a manager may have the newest raft log. Fencing it in the wrong
// directory would leave that log able to start again.
func (p *Planner) reportUnknownDataRoots(goal cluster.Goal) bool {
	found := false
	for _, n := range p.Cluster.Membership.Managers() {
		h := n.Host
		d := h.SwarmDir
		isEngineActive := h.Engine.Answered == state.Present && n.State.State != cluster.NodeInactive
		isDiskUnread := d.Presence == state.Unknown && d.Problem != nil && d.Problem.Code == diag.DiskUnread
		if h.Looked != state.Present || isEngineActive || !isDiskUnread {
			continue
		}
		found = true
		p.AddUnmetGoal(cluster.Unmet{
			Code:    diag.DataRootUnknown,
			About:   goal,
			Node:    n.Declared.Name,
			Because: n.Cause(cluster.DiskProblem),
			Reason: words.Sentence(n.Declared.Name + " may still have the complete swarm state, so nothing is replaced: " +
				d.Problem.Text),
			Remedy: cmp.Or(d.Problem.Remedy, diag.Remedy(diag.DataRootUnknown)),
		})
	}
	return found
}

// reportManagersSeenAsWorkers adds an unmet goal if declared managers are actually workers of a swarm, and reports
// whether they are. Restoring a backup would then create a second swarm next to the one that other managers lead.
func (p *Planner) reportManagersSeenAsWorkers() bool {
	list := p.Cluster.Membership.ManagersSeenAsWorkers()
	if len(list) == 0 {
		return false
	}
	remedy := `Correct the configuration: the nodes that manage the swarm need role = "manager" and their right addresses.`
	if away := p.Cluster.Membership.UnobservedManagers(); len(away) > 0 {
		remedy += " Or make " + cluster.Names(away) + " reachable."
	}
	p.AddUnmetGoal(cluster.Unmet{Code: diag.UndeclaredManager, About: p.LeaderGoal(),
		Reason: fmt.Sprintf("%s %s of a swarm, so it may be running with other managers. A restore would make a second swarm.",
			cluster.Names(list), words.Plural(len(list), "is a worker", "are workers")),
		Remedy: remedy + " If all its managers are lost for good: " + p.Offer(cmdline.PlanRestore(cmdline.Latest))})
	return true
}

// quorumLossGracePeriod is how long the swarm must have been seen without a leader before its quorum counts as lost,
// unless the managers' disks already prove that (safety rule 27).
const quorumLossGracePeriod = 120 * time.Second

// confirmQuorumIsLost reports whether the quorum counts as permanently lost: at once if that is certain, and otherwise
// after quorumLossGracePeriod. If it returns false, it has added an unmet goal that explains what to check or how long
// to wait.
func (p *Planner) confirmQuorumIsLost() bool {
	if stall := p.Cluster.Observed.Stall; stall != nil && len(stall.Behind) >= p.Cluster.RaftLogs.QuorumSize() {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.Stalled, About: p.LeaderGoal(), Node: stall.Leader,
			Reason: fmt.Sprintf("The raft log of %s is not replicating to %s. "+
				"Those managers form a quorum without it, so no new cluster is needed.",
				stall.Leader, words.List(stall.Behind)),
			Remedy: fmt.Sprintf("Check the network of %s, such as its MTU. "+
				"Or stop Docker on that node, so that the other managers elect a leader.", stall.Leader)})
		return false
	}
	if p.Cluster.Quorum.Condition.Name == cluster.Stalled {
		return !p.reportIfTooEarlyToDecide(fmt.Sprintf("So far %s, but replication may still catch up", p.gone()))
	}
	if p.Cluster.Quorum.IsCertainlyLost() {
		return true
	}
	return !p.reportIfTooEarlyToDecide(
		fmt.Sprintf("No leader answers, and electing a new one can take two minutes (%s)", p.gone()))
}

// reportIfTooEarlyToDecide reports whether it is too early to consider the swarm lost. If so, it records in the plan
// how long to wait, and adds an unmet goal that begins with why.
func (p *Planner) reportIfTooEarlyToDecide(why string) bool {
	since := p.Cluster.Observed.FirstLookedAt
	if since.IsZero() {
		since = p.Cluster.Observed.ObservedAt
	}
	until := since.Add(quorumLossGracePeriod)
	if !p.In.Now.Before(until) {
		return false
	}
	p.Plan.UndecidedUntil = until.UTC()
	p.undecided(fmt.Sprintf("%s. requeen waits until %s before it treats the quorum as lost", why,
		until.UTC().Format("15:04:05 UTC")),
		"Wait until then, which requeen plan does automatically. Or bring those managers back.")
	return true
}

// deferPlanIfEngineUnresponsive makes the plan wait if a manager's engine runs but does not answer. An engine does not
// answer for some time after the quorum is lost.
func (p *Planner) deferPlanIfEngineUnresponsive() {
	for _, n := range p.Cluster.Membership.Managers() {
		if n.Host.Looked == state.Present && n.Host.Service.Runs() && n.Host.Engine.Answered != state.Present {
			p.reportIfTooEarlyToDecide(
				fmt.Sprintf("An engine does not answer for some time after the quorum is lost (%s)", p.gone()))
			return
		}
	}
}

// reportUnreadableRaftLogs adds an unmet goal for each manager whose raft log could not be read, and reports whether
// there is one. Such a log may be newer than every backup (safety rule 4).
func (p *Planner) reportUnreadableRaftLogs() bool {
	found := false
	for _, n := range p.Cluster.Membership.Managers() {
		if !cluster.HoldsUnread(n) {
			continue
		}
		found = true
		p.AddUnmetGoal(cluster.Unmet{Code: diag.NotHealthy, About: p.LeaderGoal(), Node: n.Declared.Name,
			Because: n.Cause(cluster.LogProblem),
			Reason: words.Sentence(fmt.Sprintf("%s has a swarm state that can't be read, "+
				"and that may be newer than every backup. So no backup is restored over it: %s", n.Declared.Name,
				words.Clause(n.Host.SwarmDir.RaftProblem.Text))),
			Remedy: "Make that state readable, then plan again. If that is impossible, restore a backup, " +
				"which moves that state aside: " + p.Offer(cmdline.PlanRestore(cmdline.Latest))})
	}
	return found
}

// findUnfinishedRecovery returns the ID of an unfinished recovery that has already replaced a swarm directory, and the
// name of a manager that waits for it. Either the recovery has not created its cluster yet, or it still blocks managers
// that have to join. Both results are "" if there is no such recovery.
func findUnfinishedRecovery(c *cluster.Cluster) (id, name string) {
	for _, n := range c.Membership.Managers() {
		if n.CutInSwap() {
			return n.FencedBy(), n.Declared.Name
		}
		d := n.Host.SwarmDir
		if c.Recoveries.HasSwappedDirectory(n) && !d.HasStateFile && d.Presence == state.Present && cluster.Missing(n) == "" {
			return c.Recoveries.NewestInterrupted(), n.Declared.Name
		}
		held := n.FencedBy()
		if held == "" || held == c.Recoveries.NewestInterrupted() {
			continue
		}
		// The manager waits for its recovery only if a cluster is left that it could join.
		if c.Quorum.IsSwarmUsable() || c.RaftLogs.FurthestManager() != nil {
			return held, n.Declared.Name
		}
	}
	return "", ""
}

// reportRaftStateLeftSetAside adds an unmet goal if a recovery was interrupted after it had set the managers' raft state
// aside, so that no manager has a log. It reports whether that is the case. Only the operator knows which backup that
// recovery was meant to restore.
func (p *Planner) reportRaftStateLeftSetAside() bool {
	id := p.Cluster.Recoveries.NewestInterrupted()
	for _, n := range p.Cluster.Membership.Managers() {
		if id == "" || n.Phase(id) != state.RecoveryFenced || p.Cluster.RaftLogs.FurthestManager() != nil {
			continue
		}
		u := cluster.Unmet{Code: diag.LeftoverStuck, About: p.LeaderGoal(), Node: n.Declared.Name}
		if away := p.Cluster.Membership.UnobservedManagers(); len(away) > 0 {
			u.Reason = words.Sentence(fmt.Sprintf("Recovery %s has moved the swarm state of %s aside. "+
				"Its new cluster may be running on %s, which can't be checked", id, n.Declared.Name, cluster.Names(away)))
			u.Remedy = fmt.Sprintf("Don't restore anything until you know whether that cluster is running. "+
				"Make %s reachable, "+
				"or name managers that are gone for good in recovery { assume_dead }. Then plan again.", cluster.Names(away))
		} else {
			u.Reason = fmt.Sprintf("Recovery %s was interrupted after it had moved the swarm state of %s aside, "+
				"and before it had made a new cluster.", id, n.Declared.Name)
			u.Remedy = "The old state is still on the hosts: requeen status lists it. " +
				"If you had used -restore, plan with the same -restore again to finish it. Otherwise: " +
				p.commandToRestoreNewestState()
		}
		p.AddUnmetGoal(u)
		return true
	}
	return false
}

// commandToRestoreNewestState returns the command that restores the newest swarm state in the repositories. That is the safety
// copy which an interrupted recovery has stored if it is newer than every backup, and otherwise the latest backup.
func (p *strategyBase) commandToRestoreNewestState() string {
	if c, _ := p.finder.NewestBackup(true); c != nil && c.Backup.Kind == state.KindSafety {
		return fmt.Sprintf("%s (the state of %s at %s)", p.Offer(cmdline.PlanRestore(c.Backup.ID)), c.Backup.Node,
			words.Time(c.Backup.TakenAt))
	}
	return p.Offer(cmdline.PlanRestore(cmdline.Latest))
}

// WarnOfInterruptedRecoveries adds warnings about what interrupted recoveries have left behind: prepared swarm
// directories that nothing will use, and blocked engines that could be released instead of recovered. It adds none
// while a repository is locked, because another run may be about to use them.
func (p *Planner) WarnOfInterruptedRecoveries() {
	if slices.ContainsFunc(p.Cluster.Observed.Repositories, func(r state.Repository) bool { return r.Lock != nil }) {
		return
	}
	for _, l := range cluster.FindLeftRecoveries(p.Cluster.Membership, p.Cluster.Quorum) {
		if l.Idle() && len(l.Staged) > 0 {
			p.AddHazard(diag.RecoveryLeft, 0, l.Staged[0], "Recovery %s was interrupted before it replaced anything. "+
				"The state that it prepared, with all secrets unencrypted, is still on %s", l.ID, strings.Join(l.Staged, ", "))
		}
		if r := p.Plan.Recovery; len(l.Held) > 0 && l.Ends() && (r == nil || r.MakesCluster()) {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.RecoveryLeft, Node: l.Held[0],
				Remedy: "To abandon the recovery and let the engine start again: requeen abandon",
				Text: fmt.Sprintf("Recovery %s was interrupted before it replaced anything. "+
					"It still keeps the engine of %s from starting.", l.ID, words.List(l.Held))})
		}
	}
}

// managerForVerifyCommands returns the manager that is passed to the recovery.verify commands: the one from which the new
// cluster is created, or else the last one that the recovery brings back. It returns nil if the plan has no recovery
// steps.
func (p *Planner) managerForVerifyCommands() *cluster.Node {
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

// WarnOfNewerBackupByClone adds a warning if a copy of this swarm on other hosts has made a backup that is newer than the
// swarm's own last backup.
func (p *Planner) WarnOfNewerBackupByClone() {
	if b := p.Cluster.NewerBackupByClonedSwarm(); b != nil && p.In.Restore == "" {
		p.AddHazard(diag.OtherSwarmStores, 0, "", "Another copy of this swarm has made backup %s on %s, "+
			"which can happen after a trial recovery. That backup does not count for this swarm", b.ID,
			cmp.Or(b.Address, b.Node))
	}
}

// Summary returns the part of the plan's summary that describes the recovery: its source, its steps, and the resulting
// quorum. It returns "" if the plan has no recovery.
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
		word := draft.StepSummaryVerb(s) + " " + words.List(append([]string{s.Node}, s.With...))
		if s.OfRecovery() && s.Kind != document.AwaitServices && (len(parts) == 0 || parts[len(parts)-1] != word) {
			parts = append(parts, word)
		}
	}
	list, in := strings.Join(parts, ", "), ", in "+words.Count(steps, "step", "steps")
	what := map[document.Rung]string{
		document.RungStart:   "1 recovery, with the existing managers: " + list,
		document.RungForce:   "1 recovery, from the state of " + r.Node + in,
		document.RungRestore: "1 recovery, from backup " + r.Backup + in,
		document.RungGrow:    "nodes come back: " + list,
	}[r.Rung]
	m := p.Plan.Steps[len(p.Plan.Steps)-1].Margin
	return fmt.Sprintf("%s; then %d of %s, quorum %d", what, m.Up, words.Count(m.Managers, "manager", "managers"), m.Quorum)
}
