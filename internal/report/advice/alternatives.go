package advice

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
)

// maxExclusionAttempts limits how many times more parts are excluded from a refused command. Each attempt may be
// refused for a new reason.
const maxExclusionAttempts = 3

// excludeFlagPattern matches an -exclude flag at the end of a planner's remedy. The user is meant to add that flag to
// the refused command.
var excludeFlagPattern = regexp.MustCompile(`: -exclude=(.+?)(?:\. [A-Z].*|\.? ?)$`)

// textForRefusedCommand returns the text that replaces a refused command: the reason for the refusal, followed by those of the
// planner's remedies that would work.
func (c *RestoreCommandChecker) textForRefusedCommand(r restoreRequest, typed string, u *cluster.Unmet) string {
	var remedies []string
	isPartly, hasDropped := false, false
	for _, sentence := range strings.SplitAfter(u.Remedy, ". ") {
		sentence = strings.TrimSpace(sentence)
		switch at := excludeFlagPattern.FindStringIndex(sentence); {
		case at != nil:
			if flag, works := c.findAcceptedExcludeFlag(r, u); works {
				isPartly = true
				reduced := strings.TrimPrefix(typed, "$ ") + " " + flag
				remedies = append(remedies, sentence[:at[0]]+": "+reduced+finalPeriod(sentence))
			}
		case !strings.Contains(sentence, cmdline.StoredBackupPrefix) || c.offersSafeAlternative(sentence, r, u):
			remedies = append(remedies, sentence)
		default:
			hasDropped = true
		}
	}
	if hasDropped && len(remedies) == 0 {
		remedies = []string{"To see the other backups: requeen backup list"}
	}
	return strings.TrimSpace(r.refusalSentence(isPartly) + " " + words.Sentence(u.Reason) + " " + strings.Join(remedies, " "))
}

// finalPeriod returns "." if the sentence ends with a period, and "" otherwise.
func finalPeriod(sentence string) string { return sentence[len(strings.TrimSuffix(sentence, ".")):] }

// findAcceptedExcludeFlag returns an -exclude flag that makes the planner accept a refused request, and whether one was
// found.
func (c *RestoreCommandChecker) findAcceptedExcludeFlag(r restoreRequest, u *cluster.Unmet) (flag string, works bool) {
	var excluded []string
	for range maxExclusionAttempts {
		match := excludeFlagPattern.FindStringSubmatch(u.Remedy)
		if match == nil {
			break
		}
		excluded = append(excluded, strings.Split(shellUnquoter.Replace(match[1]), ",")...)
		reduced := r
		reduced.exclude = slices.Concat(r.exclude, excluded)
		if u = c.planOrReuseRefusal(reduced); u == nil {
			return cmdline.Exclude(excluded...), true
		}
	}
	return "", false
}

// offersSafeAlternative reports whether a sentence recommends restores that the planner accepts and that undo no more
// than the refused restore. Restoring an older backup, or the whole swarm instead of one source, would discard data
// that was never lost.
func (c *RestoreCommandChecker) offersSafeAlternative(sentence string, refused restoreRequest, u *cluster.Unmet) bool {
	alternatives := findRestoreCommands(sentence)
	return len(alternatives) > 0 && !slices.ContainsFunc(alternatives, func(a restoreCommand) bool {
		isWider := a.restoresSwarm() && !refused.restoresSwarm()
		return isWider || c.mayPredateRefusedBackup(a.backup, refused.backup, u) || c.planOrReuseRefusal(a.restoreRequest) != nil
	})
}

// mayPredateRefusedBackup reports whether backup id may be older than the refused backup. The result is false only if
// id is known to be the same backup or a newer one.
func (c *RestoreCommandChecker) mayPredateRefusedBackup(id, refusedID string, u *cluster.Unmet) bool {
	if id == refusedID || refusedID == "latest" && strings.HasSuffix(u.Goal, " "+id) {
		return false
	}
	refused := c.namedBackup(refusedID)
	return refused.ID == "" || c.namedBackup(id).TakenAt.Before(refused.TakenAt)
}
