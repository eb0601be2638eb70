package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// NewestWith is the newest backup of the same block as another one, in any repository, that
// holds a source of data; nil where none does.
func NewestWith(st *state.State, like state.Backup, id string) *state.Backup {
	in := lineage.Input{Cluster: like.Cluster, SwarmID: like.SwarmID, Now: st.ObservedAt}
	for i := range st.Repositories {
		in.Repositories = append(in.Repositories, &st.Repositories[i])
	}
	holds := func(b *state.Backup) bool { return b.Holds(id) }
	if listed := like.Source(id); listed != nil {
		holds = func(b *state.Backup) bool { return b.CopyOf(*listed) != nil }
	}
	selector := lineage.NewSelector(in, &state.Swarm{Epoch: like.Epoch, ParentEpoch: like.ParentEpoch})
	if best := selector.WithPartial().Likeliest(func(b *state.Backup) bool { return b.Backup == like.Backup && holds(b) }); best != nil {
		return best.Backup
	}
	return nil
}

// dataBack looks again at the data that could not be read, once the plan has brought nodes
// back.
func (p *planner) dataBack(needs []*cluster.Need) {
	if p.plan.Recovery != nil {
		return // no manager is stopped beside that
	}
	for _, n := range p.wanted(needs) {
		if n.Newest == nil || n.Due || n.Unmet {
			continue
		}
		if p.cluster.DataDue(n, p.in.Now); n.Due {
			p.mayStore(n)
		}
	}
}

// lateData are the unmet goals of data of which no young backup is there, and which this
// plan does not read.
func (p *planner) lateData(needs []*cluster.Need) {
	if !p.cluster.Usable() || p.plan.Recovery != nil || len(p.busy) > 0 {
		return
	}
	for _, n := range p.wanted(needs) {
		if slices.Contains(p.plan.FirstBackups, n.Block.Name) {
			continue // that backup is planned once the services run
		}
		if n.Repo == nil || n.Unmet {
			continue
		}
		var withoutRestic []cluster.Coverage
		for _, s := range n.Coverage {
			isUnread := s.Late && !p.reads(n.Block.Name, s.ID())
			switch {
			case isUnread && p.cluster.ResticLack(s.Source).Exists():
				withoutRestic = append(withoutRestic, s)
			case isUnread || s.Elsewhere != "":
				p.unmet(p.lateSource(n, s))
			}
		}
		p.lateForRestic(n, withoutRestic)
	}
}

// reads tells whether the plan reads a source of data for a backup.
func (p *planner) reads(backup, id string) bool {
	return slices.ContainsFunc(p.plan.Steps, func(s Step) bool {
		return s.Kind == ArchiveData && s.Backup == backup && slices.ContainsFunc(s.Data.Sources, func(d DataSource) bool { return d.ID() == id && d.LeftOut == "" })
	})
}

func sourceGoal(n *cluster.Need, s cluster.Coverage) cluster.Goal {
	return cluster.Goal{Aspect: cluster.Read, Subject: s.ID(),
		Value: fmt.Sprintf("backup %q: a copy younger than %s in %s", n.Block.Name, words.Span(n.Block.MaxAge), n.Where())}
}

func (p *planner) lateSource(n *cluster.Need, s cluster.Coverage) Unmet {
	u := Unmet{Code: diag.DataNotFresh, About: sourceGoal(n, s), Node: s.Node, Reason: words.Capital(s.Copied(p.in.Now)) + "."}
	if s.Elsewhere != "" {
		u.Reason = s.Elsewhere + ". What it writes there is not backed up."
		u.Remedy = fmt.Sprintf("To back it up, declare %s on the node where the service runs now. To go back to the data on %s, move the service there again and keep it there with a placement constraint.", s.ID(), s.Node)
		return u
	}
	if o := p.cluster.DataObstacle(s.Source); o.Code != "" {
		u.Reason, u.Because = u.Reason+" It can't be read now: "+words.Sentence(o.Text), o.Because
		if s.Found {
			u.Remedy = lateFoundRemedy(s)
			return u
		}
		u.Remedy = "Fix that. The next plan then backs it up."
		if s.Newest != nil {
			u.Remedy += fmt.Sprintf(" If %s is gone for good, declare %s on another node, then restore it there: requeen plan -restore=latest -only=%s", s.Node, s.ID(), s.ID())
		}
		return u
	}
	u.Reason += fmt.Sprintf(" It could not be read when backup %s was made. The next backup tries again.", n.Newest.ID)
	u.Remedy = fmt.Sprintf("The output of that run says why. Fix it, then try again now: requeen apply -backup -target=%s%s", TargetBackup, n.Block.Name)
	return u
}

// suspectNeed is the unmet goal of a block whose newest backup waits for somebody's word.
func suspectNeed(n *cluster.Need) Unmet {
	fix := diag.Remedy(diag.SuspectWaits)
	if n.Newest != nil {
		fix = "See what is missing: requeen backup diff " + n.Newest.ID + " live. " + fix
	}
	return Unmet{Code: diag.SuspectWaits, About: n.Goal(), Remedy: fix,
		Reason: words.Capital(n.Reason) + fmt.Sprintf(". No new one is made until that backup is %s old, or services are added or removed.", words.Span(n.Block.MaxAge))}
}

