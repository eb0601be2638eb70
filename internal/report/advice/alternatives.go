package advice

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan"
)

// maxExclusionAttempts limits how many times more parts are excluded from a refused restore. Each attempt may be
// refused for a new reason.
const maxExclusionAttempts = 3

const listBackupsRemedy = "To see the other backups: requeen backup list"

// explainRefusal returns the text that takes the place of a refused restore: the planner's reason, followed by those of
// its remedies that would work.
func (c *Checker) explainRefusal(r cmdline.Restore, u *cluster.Unmet) string {
	u = cmp.Or(c.plannerRefusal(r, c.advisorOfAlternativesTo(r)), u)
	remedy, isPartly := u.Remedy, false
	if u.Exclusion != nil {
		remedy = u.Exclusion.OtherRemedies
		var rest cmdline.Restore
		if rest, isPartly = c.acceptedRest(r, u); isPartly {
			remedy = strings.TrimSpace(words.Sentence(remedy) + " " + u.Exclusion.Purpose + ": " + rest.String())
		}
	}
	text := refusalSentence(r, isPartly) + " " + words.Sentence(u.Reason) + " " + cmp.Or(remedy, listBackupsRemedy)
	return words.Clause(strings.TrimSpace(text))
}

// acceptedRest returns a refused restore without the parts that the planner refuses, and whether it accepts that.
func (c *Checker) acceptedRest(r cmdline.Restore, u *cluster.Unmet) (rest cmdline.Restore, isAccepted bool) {
	for attempt := 0; attempt < maxExclusionAttempts && u != nil && u.Exclusion != nil; attempt++ {
		r = r.Excluding(u.Exclusion.Parts...)
		u = c.planOrReuseRefusal(r)
	}
	return r, u == nil
}

// advisorOfAlternativesTo returns the advisor for the remedies of a refused restore. It accepts only the restores that
// undo no more than that one. Restoring an older backup, or the whole swarm instead of one source, would discard data
// that was never lost.
func (c *Checker) advisorOfAlternativesTo(refused cmdline.Restore) cmdline.Advisor {
	return func(other cmdline.Restore) string {
		isWider := restoresSwarm(other) && !restoresSwarm(refused)
		switch {
		case isWider || c.mayPredate(other.Backup, refused.Backup):
			return "that restore may discard newer data. " + listBackupsRemedy
		case c.isRefused(other):
			return refusalSentence(other, false) + " " + listBackupsRemedy
		}
		return ""
	}
}

// mayPredate reports whether one value of -restore may name an older backup than another. The result is false only if
// it is known to name the same backup or a newer one.
func (c *Checker) mayPredate(argument, other string) bool {
	reference := c.namedBackup(other)
	return argument != other && (reference.ID == "" || c.namedBackup(argument).TakenAt.Before(reference.TakenAt))
}

func restoresSwarm(r cmdline.Restore) bool {
	return (len(r.Only) == 0 || slices.Contains(r.Only, plan.PartSwarm)) && !slices.Contains(r.Exclude, plan.PartSwarm)
}

// refusalSentence returns the sentence that says that a restore is refused. isPartly is set if the restore would work
// with some parts excluded.
func refusalSentence(r cmdline.Restore, isPartly bool) string {
	id, _ := cmdline.CutWAL(r.Backup)
	subject, backup := words.Some(r.Only), "backup "+id
	switch {
	case restoresSwarm(r):
		subject = "the swarm"
	case len(r.Only) == 0 || slices.Contains(r.Only, plan.PartMissing):
		subject = "the missing parts"
	}
	if id == cmdline.Latest {
		backup = "the latest backup"
	}
	if isPartly {
		return subject + " can be restored from " + backup + " only in part."
	}
	return subject + " can't be restored from " + backup + " now."
}
