package advice

import (
	"regexp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

// mostExclusions limits how often a command gets a further -exclude, since the planner may refuse it for a new cause.
const mostExclusions = 3

// exclusion matches the flag with which the planner ends a remedy. It is meant for the command that was just typed.
var exclusion = regexp.MustCompile(`: -exclude=(.+?)(?:\. [A-Z].*|\.? ?)$`)

// replacement returns the text for a refused command: the cause, and those of the planner's remedies that work.
func (c *Checker) replacement(r request, typed string, u *plan.Unmet) string {
	var remedies []string
	isPartly, hasDropped := false, false
	for _, sentence := range strings.SplitAfter(u.Remedy, ". ") {
		sentence = strings.TrimSpace(sentence)
		switch at := exclusion.FindStringIndex(sentence); {
		case at != nil:
			if flag, works := c.workingExclusion(r, u); works {
				isPartly = true
				remedies = append(remedies, sentence[:at[0]]+": "+strings.TrimPrefix(typed, "$ ")+" "+flag+finalPeriod(sentence))
			}
		case !strings.Contains(sentence, "-restore=") || c.offersAlternative(sentence, r, u):
			remedies = append(remedies, sentence)
		default:
			hasDropped = true
		}
	}
	if hasDropped && len(remedies) == 0 {
		remedies = []string{"To see the other backups: requeen backup list"}
	}
	return strings.TrimSpace(r.impossible(isPartly) + " " + words.Sentence(u.Reason) + " " + strings.Join(remedies, " "))
}

func finalPeriod(sentence string) string { return sentence[len(strings.TrimSuffix(sentence, ".")):] }

// workingExclusion returns the -exclude flag with which the planner accepts a refused request.
func (c *Checker) workingExclusion(r request, u *plan.Unmet) (flag string, works bool) {
	var excluded []string
	for range mostExclusions {
		match := exclusion.FindStringSubmatch(u.Remedy)
		if match == nil {
			break
		}
		excluded = append(excluded, strings.Split(match[1], ",")...)
		reduced := r
		reduced.exclude = slices.Concat(r.exclude, excluded)
		if u = c.refusal(reduced); u == nil {
			return words.Argument("-exclude=" + strings.Join(excluded, ",")), true
		}
	}
	return "", false
}

// offersAlternative reports whether the planner accepts all restores in a sentence, and none goes further back than the
// refused one. An older backup, or the whole swarm in place of a source, would discard data for which no loss is open.
func (c *Checker) offersAlternative(sentence string, refused request, u *plan.Unmet) bool {
	alternatives := findCommands(sentence)
	return len(alternatives) > 0 && !slices.ContainsFunc(alternatives, func(a command) bool {
		isWider := a.restoresSwarm() && !refused.restoresSwarm()
		return isWider || c.mayBeOlder(a.backup, refused.backup, u) || c.refusal(a.request) != nil
	})
}

// mayBeOlder is false only if a backup is known to be the refused one or a newer one.
func (c *Checker) mayBeOlder(id, refusedID string, u *plan.Unmet) bool {
	if id == refusedID || refusedID == "latest" && strings.HasSuffix(u.Goal, " "+id) {
		return false
	}
	refused := c.manifest(refusedID)
	return refused.ID == "" || c.manifest(id).TakenAt.Before(refused.TakenAt)
}
