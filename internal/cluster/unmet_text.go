package cluster

import (
	"cmp"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
)

// SplitReason returns the first sentence of an unmet goal's reason without its full stop, and the other sentences. A
// first sentence that only repeats the request for a backup is dropped, because it does not say what is wrong.
func SplitReason(reason string) (headline, detail string) {
	headline, detail, _ = strings.Cut(reason, ". ")
	if detail != "" && strings.HasPrefix(headline, "You asked for a new one") {
		return SplitReason(detail)
	}
	return words.Clause(headline), detail
}

// NamesWork reports whether a goal is work that the plan leaves out, such as "restore volume.db". Other goals are
// states, such as "w1 has the declared labels". Those are not shown, because they read as if they were true. The
// function reads the goal's text, since a plan file has nothing else.
func NamesWork(goal string) bool {
	subject, rest, _ := strings.Cut(goal, " ")
	verb, _, _ := strings.Cut(rest, " ")
	isState := subject == "the" || subject == "run" || slices.Contains([]string{"is", "has", "takes"}, verb)
	return goal != "" && !isState
}

// NotPlanned returns the sentence that names work which a plan leaves out.
func NotPlanned(goal string) string { return "Not planned: " + goal + "." }

// UnmetError returns the error for an unmet goal. Its summary says what is wrong.
func UnmetError(u Unmet) diag.Diagnostic {
	headline, detail := SplitReason(u.Reason)
	if NamesWork(u.Goal) {
		detail = strings.TrimSpace(detail + " " + NotPlanned(u.Goal))
	}
	row, _ := diag.Lookup(u.Code)
	return diag.Diagnostic{
		Severity: diag.Error, Code: u.Code, Node: u.Node,
		Summary: cmp.Or(headline, row.Title), Detail: detail, Remedy: u.Remedy,
	}
}
