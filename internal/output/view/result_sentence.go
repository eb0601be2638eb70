package view

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/outcome"
)

// expectedResultParagraph returns the "Result" line, which predicts whether apply will succeed. Its text is empty if apply
// should succeed and the plan shows no problem.
func (v planView) expectedResultParagraph() layout.Paragraph {
	result := v.ExpectedResultIfStepsSucceed()
	line := layout.Paragraph{Label: "Result", Text: resultSentence(result)}
	showsProblem := len(v.Troubles) > 0 || hasForecastProblem(v.Plan) && v.Recovery == nil
	followsInterruptedRun := slices.ContainsFunc(v.interrupted, func(r InterruptedRun) bool { return r.Continues })
	switch {
	case result.Fails() && followsInterruptedRun: // This plan does not know what that run will still do.
		line.Text = "The result depends on the interrupted run. If that does not solve the problems, " + line.Text
		line.Tone = layout.Warning
	case result.Fails():
		line.Tone = layout.Critical
	case len(result.DependsOn) == 0 && !result.LeavesGoalsToNextApply && !showsProblem:
		line.Text = ""
	}
	return line
}

func resultSentence(result outcome.Result) string {
	switch {
	case result.Fails():
		return "apply will fail, because " + strings.Join(failureClauses(result), ", and ") + "."
	case len(result.DependsOn) > 0:
		return "apply will succeed only if " + workloadNames(result.DependsOn) +
			words.Plural(len(result.DependsOn), " runs with all its data", " run with all their data") + " afterwards."
	case result.LeavesGoalsToNextApply:
		return "apply will succeed if all goes as planned, and will leave the remaining work for a later run."
	}
	return "apply will succeed if all goes as planned."
}

func failureClauses(result outcome.Result) (clauses []string) {
	has := func(kind outcome.FailureKind) bool {
		return slices.ContainsFunc(result.Causes, func(c outcome.FailureCause) bool { return c.Kind == kind })
	}
	if n := lists.Count(result.Causes, func(c outcome.FailureCause) bool { return c.Kind == outcome.OpenGoal }); n > 0 {
		clauses = append(clauses, words.Plural(n, "a problem remains", "problems remain")+" unsolved")
	}
	if has(outcome.Unverified) {
		clauses = append(clauses, "the state record can't be used")
	}
	if sources := result.FailingSubjectNames(outcome.OmittedSource); len(sources) > 0 {
		clauses = append(clauses, "the backup will lack "+words.Few(sources, defaultMaxTableRows))
	}
	if has(outcome.UnrestoredPart) {
		clauses = append(clauses, "not everything can be restored")
	}
	if names := result.FailingSubjectNames(outcome.FailingWorkload); len(names) > 0 {
		clauses = append(clauses, "no step fixes "+workloadNames(names))
	}
	return clauses
}

func workloadNames(names []string) string {
	return words.Few(lists.Map(names, health.SubjectMidSentence), defaultMaxTableRows)
}
