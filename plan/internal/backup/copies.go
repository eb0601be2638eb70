package backup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/repository/recipients"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/plan/internal/draft"
	"github.com/requeen/requeen/plan/internal/latest"
)

const copyTimeout = 3600 * time.Second

// holds tells whether any repository of a block has the backup of a run.
func holds(n *cluster.Need, id string) bool {
	return slices.ContainsFunc(n.Places, func(r *state.Repository) bool { return stored(r, id) })
}

func copyGoal(n *cluster.Need, to string) cluster.Goal {
	return cluster.Goal{Aspect: cluster.Stored, Subject: n.Block.Name, Value: "a copy in repository " + to}
}

// unlookedCopies are the unmet goals of the repositories that can't be looked at while
// another one of the same block can.
func (p *CopyAndPrunePlanner) unlookedCopies(n *cluster.Need) {
	for _, name := range n.Unlooked {
		reason, fix := "it was not checked", ""
		if r := p.Cluster.Observed.Repository(name); r != nil && r.Problem != nil {
			reason, fix = r.Problem.Text, r.Problem.Remedy
		}
		p.AddUnmetGoal(cluster.Unmet{Code: diag.RepositoryUnusable, About: copyGoal(n, name), Because: cluster.Cause{Of: cluster.StorageProblem, Name: name},
			Reason: fmt.Sprintf("Repository %q can't be used: %s No copy of backup %q can be checked or stored there.", name, words.Sentence(reason), n.Block.Name),
			Remedy: cmp.Or(fix, diag.Remedy(diag.RepositoryUnusable)) + " The next plan then copies the missing backup there, without stopping a manager."})
	}
}

// PlanCopies plans that every repository of a block gets what is in one of them: the
// backup that the plan makes, or the newest one that is young enough.
func (p *CopyAndPrunePlanner) PlanCopies() {
	for _, n := range p.TargetedBackupNeeds() {
		switch {
		case len(n.Block.Copies) == 0 || n.Repo == nil:
		case n.Met:
			for _, to := range n.Places[1:] {
				p.copyTo(n, to, document.Copying{From: n.Repo.Name, ID: n.Adopted}, nil,
					fmt.Sprintf("Copies the new %q backup from repository %q to repository %q", n.Block.Name,
						n.Repo.Name, to.Name))
			}
		case n.Due || n.Newest == nil || p.Plan.Recovery != nil || p.In.Restore != "":
		default:
			for _, to := range n.Missing {
				p.copyTo(n, to, document.Copying{From: n.Holder.Name, ID: n.Newest.ID}, n.Newest,
					fmt.Sprintf("Copies backup %s (%s old) from repository %q to repository %q, where it is missing. "+
						"No manager is stopped for that",
						n.Newest.ID, words.Span(max(p.In.Now.Sub(n.Newest.TakenAt), 0)), n.Holder.Name, to.Name))
			}
		}
		if len(n.Block.Copies) > 0 && n.Newest != nil && p.Plan.Recovery == nil && p.In.Restore == "" {
			p.copyData(n)
		}
	}
}

// copyTo plans a copy of a backup, nil of the one that the plan makes; why is a sentence without its full stop.
func (p *CopyAndPrunePlanner) copyTo(n *cluster.Need, to *state.Repository, c document.Copying, b *state.Backup, why string) {
	if u := p.copyRefused(n, to, c, b); u != nil {
		p.AddUnmetGoal(*u)
		return
	}
	if !p.sameForm(b, c, to.Name) {
		why += fmt.Sprintf(". Decrypts it with the identity of repository %q, "+
			"and stores it with the settings of repository %q", c.From, to.Name)
	}
	p.AppendStep(document.Step{Kind: document.CopyBackup, Backup: n.Block.Name, Repository: to.Name, Copy: &c, Risk: document.Safe, TimeoutSeconds: draft.Seconds(copyTimeout),
		Reason: words.Sentence(why)})
}

// copyRefused is the unmet goal of a copy that can't be made, nil where it can.
func (p *CopyAndPrunePlanner) copyRefused(n *cluster.Need, to *state.Repository, c document.Copying, of *state.Backup) *cluster.Unmet {
	goal := copyGoal(n, to.Name)
	if p.In.NoLock {
		return &cluster.Unmet{Code: diag.LockNeeded, About: goal, Reason: fmt.Sprintf("A copy needs the lock of repository %q, which -lock=false does not take.", to.Name), Remedy: diag.Remedy(diag.LockNeeded)}
	}
	for i := range to.Backups {
		if b := &to.Backups[i]; c.ID != "" && b.ID == c.ID {
			fault, _ := p.Cluster.DueBackups.MeasureFor(n.Block.Name, p.In.Now).Fault(b)
			return &cluster.Unmet{Code: diag.BackupNotCopied, About: goal,
				Reason: words.Sentence(fmt.Sprintf("Repository %q already has backup %s, but it can't be used, because %s. It is not overwritten", to.Name, b.ID, cmp.Or(fault, "it is a different one"))),
				Remedy: diag.Remedy(diag.BackupNotCopied)}
		}
	}
	if why := p.cannotCopy(of, c, to.Name); why != "" {
		return &cluster.Unmet{Code: diag.BackupNotCopied, About: goal, Reason: words.Sentence(fmt.Sprintf("Backups can't be copied from repository %q to %q: %s", c.From, to.Name, words.Clause(why))), Remedy: diag.Remedy(diag.BackupNotCopied)}
	}
	return nil
}

