package plan

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/schema"
)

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

// blockView returns a backup block with all its sources as Data, also the found ones.
func blockView(c *cluster.Cluster, b schema.Backup) schema.Backup {
	b.Data = slices.DeleteFunc(slices.Clone(b.Data), func(d schema.Data) bool { return d.Found })
	for i, s := range c.SourcesOf(b.Name) {
		if s.Found {
			b.Data = append(b.Data, schema.Data{Kind: s.Kind, Name: s.Name, Volume: s.Volume, Path: s.Path, Exclude: s.Exclude, Timeout: s.Timeout,
				OnError: schema.OnErrorContinue, Found: true, Range: b.Applications.Range})
		}
		b.Data[i].Node, b.Data[i].Incremental = s.Node, s.Incremental
	}
	return b
}

// lockNeeded is the unmet goal of a backup that is due while no lock may be taken.
func lockNeeded(n *cluster.Need) Unmet {
	return Unmet{Code: diag.LockNeeded, About: n.Goal(),
		Reason: fmt.Sprintf("%s. A new one needs the lock of repository %q, which -lock=false does not take: without it, two runs could stop two managers.", words.Capital(n.Reason), n.Block.Repository),
		Remedy: diag.Remedy(diag.LockNeeded)}
}

func (p *planner) makeQuick(n *cluster.Need) {
	n.MakeQuick(p.in.Quick)
	if unmatched := p.cluster.UnmatchedPatterns(n.Quick, n.Block.Included()); len(unmatched) > 0 {
		names := lists.Filter(p.cluster.ApplicationNames(), func(name string) bool { return state.Includes(n.Block.Included(), name) })
		p.unmetNeed(n, Unmet{Code: diag.BackupPartial, About: n.Goal(), Reason: fmt.Sprintf("Backup %q takes no %s.", n.Block.Name, words.List(unmatched)),
			Remedy: "Name one of its applications: " + words.Few(names, 20) + "."})
	}
}

func includedContainers(list []state.BackupContainer, only []string) []state.BackupContainer {
	return slices.DeleteFunc(list, func(c state.BackupContainer) bool { return !state.Includes(only, c.Application) })
}

func (p *planner) includedHomeless(only []string) []state.Database {
	return lists.Filter(p.cluster.Homeless(), func(db state.Database) bool { return state.Includes(only, p.cluster.ApplicationOf(db.Name)) })
}
