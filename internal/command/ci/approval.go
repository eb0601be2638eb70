package ci

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/forge"
)

// refusal returns why a merged pull request does not approve a plan, or "" if it does.
func (r *Runner) refusal(ctx context.Context, pull forge.PullRequest, c *comment, request Request, p *Plan) (string, error) {
	switch {
	case len(request) > 0 && c.claimedStatus().hasStarted():
		return "An earlier job has started this request, and may have finished. A second restore could overwrite newer data,\n" +
			"so this plan omits any -restore. If nothing was restored, run the workflow manually with the original request.", nil
	case c.id != 0 && c.Status == "":
		return "The comment with the plan was edited, or the secret that signs it has changed.", nil
	case c.Commit != pull.Head || c.ShownAt.IsZero() || c.plan == "" || pull.MergedAt.Before(c.ShownAt):
		return "No unedited comment showed the plan of the last commit when the pull request was merged.", nil
	case !slices.Equal(c.Request, request):
		return "The merged request differs from the reviewed one.", nil
	case !c.ExpiresAt.IsZero() && r.Now().After(c.ExpiresAt):
		return "The reviewed plan expired at " + words.Time(c.ExpiresAt) + ".", nil
	}
	if differences := c.differences(p.Effects); len(differences) > 0 {
		return "The effects differ from the reviewed ones:\n" + strings.Join(differences, "\n"), nil
	}
	if r.MergeApproves {
		return "", nil
	}
	approvals, err := r.Forge.Approvals(ctx, pull.Number)
	if err != nil {
		return "", err
	}
	reason := "No reviewer with write access has approved the plan."
	for _, approval := range approvals {
		switch {
		case approval.User == pull.Author:
			reason += fmt.Sprintf("\n%s is the author.", approval.User)
		case approval.Commit != pull.Head:
			reason += fmt.Sprintf("\n%s approved another commit.", approval.User)
		case approval.At.Before(c.ShownAt):
			reason += fmt.Sprintf("\n%s approved before these effects were shown.", approval.User)
		default:
			r.logf("%s has approved these effects in pull request %d.", approval.User, pull.Number)
			return "", nil
		}
	}
	return reason, nil
}
