package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// restoring prepares a new cluster from a backup.
type restoring struct {
	*strategyBase
	candidate *lineage.Candidate
}

// otherCopies says of a backup's repositories that come before the one that it is
// restored from why they are not the ones, "" where there is none.
func (p *restoring) otherCopies(c *lineage.Candidate) string {
	block := p.Cluster.Declared.Backup(c.Backup.Backup)
	if block == nil || len(block.Copies) == 0 {
		return ""
	}
	var parts []string
	for _, name := range block.Copies[:max(slices.Index(block.Copies, c.Repository), 0)] {
		r := p.Cluster.Observed.Repository(name)
		why := "it can't be read now"
		if r != nil && r.Looked == state.Present {
			why = "it does not have this backup"
			if b := p.finder.CopyInRepository(r, c.Backup); b != nil {
				why = cmp.Or(p.finder.UnusableCopyReason(r, b), "another one was chosen")
			}
		}
		parts = append(parts, fmt.Sprintf("%q (%s)", name, words.Clause(why)))
	}
	if len(parts) == 0 {
		return ""
	}
	return fmt.Sprintf(". Takes it from repository %q. Not usable: %s", c.Repository, words.List(parts))
}

// bootedWords say of a backup that is restored whether an engine has booted it before.
func bootedWords(b *state.Backup, now time.Time) string {
	if b.Checked == nil || b.Checked.Drill == nil || b.Checked.Drill.Untried != "" {
		return "No drill has tested this backup yet"
	}
	d := b.Checked.Drill
	if !d.Whole() {
		return fmt.Sprintf("This backup failed its drill %s ago: %s", words.Span(max(now.Sub(d.At), 0)), words.Clause(d.Problem))
	}
	return fmt.Sprintf("This backup passed a drill %s ago, with engine %s", words.Span(max(now.Sub(d.At), 0)), d.EngineVersion)
}

// readmitted tells of nodes that were removed from the living swarm since the backup was
// taken: the state that is brought back lists them, and has forgotten that their
// certificates were revoked (safety rule 14).
func (p *restoring) readmitted(step int, store *state.Store) {
	if store == nil || p.Cluster.Observed.Swarm == nil || p.Cluster.Membership.Identity.Replaces != "" {
		return
	}
	var names []string
	for id, n := range store.Nodes {
		if !slices.ContainsFunc(p.Cluster.Observed.Swarm.Nodes, func(m state.SwarmNode) bool { return m.ID == id || m.Hostname == n.Hostname }) {
			names = append(names, cmp.Or(n.Hostname, id))
		}
	}
	if len(names) > 0 {
		slices.Sort(names)
		p.AddHazard(diag.NodesReadmitted, step, "", "These nodes were removed from the swarm, and can join it again after the restore: %s", words.Some(names))
	}
}

func (p *restoring) begunHazard(step int, target *cluster.Node) {
	if p.Cluster.Membership.Identity.Replaces == "" {
		return
	}
	p.AddHazard(diag.SwarmEnds, step, target.Declared.Name, "The hosts are now in another swarm, %s%s. "+
		"That swarm is shut down, and its state is moved aside. Approve this only if it was started by mistake "+
		"(docker swarm init) over the one in the backup, and never if these are the hosts of another cluster",
		p.Cluster.Membership.Identity.Replaces, cluster.BegunWords(p.Cluster.Observed))
}

// rungRestore makes a new cluster out of the newest verified backup.
func (p *restoring) rungRestore() {
	if p.finder.RefuseIfClockIsBehind(p.LeaderGoal()) {
		return
	}
	c, why := p.finder.NewestBackup(true)
	if p.finder.IsAmbiguous() {
		p.AddUnmetGoal(p.finder.NoBackupGoal(p.LeaderGoal(), "No declared manager has the swarm's state ("+p.gone()+"), and "+why))
		return
	}
	if c == nil {
		p.AddUnmetGoal(cluster.Unmet{Code: diag.NothingToRecover, About: p.LeaderGoal(),
			Reason: words.Sentence("No declared manager has the swarm's state (" + p.gone() + "), and " + words.Clause(why) + p.movedByHand(time.Time{})), Remedy: diag.Remedy(diag.NothingToRecover)})
		return
	}
	c = p.restores.WithNewerPartialBackups(c)
	if target := p.checkRestoreAndPickManager(c, fmt.Sprintf("No declared manager has the swarm's state (%s). Backup %s could be restored", p.gone(), c.Backup.ID)); target != nil {
		p.restoreSteps(c, target)
		p.warnOfOtherEpochs(c.Backup)
	}
}