// mayLack tells whether the copy of a cut run may still be needed, since the storage did not
// give the manifest by which that is known.
func mayLack(n *cluster.Need, run string) bool {
	return n.Unsure != nil || slices.ContainsFunc(n.Places, func(r *state.Repository) bool {
		return slices.ContainsFunc(r.Backups, func(b state.Backup) bool { return b.ID == run && cluster.Unread(&b) })
	})
}

// unsureNeed is the unmet goal of a block whose newest backup can't be read now.
func unsureNeed(n *cluster.Need) Unmet {
	return Unmet{Code: diag.FreshnessUnknown, About: n.Goal(), Reason: words.Sentence(words.Capital(n.Reason) + ". No new backup is made until that is known"),
		Remedy: cmp.Or(n.Unsure.Problem.Remedy, diag.Remedy(diag.FreshnessUnknown))}
}

// unreadHazard tells of the backups that the storage did not give.
func (p *planner) unreadHazard(r *state.Repository) {
	var list []string
	var first *state.Problem
	for i := range r.Backups {
		if b := &r.Backups[i]; cluster.Unread(b) {
			list = append(list, b.ID)
			if first == nil {
				first = b.Problem
			}
		}
	}
	if first == nil {
		return
	}
	p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.BackupUnread, Remedy: cmp.Or(first.Remedy, diag.Remedy(diag.BackupUnread)),
		Text: words.Sentence(fmt.Sprintf("%s in repository %q can't be read now, so %s neither used nor deleted: %s (%s)",
			words.Count(len(list), "backup", "backups"), r.Name, words.Plural(len(list), "it is", "they are"), words.Some(list), words.Clause(first.Text)))})
}

// notHealthy says that no manager is stopped for a backup as the cluster is,
// unless what a cut run left was the cause and the plan mends it.
func (p *planner) notHealthy(needs []*cluster.Need) {
	if p.cluster.Usable() {
		p.afterRecovery(needs)
		return
	}
	mended, told := p.mended() || p.plan.Recovery != nil, p.judged
	reason := fmt.Sprintf("The cluster is %s: %s", p.cluster.Condition.Name, words.Sentence(p.cluster.Condition.Reason))
	if !mended && !told {
		p.unmet(Unmet{Code: diag.NotHealthy, About: p.goalLeader(), Because: cluster.Cause{Of: cluster.ConditionReason},
			Reason: reason, Remedy: p.cluster.ByHand()})
	}
	for _, n := range needs {
		if !n.Due || n.Met || n.Unmet {
			continue
		}
		u := Unmet{Code: diag.NotHealthy, About: n.Goal(), Remedy: "Bring the swarm back first, then plan again.",
			Reason: fmt.Sprintf("%s. The cluster is %s, and a new backup needs a leader that answers.", words.Capital(n.Reason), p.cluster.Condition.Name)}
		if p.plan.Recovery.MakesCluster() && n.Repo != nil && !p.in.NoLock {
			u.Reason = words.Capital(n.Reason) + ". Once its managers are back, the next plan picks one to copy."
		}
		if mended {
			u.Remedy = "Run requeen apply to bring the swarm back, then plan again."
		}
		p.unmetNeed(n, u)
	}
}

// afterRecovery says which backups wait for nodes that come back into a swarm that
// answers.
func (p *planner) afterRecovery(needs []*cluster.Need) {
	for _, n := range needs {
		if p.plan.Recovery != nil && n.Due && !n.Met && !n.Unmet {
			p.unmetNeed(n, Unmet{Code: diag.NotHealthy, About: n.Goal(), Remedy: "Run requeen apply to bring the nodes back, then plan again. To make the backup now, without waiting for them: requeen backup run " + n.Block.Name,
				Reason: words.Capital(n.Reason) + ". This plan brings nodes back, and stops no manager at the same time."})
		}
	}
}

// mended tells whether the steps so far bring a quorum back.
func (p *planner) mended() bool {
	return len(p.plan.Steps) > 0 && p.cluster.Observed.Swarm == nil && p.cluster.Tally().Spare() >= 0
}

// lateFoundRemedy says what to do about a found source that can't be read.
func lateFoundRemedy(s cluster.Coverage) string {
	id := words.Argument(s.ID())
	remedy := fmt.Sprintf("Fix that, and the next plan backs it up. To do without it, add %q to exclude in the applications block.", s.ID())
	if s.Newest != nil {
		remedy += " To restore it: requeen plan -restore=latest -only=" + id
	}
	return remedy
}

// lateForRestic adds one unmet goal for each machine whose lack of restic keeps sources from being backed up.
func (p *planner) lateForRestic(n *cluster.Need, late []cluster.Coverage) {
	for _, group := range words.Alike(late, func(s cluster.Coverage) string { return p.cluster.ResticLack(s.Source).Node }) {
		lack, ids := p.cluster.ResticLack(group[0].Source), lists.Map(group, func(s cluster.Coverage) string { return s.ID() })
		goal := sourceGoal(n, group[0])
		if len(group) > 1 {
			goal.Subject = words.Count(len(group), "source", "sources")
		}
		p.unmet(Unmet{Code: diag.ResticMissing, About: goal, Node: lack.Node, Remedy: lack.Remedy,
			Reason: fmt.Sprintf("%s can't be backed up, because %s.", words.Few(ids, 8), lack.Reason)})
	}
}