// sameForm tells whether a backup's stored objects serve in another repository as they
// are.
func (p *CopyAndPrunePlanner) sameForm(b *state.Backup, c document.Copying, to string) bool {
	from, into := p.Cluster.Declared.Repository(c.From), p.Cluster.Declared.Repository(to)
	if from == nil || into == nil {
		return true
	}
	keys, plain := from.Recipients, from.Plaintext
	if b != nil {
		keys, plain = b.Recipients, b.PlainStored
	}
	if plain || into.Plaintext {
		return plain && into.Plaintext
	}
	return recipients.HaveSameKeys(keys, into.Recipients)
}

// cannotCopy says why what one repository holds can't be made a backup in another, ""
// where it can be.
func (p *CopyAndPrunePlanner) cannotCopy(b *state.Backup, c document.Copying, to string) string {
	from, into := p.Cluster.Declared.Repository(c.From), p.Cluster.Declared.Repository(to)
	if from == nil || into == nil {
		return "one of the two repositories is not declared"
	}
	same := p.sameForm(b, c, to)
	if !same && latest.LacksIdentity(from) {
		return fmt.Sprintf("their recipients differ, and repository %q has no identity to decrypt a backup with", from.Name)
	}
	if !into.Signs() || same && from.Signs() && SameSet(from.VerifyKeys, into.VerifyKeys) {
		return ""
	}
	if !from.Signs() {
		return fmt.Sprintf("repository %q has a verify_key but repository %q has none, "+
			"and an unsigned backup is never signed later", into.Name, from.Name)
	}
	return p.SigningProblem(to)
}

// PlaintextHazard warns of a step that stores a backup unencrypted.
func (p *CopyAndPrunePlanner) PlaintextHazard(s document.Step) {
	if r := p.Cluster.Declared.Repository(s.Repository); r != nil && r.Plaintext {
		p.AddHazard(diag.PlaintextBackup, s.ID, s.Node, "Repository %q is not encrypted (plaintext): anyone who can read it gets the swarm's CA key, secrets and join tokens", s.Repository)
	}
}

// CopySummary says which backups that were there are copied.
func (p *CopyAndPrunePlanner) CopySummary(needs []*cluster.Need) string {
	var parts []string
	for _, s := range p.Plan.Steps {
		made := s.Copy != nil && slices.ContainsFunc(needs, func(n *cluster.Need) bool { return n.Met && n.Block.Name == s.Backup && n.Adopted == s.Copy.ID })
		if s.Kind == document.CopyBackup && !made {
			parts = append(parts, fmt.Sprintf("copy backup %s from %s to %s", s.Copy.ID, s.Copy.From, s.Repository))
		}
	}
	return strings.Join(parts, "; ")
}

// copyData plans that every repository of a block gets the newest backup of data that no
// later one holds: it stays for them, however old it is. So does the newest that holds
// anything of what a later one holds empty. What keep forgets goes from where it is.
func (p *CopyAndPrunePlanner) copyData(n *cluster.Need) {
	for _, s := range n.Coverage {
		if p.data.reads(n.Block.Name, s.ID()) || n.Block.Keep != nil && slices.Contains(n.Block.Keep.Forget, s.ID()) {
			continue
		}
		p.copyOld(n, s.Newest, s.In, s.ID())
		p.copyOld(n, s.Emptied, s.EmptiedIn, "any data of "+s.ID())
	}
}

// copyOld plans that every repository of a block gets a backup for the data that it holds.
// One of which a storage does not give the manifest now may be there.
func (p *CopyAndPrunePlanner) copyOld(n *cluster.Need, b *state.Backup, in *state.Repository, holds string) {
	if b == nil || b.ID == n.Newest.ID {
		return
	}
	m := p.Cluster.DueBackups.MeasureFor(n.Block.Name, p.In.Now)
	for _, to := range n.Places {
		there := slices.ContainsFunc(to.Backups, func(o state.Backup) bool { return o.ID == b.ID && (m.Sound(&o) || cluster.Unread(&o)) })
		coming := slices.ContainsFunc(p.Plan.Steps, func(o document.Step) bool {
			return o.Kind == document.CopyBackup && o.Repository == to.Name && o.Copy.ID == b.ID
		})
		if !there && !coming {
			p.copyTo(n, to, document.Copying{From: in.Name, ID: b.ID}, b,
				fmt.Sprintf("Copies backup %s (%s old) from repository %q to repository %q, "+
					"where it is missing: it is the newest one that holds %s. No manager is stopped for that",
					b.ID, words.Span(max(p.In.Now.Sub(b.TakenAt), 0)), in.Name, to.Name, holds))
		}
	}
}

// copied is the backup that a step copies, nil where it is the one that the plan makes.
func (p *CopyAndPrunePlanner) copied(s document.Step) *state.Backup {
	r := p.Cluster.Observed.Repository(s.Copy.From)
	if i := slices.IndexFunc(r.Backups, func(b state.Backup) bool { return b.ID == s.Copy.ID }); i >= 0 {
		return &r.Backups[i]
	}
	return nil
}

func SameSet(a, b []string) bool {
	return slices.Equal(lists.SortedUnique(a), lists.SortedUnique(b))
}
