package ci

import (
	"cmp"
	"context"
	"crypto/hmac"
	"net/url"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/world/forge"
)

const (
	// maxCommentBytes is below GitHub's limit of 65536 characters, the lowest of the forges.
	maxCommentBytes = 65000
	// maxJobEditTimestampLag is how much later than WrittenAt the forge may date an edit that a job has made. A later edit is
	// somebody else's.
	maxJobEditTimestampLag = 30 * time.Second
	// resultCommentTimeout limits the time for writing a result to the comment, which continues after a cancellation.
	resultCommentTimeout = 6 * time.Minute
)

// comment is the comment that jobs maintain on a pull request for one configuration directory.
type comment struct {
	// record is zero unless the comment's signature is valid.
	record
	pullNumber int64
	// id is the forge's ID of the comment, or 0 if there is no comment to edit.
	id int64
	// planMarkdown is the Markdown of the plan, or "" if the comment shows none.
	planMarkdown string
	// lastPlanTitle is the heading of the last plan that the comment has shown, or "" if there was none.
	lastPlanTitle string
	// unverifiedStatus is the status in a comment whose signature is wrong. It never permits an apply.
	unverifiedStatus pullRequestStatus
	// thread holds all comments of the pull request, oldest first.
	thread []forge.Comment
}

// statusIgnoringSignature returns the comment's status even if the signature is wrong, so the result must never permit an apply.
func (c *comment) statusIgnoringSignature() pullRequestStatus {
	return cmp.Or(c.Status, c.unverifiedStatus)
}

// hasAppliedConfiguration reports whether a job has applied the whole configuration of this merge or of a later commit.
func (c *comment) hasAppliedConfiguration() bool {
	return c.statusIgnoringSignature().hasSucceeded() && !c.OmitsConfiguration
}

// showedPlanBeforeMerge reports whether the comment has the plan of the pull request's last commit, and already had it
// at the time of the merge, if there was one.
func (c *comment) showedPlanBeforeMerge(pull forge.PullRequest) bool {
	if c.Commit != pull.HeadCommit || c.ShownAt.IsZero() || c.planMarkdown == "" {
		return false
	}
	return pull.MergedAt.IsZero() || !pull.MergedAt.Before(c.ShownAt)
}

var statusHeadlines = map[pullRequestStatus]string{
	statusPlanned: "Planned.", statusPlanFailed: "The plan failed.", statusApplying: "Applying.",
	statusApplied: "Applied.", statusRefused: "Not applied.", statusApplyFailed: "The apply failed.",
	statusNotRepeated: "Not repeated.", statusNeedsLivePlan: "Not planned.",
}

// commentMarker returns the hidden text with which every comment for the job's directory starts.
func (r *Runner) commentMarker() string {
	return "<!-- requeen ci " + url.QueryEscape(r.ConfigDir) + " "
}

// findLatestJobComment returns the authentic comment that a job has written last. There can be several if the token's account
// has changed. If the jobs' account has only a comment with a wrong signature, the result is an empty comment that will
// replace that one.
func (r *Runner) findLatestJobComment(ctx context.Context, number int64) (*comment, error) {
	all, err := r.Forge.Comments(ctx, number)
	if err != nil {
		return nil, err
	}
	current := &comment{pullNumber: number}
	hasOwnAuthentic := false
	for _, found := range all {
		c := r.parseComment(number, found)
		switch {
		case c == nil:
		case c.Status != "":
			hasOwnAuthentic = hasOwnAuthentic || found.IsKnownToBeByCIAccount
			if !c.WrittenAt.Before(current.WrittenAt) {
				current = c
			}
		case found.IsKnownToBeByCIAccount && !hasOwnAuthentic:
			current = c
		}
	}
	current.thread = all
	return current, nil
}

