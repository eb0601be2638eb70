package ci

import (
	"github.com/requeen/requeen/internal/rules/outcome"
	"github.com/requeen/requeen/internal/rules/review"
)

const failingPlanWarning = "\n\n> [!CAUTION]\n> An apply of this plan would fail."

// warningIfApplyWouldFail returns the alert for the top of a comment if an apply of the plan would fail, and otherwise "".
func (p *Plan) warningIfApplyWouldFail() string {
	if p.ExpectedOutcome.Fails() {
		return failingPlanWarning
	}
	return ""
}

// HowToApply returns the instructions at the end of a plan's comment.
func HowToApply(request Request, effects review.Effects, expected outcome.Result, mergeApproves bool) string {
	needsApproval := needsApproval(request, effects)
	if expected.Fails() {
		return failingPlanInstructions(needsApproval, mergeApproves)
	}
	const then = " requeen then plans again, and applies these effects or nothing."
	switch {
	case !needsApproval:
		return "Merge this pull request. Its plan needs no approval."
	case mergeApproves:
		return "Merge this pull request." + then
	}
	return "Approve this commit now that the plan is shown, and merge it." + then
}

// failingPlanInstructions returns the instructions for a plan whose apply will fail. A pull request may still have to
// be merged, since it can repair one of several failures, or have nothing to do with them.
func failingPlanInstructions(needsApproval, mergeApproves bool) string {
	const fixFirst = "**Fix the failure first.** Follow the remedies above, then push the fix, or comment `" +
		retryCommand + "`.\n\n" +
		"If this pull request has not caused the failure and can't wait, for example " +
		"because it repairs another failure, "
	const stillFails = " Later jobs fail until the remaining problems are fixed. " +
		"If your branch rules require this check, an administrator has to override it."
	switch {
	case !needsApproval:
		return fixFirst + "you can merge despite the failed check. That changes nothing in the swarm." + stillFails
	case mergeApproves:
		return fixFirst + "you can merge despite the failed check. requeen still applies these effects." + stillFails
	}
	return fixFirst + "you can approve this commit and merge despite the failed check. " +
		"requeen still applies these effects." + stillFails
}
