package ci

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"time"

	"github.com/requeen/requeen/internal/world/forge"
)

// queueTime is how long a scheduled job assumes that the job of a merge is still waiting or running.
const queueTime = time.Hour

func (r *Runner) checkOnSchedule(ctx context.Context) error {
	result := r.Cluster.Check(ctx)
	return cmp.Or(r.checkEarlierRequests(ctx, r.Forge.ServerTime().Add(-queueTime), 0), result.Err())
}

// checkEarlierRequests fails if a request that was merged up to a time has no result, as when its job was cancelled.
func (r *Runner) checkEarlierRequests(ctx context.Context, until time.Time, except int64) error {
	if _, err := fs.Stat(r.Files, requestsDirectory); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	merged, failure := r.recentMerges(ctx)
	for _, pull := range merged {
		if pull.Number == except || pull.MergedAt.After(until) {
			continue
		}
		err := r.checkRequestOf(ctx, pull)
		if err != nil && !errors.Is(err, ErrFailed) {
			return err
		}
		failure = cmp.Or(failure, err)
	}
	return failure
}

func (r *Runner) checkRequestOf(ctx context.Context, pull forge.PullRequest) error {
	c, err := r.findComment(ctx, pull.Number)
	if err != nil || c.claimedStatus().isConcluded() {
		return err
	}
	files, err := r.requestFiles(ctx, pull.Number)
	if err != nil {
		return err
	}
	request, err := r.readRequest(files)
	if err == nil && len(request) == 0 {
		return nil
	}
	if c.claimedStatus().hasStarted() {
		r.logf("\nError: The request of pull request %d has started, and may have finished: %s\n"+
			"To repeat it could overwrite newer data. To finish what is left, run the workflow manually with %s.",
			pull.Number, request, cmp.Or(request.continuation().String(), "an empty request"))
		return ErrFailed
	}
	r.logf("\nError: Pull request %d was merged, but no job has finished its request: %s\n"+
		"To apply it, run the workflow manually with that request. To withdraw it, delete %q.",
		pull.Number, request, path.Join(r.Directory, files[0]))
	return ErrFailed
}
