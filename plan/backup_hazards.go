package plan

import (
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// runHazards tells what earlier runs left.
func (p *planner) runHazards() {
	for _, n := range p.cluster.Nodes {
		for _, r := range p.cluster.CutRuns(n) {
			p.hazard(diag.UnfinishedRun, 0, n.Declared.Name, "Run %s for backup %q was interrupted on %s in phase %s", r.ID, r.Backup, n.Declared.Name, r.Phase)
		}
	}
}

// stopHazard tells of what a stop for a backup costs. A running manager can be copied as well.
func (p *planner) stopHazard(code string, s Step, format string, args ...any) {
	p.hazard(code, s.ID, s.Node, format, args...)
	p.plan.Hazards[len(p.plan.Hazards)-1].Remedy = `To back up without stopping a manager, write in the backup's swarm block: consistency = "live"`
}

func (p *planner) stopHazards(s Step) {
	n := p.cluster.Node(s.Node)
	v := p.cluster.VoterOf(n)
	if v == nil || v.Entry == nil {
		v = &cluster.Voter{Node: n, Entry: &state.SwarmNode{}} // it joins before it is stopped
	}
	switch {
	case s.Margin.Managers == 1:
		p.stopHazard(diag.SingleManager, s, "%s is the only manager. While it is down, nothing can be deployed and failed containers are not replaced", s.Node)
	case s.Margin.Spare == 0:
		p.stopHazard(diag.NoSpareManager, s, "While %s is down, %d of %d managers are up, which is just enough. If one more fails, nothing can be deployed until it is back",
			s.Node, s.Margin.Up, s.Margin.Managers)
	}
	if count := v.Entry.RunningTasks; count > 0 {
		p.stopHazard(diag.TasksOnManager, s, "%s on %s and %s when its engine stops", words.Capital(words.Count(count, "task runs", "tasks run")), s.Node, words.Plural(count, "ends", "end"))
	}
	if p.cluster.Observed.Swarm == nil { // which would tell the tasks
		p.othersEnd(s.ID, n)
	} else {
		p.outsidersEnd(s.ID, n, v.Entry.RunningTasks)
	}
	if p.cluster.Autolocked(n) {
		p.hazard(diag.RebootWhileLocked, s.ID, s.Node, "The swarm is auto-locked. If %s reboots before this plan has unlocked it, it stays locked until someone unlocks it", s.Node)
	}
}

// storeHazards tells what is to be known of a backup once it is stored.
func (p *planner) storeHazards(s Step) {
	if p.cluster.Autolocked(p.cluster.Node(s.Node)) && !p.escrows(s) {
		p.hazard(diag.UnlockKeyElsewhere, s.ID, s.Node, "The swarm is auto-locked. Backup %q can be restored only with %s, which is not in the backup", s.Backup, p.keyWhen())
	}
	if r := p.cluster.Declared.Repository(s.Repository); r != nil && r.Plaintext {
		p.hazard(diag.PlaintextBackup, s.ID, s.Node, "Repository %q is not encrypted (plaintext): anyone who can read it gets the swarm's CA key, secrets and join tokens", s.Repository)
	}
}

// backupHazards tells which of a block's backups that are newer than the one
// that counts are suspect or dated in the future.
func (p *planner) backupHazards(n *cluster.Need) {
	if n.Repo == nil {
		return
	}
	for _, r := range n.Places {
		p.doubtedIn(n, r)
	}
}

func (p *planner) doubtedIn(n *cluster.Need, r *state.Repository) {
	m := p.cluster.Measure(n.Block.Name, p.in.Now)
	for i := range r.Backups {
		b := &r.Backups[i]
		if _, concerns := m.Fault(b); !concerns || b.Problem != nil || n.Newest != nil && !b.TakenAt.After(n.Newest.TakenAt) {
			continue
		}
		if len(b.Suspect) > 0 {
			p.hazard(diag.SuspectBackup, 0, "", "Backup %s in repository %q is suspect: %s", b.ID, r.Name, strings.Join(trimmed(b.Suspect), "; "))
		}
		if ahead := b.TakenAt.Sub(p.in.Now); ahead > cluster.MaxSkew {
			p.hazard(diag.BackupFromFuture, 0, "", "Backup %s in repository %q is dated %s, which is %s in the future", b.ID, r.Name, words.Time(b.TakenAt), words.Span(ahead))
		}
	}
}

// keyWhen names the key that seals a backup of this plan.
func (p *planner) keyWhen() string {
	for _, s := range p.plan.Steps {
		if s.Kind == RotateUnlockKey {
			return "the unlock key that this plan makes"
		}
	}
	return "the current unlock key"
}

// escrows tells whether the backup that a step makes holds the unlock key of its
// time, too.
func (p *planner) escrows(s Step) bool {
	b, r := p.cluster.Declared.Backup(s.Backup), p.cluster.Declared.Repository(s.Repository)
	return b != nil && b.KeyEscrow && r != nil && !r.Plaintext
}
