package ci

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"github.com/requeen/requeen/internal/world/forge"
)

// maxAssumedMergeJobDuration is how long a scheduled job assumes that the job of a merge is still waiting or running.
const maxAssumedMergeJobDuration = time.Hour

func (r *Runner) runScheduledCheck(ctx context.Context) error {
	result := r.Cluster.CheckDriftAndStatus(ctx)
	return cmp.Or(r.checkEarlierRequestsHaveResults(ctx,
		placeholderPullMergedAt(r.Forge.ServerTime().Add(-maxAssumedMergeJobDuration))), result.Err())
}

// checkEarlierRequestsHaveResults fails if a request that was merged before pull has no result, for example because its job was
// cancelled.
func (r *Runner) checkEarlierRequestsHaveResults(ctx context.Context, pull forge.PullRequest) error {
	unfinished, err := r.findUnfinishedRequests(ctx, pull)
	for _, message := range unfinished {
		r.logf("\nError: %s", message)
	}
	return cmp.Or(err, Result{Failed: len(unfinished) > 0}.Err())
}

// findUnfinishedRequests returns a message for each request without a result that was merged before pull.
//
// To stay within the forge's rate limit, the search ends at the newest merge whose job found no such request. Only a
// scheduled job searches on, because a manual run may since have started an older request and been killed.
func (r *Runner) findUnfinishedRequests(ctx context.Context, pull forge.PullRequest) (messages []string, err error) {
	if _, err := fs.Stat(r.ConfigDirFS, requestsDirectory); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	earlier, err := r.mergesBefore(ctx, pull)
	if err != nil {
		return nil, err
	}
	var checkedUntil time.Time
	for _, other := range earlier {
		if other.MergedAt.Before(checkedUntil) {
			break
		}
		c, err := r.findLatestJobComment(ctx, other.Number)
		if err != nil {
			return messages, err
		}
		if c.EarlierRequestsConcluded && r.Job.Event != forge.ScheduleEvent {
			checkedUntil = other.MergedAt
		}
		message, err := r.describeUnfinishedRequest(ctx, c)
		if err != nil {
			return messages, err
		}
		if message != "" {
			messages = append(messages, message)
		}
	}
	return messages, nil
}

// describeUnfinishedRequest returns an error message if the merged pull request of a comment has a request without a
// result, and otherwise "".
func (r *Runner) describeUnfinishedRequest(ctx context.Context, c *comment) (string, error) {
	if c.statusIgnoringSignature().hasMergeResult() {
		return "", nil
	}
	files, err := r.findAddedOrEditedRequestFiles(ctx, c.pullNumber)
	if err != nil {
		return "", err
	}
	request, err := r.readSingleRequestFile(files)
	if err == nil && len(request) == 0 {
		return "", nil
	}
	if c.statusIgnoringSignature().hasApplyStarted() {
		return fmt.Sprintf("The request of pull request %d has started, and may have finished: %s\n"+
			"Repeating the request could overwrite newer data. "+
			"To finish the remaining steps, run the workflow manually with %s.",
			c.pullNumber, request, cmp.Or(request.requestAfterInterruption().String(), "an empty request")), nil
	}
	return fmt.Sprintf("Pull request %d was merged, but no job has finished its request: %s\n"+
		"To apply the request, run the workflow manually with those flags. To withdraw it, delete %q.",
		c.pullNumber, request, path.Join(r.ConfigDir, files[0])), nil
}
