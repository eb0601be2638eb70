package plan

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// latest asks the selector for the backup to restore. why is set where it refuses to choose.
func (p *planner) latest(s lineage.Selector, wants ...lineage.Want) (c *lineage.Candidate, why string) {
	p.choice = s.Select(wants...)
	c, unread := p.choice.Latest, p.choice.Unread
	switch {
	case p.choice.IsAmbiguous():
		return nil, p.choice.Ambiguity()
	case c != nil && unread != nil:
		return nil, fmt.Sprintf("the newest backup, %s in repository %q, can't be read now: %s. To restore the older %s anyway: %s",
			unread.Backup.ID, unread.Repository, words.Clause(unread.Backup.Problem.Text), c.Backup.ID, p.restoreCommand(c.Backup.ID, p.in.Onto))
	}
	return c, ""
}

// newestBackup returns the latest backup of the whole swarm, or why there is none. A safety copy serves where
// nothing else is left of the state; who asks for latest does not mean what an interrupted run has just saved.
func (p *planner) newestBackup(withSafety bool) (*lineage.Candidate, string) {
	isDamaged := func(b *state.Backup) bool { return b.Opening != nil && b.Opening.Damaged }
	s := p.selector
	s.WithSafety = withSafety
	best, refusal := p.latest(s, func(b *state.Backup) bool { return !isDamaged(b) })
	why := "no repository that could be read has a backup of it"
	for _, r := range p.cluster.PlacesFirst() {
		if r.Looked != state.Present {
			why = "repository " + r.Name + " can't be read now"
		}
		for i := range r.Backups {
			if b := &r.Backups[i]; isDamaged(b) {
				p.hazard(diag.BackupDamaged, 0, "", "Backup %s in repository %q is damaged and can't be restored: %s", b.ID, r.Name, words.Clause(b.Opening.Problem.Text))
			}
		}
	}
	if len(p.choice.Newer) > 0 {
		b := p.choice.Newer[0].Backup
		why = "backup " + b.ID + " can't be used: " + cmp.Or(lineage.Fault(b, p.in.Now), "it is from another branch of the swarm")
		if isDamaged(b) {
			why = fmt.Sprintf("backup %s in repository %q can't be restored: %s", b.ID, p.choice.Newer[0].Repository, words.Clause(b.Opening.Problem.Text))
		}
	}
	return p.firstCopy(best), cmp.Or(refusal, why)
}

// newestUsable returns the newest backup of a block on the swarm's branch that has something, or nil. It may be partial.
func (p *planner) newestUsable(has lineage.Want) *lineage.Candidate {
	return p.selector.WithPartial().Likeliest(func(b *state.Backup) bool {
		return (b.Kind == state.KindRegular || b.Kind == state.KindQuick) && has(b)
	})
}

// noBackup is the refusal where the backup that is asked for was not found, or latest is ambiguous.
func (p *planner) noBackup(goal cluster.Goal, why string) Unmet {
	remedy := "To see the existing backups: requeen backup list"
	if p.choice.IsAmbiguous() {
		var commands []string
		for _, o := range p.choice.Others {
			commands = append(commands, p.restoreCommand(o.Backup.ID, p.in.Onto))
		}
		remedy = "Name the backup of the real swarm: " + strings.Join(commands, ", or ")
	}
	return Unmet{Code: diag.BackupUnfit, About: goal, Reason: words.Capital(words.Sentence(why)), Remedy: remedy}
}

// otherBranch returns sentences about a backup of another branch that latest has passed over, or "".
func (p *planner) otherBranch() string {
	if p.choice.Latest == nil || len(p.choice.Others) == 0 {
		return ""
	}
	other := p.choice.Others[0].Backup
	return fmt.Sprintf(". Backup %s (%s old) is from another branch of the swarm, as after a trial on other machines. To restore that instead: %s",
		other.ID, words.Span(p.in.Now.Sub(other.TakenAt)), p.restoreCommand(other.ID, p.in.Onto))
}

// usesOneBranch reports what otherBranch has found, in a plan that replaces nothing.
func (p *planner) usesOneBranch(b *state.Backup, other string) {
	if other == "" {
		return
	}
	p.plan.Hazards = append(p.plan.Hazards, Hazard{Code: diag.OlderHoldsData,
		Text:   words.Sentence(fmt.Sprintf("Uses backup %s (%s old)%s", b.ID, words.Span(p.in.Now.Sub(b.TakenAt)), other)),
		Remedy: "Check that this backup is of the real swarm before you apply the plan: requeen backup show -verbose " + b.ID})
}