// parseComment returns nil if a comment lacks the marker of the job's directory. If its signature is wrong, the result
// has a zero record.
func (r *Runner) parseComment(number int64, found forge.Comment) *comment {
	rest, hasMarker := strings.CutPrefix(normalizeCommentText(found.Body), r.commentMarker())
	if !hasMarker {
		return nil
	}
	header, text, _ := strings.Cut(rest, " -->\n")
	encoded, signature, _ := strings.Cut(header, " ")
	stored, err := decodeRecord(encoded)
	if err != nil || !hmac.Equal([]byte(signature), []byte(r.commentSignature(number, found.ID, encoded, text))) {
		return &comment{pullNumber: number, id: found.ID, unverifiedStatus: stored.Status}
	}
	// Somebody who edits a comment and restores it may have shown the reviewer another text in between.
	wasRestored := found.EditedAt.After(stored.WrittenAt.Add(maxJobEditTimestampLag))
	if wasRestored && !stored.ShownAt.IsZero() {
		stored.ShownAt = found.EditedAt
	}
	title, _ := cutTitle(text)
	plan := text[len(text)-stored.PlanBytes:]
	return &comment{record: stored, pullNumber: number, id: found.ID, lastPlanTitle: title, planMarkdown: plan}
}

// writeComment stores a comment with a new status and message. If the token may not edit the existing comment, as on
// GitLab after the token was replaced, writeComment creates another one.
func (r *Runner) writeComment(ctx context.Context, c *comment, s pullRequestStatus, message string) error {
	c.Status = s
	if c.id != 0 {
		if err := r.Forge.EditComment(ctx, c.pullNumber, c.id, r.renderComment(c, message)); !forge.IsForbidden(err) {
			return err
		}
		c.id = 0
	}
	id, err := r.Forge.CreateComment(ctx, c.pullNumber, r.renderComment(c, message))
	if err != nil {
		return err
	}
	c.id = id // The signature covers the ID, so an edit has to follow.
	return r.Forge.EditComment(ctx, c.pullNumber, c.id, r.renderComment(c, message))
}

// writeMergeResultToComment writes the result of a merge to its comment, even if the job was cancelled.
func (r *Runner) writeMergeResultToComment(ctx context.Context, c *comment, s pullRequestStatus, message string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resultCommentTimeout)
	defer cancel()
	_, err := r.Forge.PullRequest(ctx, c.pullNumber) // This updates the server's time after a long apply.
	if err == nil {
		err = r.writeComment(ctx, c, s, message)
	}
	if err != nil {
		r.logf("The comment on pull request %d could not be updated. Its result is: %s", c.pullNumber, statusHeadlines[s])
	}
	return err
}

// renderComment returns the body of a comment: the signed record, the title, the status with its message, and the plan.
func (r *Runner) renderComment(c *comment, message string) string {
	title, plan := cutTitle(normalizeCommentText(c.planMarkdown))
	plan = normalizeCommentText(plan)
	c.lastPlanTitle = cmp.Or(title, c.lastPlanTitle, r.commentTitleWithoutPlan())
	result := "**" + statusHeadlines[c.Status] + "**"
	if !strings.HasPrefix(message, "\n") {
		result += " "
	}
	text := normalizeCommentText(c.lastPlanTitle + "\n\n" + result + message)
	if plan != "" && c.Status.hasApplyStartedOrBeenRefused() {
		text += "\n\n### The plan before the merge"
	}
	c.WrittenAt = r.Forge.ServerTime()
	const reserve = 500 // The signature and the truncation warning need this space.
	freeBytes := maxCommentBytes - len(r.commentMarker()) - len(c.encodeWithinSizeLimit()) - len(text) - reserve
	if len(plan) > freeBytes {
		plan = plan[:max(strings.LastIndex(plan[:max(freeBytes, 0)], "\n"), 0)]
		plan = normalizeCommentText(truncationWarning + strings.TrimPrefix(plan, truncationWarning))
	}
	c.PlanBytes = len(plan)
	text = strings.TrimSpace(text + "\n\n" + plan)
	encoded := c.encodeWithinSizeLimit()
	return r.commentMarker() + encoded + " " + r.commentSignature(c.pullNumber, c.id, encoded, text) + " -->\n" + text
}

// commentTitleWithoutPlan returns the heading of a comment without a plan, which would name the cluster.
func (r *Runner) commentTitleWithoutPlan() string {
	if r.ConfigDir == "." {
		return "## requeen plan"
	}
	return "## requeen plan: `" + r.ConfigDir + "`"
}

const truncationWarning = "> [!WARNING]\n> The end of this plan does not fit in a comment. Read it in the job's log.\n\n"