// warnOfOtherEpochs names the versions of the swarm whose changes the restored backup lacks.
func (p *restoring) warnOfOtherEpochs(restored *state.Backup) {
	epochs := p.Cluster.Recoveries.Lineage().EpochsWithoutSuccessor()
	for _, epoch := range epochs {
		other := p.newestBackupOf(restored.SwarmID, epoch)
		if len(epochs) < 2 || epoch == restored.Epoch || other == nil {
			continue
		}
		p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.StateGoesBack,
			Text: fmt.Sprintf("Another version of the swarm, from %s, is not restored. Its newest backup is %s.",
				cluster.EpochName(epoch), other.ID),
			Remedy: "To restore that version instead: " + p.Offer(cmdline.PlanRestore(other.ID))})
	}
}

// newestBackupOf returns the newest backup of an epoch, or nil.
func (p *restoring) newestBackupOf(swarmID, epoch string) (newest *state.Backup) {
	for _, r := range p.Cluster.History.ObservedRepositories() {
		for i := range r.Backups {
			b := &r.Backups[i]
			isOfEpoch := b.SwarmID == swarmID && b.Epoch == epoch && b.Problem == nil
			if isOfEpoch && (newest == nil || b.TakenAt.After(newest.TakenAt)) {
				newest = b
			}
		}
	}
	return newest
}

func (p *restoring) restoreSteps(c *lineage.Candidate, target *cluster.Node) {
	b := c.Backup
	r := p.createRecoveryInPlan(document.RungRestore, target.Declared.Name)
	r.Backup, r.Repository, r.ParentEpoch, r.Autolock = b.ID, c.Repository, b.Epoch, b.Autolocked
	r.Asked = p.In.Restore != ""
	r.ReplacedEpochs = slices.DeleteFunc(p.Cluster.Recoveries.EpochsReplacedByRestoreOf(b),
		func(epoch string) bool { return epoch == r.ID })
	p.takeover.setClusterAddresses(r, target)
	p.takeover.evidence(r, b.Raft.RaftID)
	// The old host of a move stays in the old swarm, so it never comes back with that ID (safety rule 3).
	isSameNode := target.Declared.Name == b.Node || p.Plan.Move != nil && slices.Contains(target.Declared.Replaces, b.Node)
	r.FreshIdentity = b.NodeID != "" && target.NodeID() != b.NodeID && (!isSameNode || hasNodeID(p.Cluster.Membership, b.NodeID))
	if p.Plan.Move == nil { // the old managers of a move answer, and have no tasks
		r.Unfenced = p.takeover.unfenced(target, b.Raft.Members)
	}
	r.Expires = p.Plan.PlannedAt.Add(document.Expiry)
	p.candidate = c
	p.takeover = &clusterReplacement{strategyBase: p.strategyBase, newLeader: target, managersWithUsableLogs: p.backupMembers(b), newSwarmState: b.Opening.Content(), stateThatMayOmitWorkers: b.Opening.Content(),
		servicesWithReplacedData: p.data.Places.ServicesWithRestoredAnonymousVolumes(c)}
	runPhases(p.phases())
}

func (p *restoring) prepareFromBackup() {
	c, b, target := p.candidate, p.candidate.Backup, p.takeover.newLeader
	why := "No declared manager has the swarm's state (" + p.gone() + ")"
	if p.Cluster.RaftLogs.FurthestManager() != nil {
		why = "No declared manager has a state that is as new as the latest backup (" + p.gone() + ")"
	}
	if p.In.Restore != "" {
		why = "You asked for this restore"
	}
	s := p.addRecoveryStep(target, document.Prepare, document.Safe, prepareSwarmStateTimeout, "%s. Builds a new swarm state from backup %s (%s old, made on %s), with %s as the only manager, at %s. Nothing is stopped until this has worked%s. %s",
		why, b.ID, words.Span(p.In.Now.Sub(b.TakenAt)), b.Node, target.Declared.Name, p.Plan.Recovery.Address, p.otherCopies(c), bootedWords(b, p.In.Now))
	s.Notice = diag.Hide(words.Sentence(bootedWords(b, p.In.Now) + p.otherCopies(c)))
	s.Repository = c.Repository
	switch o := b.Opening; {
	case o != nil && o.Store != nil:
	case o != nil && o.Problem != nil:
		p.AddHazard(diag.NotOpenedYet, s.ID, target.Declared.Name, "Backup %s could not be opened on this machine: %s",
			b.ID, words.Clause(o.Problem.Text))
	case b.OpenedAt.IsZero():
		p.AddHazard(diag.NotOpenedYet, s.ID, target.Declared.Name, "Backup %s has never been test-decrypted", b.ID)
	}
}

