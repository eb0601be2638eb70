// Package goaltext turns a plan's unmet goal and its reason into the sentences of a message. Errors and the plan's view
// share it, so that both describe a problem in the same words.
package goaltext

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
)

// SplitHeadlineAndDetail returns the first sentence of an unmet goal's reason without its full stop, and the other sentences. A
// first sentence that only repeats the request for a backup is dropped, because it does not say what is wrong.
func SplitHeadlineAndDetail(reason string) (headline, detail string) {
	headline, detail, _ = strings.Cut(reason, ". ")
	if detail != "" && strings.HasPrefix(headline, "You asked for a new one") {
		return SplitHeadlineAndDetail(detail)
	}
	return words.Clause(headline), detail
}

// DescribesUnplannedWork reports whether a goal is work that the plan leaves out, such as "restore volume.db". Other goals are
// states, such as "w1 has the declared labels". Those are not shown, because they read as if they were true. The
// function reads the goal's text, since a plan file has nothing else.
func DescribesUnplannedWork(goal string) bool {
	subject, rest, _ := strings.Cut(goal, " ")
	verb, _, _ := strings.Cut(rest, " ")
	isState := subject == "the" || subject == "run" || slices.Contains([]string{"is", "has", "takes"}, verb)
	isPrecondition := subject == "read" // The reason already says what can't be read.
	return goal != "" && !isState && !isPrecondition
}

// NotPlannedMessage returns the sentence that names work which a plan leaves out.
func NotPlannedMessage(goal string) string { return "Not planned: " + goal + "." }
