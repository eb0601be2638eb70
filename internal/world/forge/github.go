package forge

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/google/go-github/v74/github"

	"github.com/requeen/requeen/internal/base/lists"
)

// gitHubAPIVersion replaces the library's default version, because version 2026-03-10 omits merge_commit_sha.
const gitHubAPIVersion = "2022-11-28"

type gitHubClient struct {
	*retryingTransport
	// newAPIClient returns a new GitHub client for each request. A client that has seen the rate limit run out would
	// fail the next request itself, instead of letting the transport wait.
	newAPIClient func() *github.Client
	owner, repo  string
}

func newGitHub(job CIJob, address *url.URL, token string, t *retryingTransport) Client {
	owner, name, _ := strings.Cut(job.RepositoryPathOrID, "/")
	t.headerOverrides = http.Header{"X-Github-Api-Version": {gitHubAPIVersion}}
	return &gitHubClient{retryingTransport: t, owner: owner, repo: name, newAPIClient: func() *github.Client {
		api := github.NewClient(t.httpClient()).WithAuthToken(token)
		api.BaseURL, api.UploadURL = address, address
		return api
	}}
}

func fetchGitHubPages[T any](list func(github.ListOptions) ([]T, *github.Response, error)) ([]T, error) {
	return fetchAllPages(func(page int) ([]T, int, error) {
		items, response, err := list(github.ListOptions{Page: page, PerPage: itemsPerPage})
		return items, valueOrZero(response).NextPage, err
	})
}

func (c *gitHubClient) DefaultBranch(ctx context.Context) (Branch, error) {
	repository, _, err := c.newAPIClient().Repositories.Get(ctx, c.owner, c.repo)
	if err != nil {
		return Branch{}, err
	}
	ref, _, err := c.newAPIClient().Git.GetRef(ctx, c.owner, c.repo, "heads/"+repository.GetDefaultBranch())
	return Branch{Name: repository.GetDefaultBranch(), HeadCommit: ref.GetObject().GetSHA()}, err
}

func pullRequestFromGitHub(p *github.PullRequest) PullRequest {
	return PullRequest{
		Number: int64(p.GetNumber()), Author: p.GetUser().GetLogin(),
		HeadCommit: p.GetHead().GetSHA(), TargetBranch: p.GetBase().GetRef(),
		IsOpen: p.GetState() == "open", MergeCommit: p.GetMergeCommitSHA(), MergedAt: p.GetMergedAt().Time,
		HasAutoMerge: p.GetAutoMerge() != nil,
	}
}

func (c *gitHubClient) PullRequest(ctx context.Context, number int64) (PullRequest, error) {
	pull, _, err := c.newAPIClient().PullRequests.Get(ctx, c.owner, c.repo, int(number))
	return pullRequestFromGitHub(pull), err
}

func (c *gitHubClient) RecentlyMerged(ctx context.Context) ([]PullRequest, error) {
	pulls, _, err := c.newAPIClient().PullRequests.List(ctx, c.owner, c.repo, &github.PullRequestListOptions{
		State: "closed", Sort: "updated", Direction: "desc", ListOptions: github.ListOptions{PerPage: itemsPerPage},
	})
	return lists.Filter(lists.Map(pulls, pullRequestFromGitHub), PullRequest.isMerged), err
}

func (*gitHubClient) FindRebasedMerge(context.Context, string) (int64, error) { return 0, nil }

func (c *gitHubClient) ChangedFiles(ctx context.Context, number int64) (changed []ChangedFile, err error) {
	files, err := fetchGitHubPages(func(page github.ListOptions) ([]*github.CommitFile, *github.Response, error) {
		return c.newAPIClient().PullRequests.ListFiles(ctx, c.owner, c.repo, int(number), &page)
	})
	for _, file := range files {
		isOnlyRenamed := file.GetStatus() == "renamed" && file.GetChanges() == 0
		changed = append(changed, ChangedFile{
			Path: file.GetFilename(), PreviousPath: file.GetPreviousFilename(),
			HasNewContent: file.GetStatus() != "removed" && !isOnlyRenamed,
		})
	}
	return changed, err
}

func (c *gitHubClient) Approvals(ctx context.Context, number int64) (approvals []Approval, err error) {
	reviews, err := fetchGitHubPages(func(page github.ListOptions) ([]*github.PullRequestReview, *github.Response, error) {
		return c.newAPIClient().PullRequests.ListReviews(ctx, c.owner, c.repo, int(number), &page)
	})
	if err != nil {
		return nil, err
	}
	current := map[string]Approval{}
	for _, review := range reviews { // The reviews are in chronological order.
		switch user := review.GetUser().GetLogin(); review.GetState() {
		case "APPROVED":
			current[user] = Approval{User: user, Commit: review.GetCommitID(), At: review.GetSubmittedAt().Time}
		case "CHANGES_REQUESTED", "DISMISSED":
			delete(current, user)
		}
	}
	for _, user := range slices.Sorted(maps.Keys(current)) {
		level, _, err := c.newAPIClient().Repositories.GetPermissionLevel(ctx, c.owner, c.repo, user)
		if err != nil && !isNotFound(err) {
			return nil, err
		}
		if level.GetPermission() == "admin" || level.GetPermission() == "write" {
			approvals = append(approvals, current[user])
		}
	}
	return approvals, nil
}

func (c *gitHubClient) Comments(ctx context.Context, number int64) ([]Comment, error) {
	comments, err := fetchGitHubPages(func(page github.ListOptions) ([]*github.IssueComment, *github.Response, error) {
		options := &github.IssueListCommentsOptions{ListOptions: page}
		return c.newAPIClient().Issues.ListComments(ctx, c.owner, c.repo, int(number), options)
	})
	return lists.Map(comments, func(comment *github.IssueComment) Comment {
		return Comment{
			ID: comment.GetID(), Body: comment.GetBody(), EditedAt: comment.GetUpdatedAt().Time,
			IsKnownToBeByCIAccount: comment.GetUser().GetLogin() == "github-actions[bot]",
		}
	}), err
}

func (c *gitHubClient) CreateComment(ctx context.Context, number int64, body string) (int64, error) {
	comment, _, err := c.newAPIClient().Issues.CreateComment(
		ctx, c.owner, c.repo, int(number), &github.IssueComment{Body: &body})
	return comment.GetID(), err
}

func (c *gitHubClient) EditComment(ctx context.Context, _, id int64, body string) error {
	_, _, err := c.newAPIClient().Issues.EditComment(ctx, c.owner, c.repo, id, &github.IssueComment{Body: &body})
	return err
}

func (c *gitHubClient) CommitNotes(ctx context.Context, commit string) ([]string, error) {
	statuses, err := fetchGitHubPages(func(page github.ListOptions) ([]*github.RepoStatus, *github.Response, error) {
		return c.newAPIClient().Repositories.ListStatuses(ctx, c.owner, c.repo, commit, &page)
	})
	return lists.Map(statuses, (*github.RepoStatus).GetDescription), err
}

func (c *gitHubClient) AddCommitNote(ctx context.Context, commit, text string) error {
	status := &github.RepoStatus{State: new("success"), Context: new(commitNoteStatusContext), Description: &text}
	_, _, err := c.newAPIClient().Repositories.CreateStatus(ctx, c.owner, c.repo, commit, status)
	return err
}