func (p *restoring) backUpForUndo() { p.data.AddUndoOfSwarmRestore(p.candidate) }

func (p *restoring) holdTarget() {
	reason := "Stops %s's engine until the new cluster is made"
	if p.takeover.newLeader.Fresh() {
		reason = "%s is in no swarm. Checks that once more, and stops its engine only if it may be in one after all"
	}
	p.addRecoveryStep(p.takeover.newLeader, document.Hold, document.Interrupts, stopOrFenceEngineTimeout, reason, p.takeover.newLeader.Declared.Name)
}

// saveLeader stores the state of a swarm that answers before a restore replaces it.
func (p *restoring) saveLeader() {
	if p.Plan.Recovery.Asked && p.Cluster.Quorum.IsLeader(p.takeover.newLeader) {
		p.takeover.planCopyOfOldManagerState(p.takeover.newLeader)
	}
}

// restoreApplications names the restore's hazards, and brings images, data and containers back.
func (p *restoring) restoreApplications() {
	c, b, target := p.candidate, p.candidate.Backup, p.takeover.newLeader
	p.restoreHazards(b, target)
	p.data.Places.WarnOfDataNotInBackup(c, target)
	p.containers.running(b.Opening.Content(), p.takeover.servicesWithReplacedData)
	p.restores.PlanAfterSwarmRestore(c, target, p.takeover.joinWorkersAndReplaceLostNodes(b, b.Opening.Content()))
}

// hasNodeID tells whether a declared host holds a node ID.
func hasNodeID(membership *cluster.Membership, id string) bool {
	return slices.ContainsFunc(membership.Nodes, func(n *cluster.Node) bool { return n.NodeID() == id })
}

// backupMembers stands in for the survivors in the question who keeps its
// certificates: the members that the backup's log names.
func (p *restoring) backupMembers(b *state.Backup) []*cluster.Node {
	return []*cluster.Node{{Host: state.Host{SwarmDir: state.SwarmDir{Raft: &b.Raft}}}}
}

func (p *restoring) restoreHazards(b *state.Backup, target *cluster.Node) {
	step := 0
	for _, s := range p.Plan.Steps {
		if s.Kind == document.Restore {
			step = s.ID
		}
	}
	since := ""
	if p.Cluster.Observed.Swarm != nil && p.Cluster.Membership.Identity.Replaces == "" && p.Cluster.Observed.Swarm.VersionIndex > b.Raft.Index {
		since = fmt.Sprintf(", at least %d of them", p.Cluster.Observed.Swarm.VersionIndex-b.Raft.Index)
	}
	p.begunHazard(step, target)
	p.readmitted(step, b.Opening.Content())
	o := b.Raft.Objects
	p.AddHazard(diag.StateGoesBack, step, target.Declared.Name, "The swarm goes back to what it was %s ago (%s): %s. All changes since then are lost%s%s%s%s",
		words.Span(p.In.Now.Sub(b.TakenAt)), words.Time(b.TakenAt), o.Held()+", "+words.Count(o.Nodes, "node", "nodes"), since, p.movedByHand(b.TakenAt), p.finder.UnreadRepositoriesNote(), p.finder.OtherBranchNote())
}

// movedByHand says which managers have a swarm's state beside its place that was written after a
// time, "" where none has: people move it there whose engine does not start. No plan looks into it.
// In a swarm that lives a member's place is taken: an older state there would break what raft rests on.
func (p *restoring) movedByHand(since time.Time) (text string) {
	if p.Cluster.Observed.Swarm != nil && p.Cluster.Membership.Identity.Replaces == "" {
		return ""
	}
	for _, n := range p.Cluster.Membership.Managers() {
		for _, a := range n.Host.SetAsides {
			own := a.DataOf != "" || strings.Contains(a.Path, ".requeen-") // a restore's, or a recovery's
			at := a.ChangedAt.Add(-n.Host.ClockSkew)
			if !own && a.HasRaft && at.After(since) {
				text += fmt.Sprintf(". %s also has a swarm state from %s, "+
					"which someone has moved to another directory. To use that state instead, "+
					"type on %s: %s; then plan again",
					n.Declared.Name, words.Time(at), n.Declared.Name, n.PutBack(a.Path))
			}
		}
	}
	return text
}
