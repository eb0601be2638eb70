package forge

import (
	"context"
	"fmt"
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
	// environment holds the job's secrets. It is "" on a trusted machine.
	environment string
	// account is the login of the token's owner. It is "" until Comments looks it up.
	account string
}

func newGitHub(job CIJob, address *url.URL, token string, t *retryingTransport) Client {
	owner, name, _ := strings.Cut(job.RepositoryPathOrID, "/")
	t.headerOverrides = http.Header{"X-Github-Api-Version": {gitHubAPIVersion}}
	c := &gitHubClient{retryingTransport: t, owner: owner, repo: name, environment: job.Environment}
	c.newAPIClient = func() *github.Client {
		api := github.NewClient(t.httpClient()).WithAuthToken(token)
		api.BaseURL, api.UploadURL = address, address
		return api
	}
	if job.IsOnRunner() { // A job's token may not ask for its user.
		c.account = "github-actions[bot]"
	}
	return c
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
	found, _, err := c.newAPIClient().Repositories.GetBranch(ctx, c.owner, c.repo, repository.GetDefaultBranch(), 0)
	branch := Branch{Name: repository.GetDefaultBranch(), HeadCommit: found.GetCommit().GetSHA()}
	if !found.GetProtected() {
		branch.HowToProtect = `in Settings > Branches, add a rule with "Require a pull request before merging"`
	}
	return branch, err
}

func (c *gitHubClient) FindOpenSecrets(ctx context.Context, defaultBranch string, names []string) (string, error) {
	api := c.newAPIClient()
	if c.environment == "" { // A job's token may never list the secrets.
		stored, _, err := api.Actions.ListRepoSecrets(ctx, c.owner, c.repo, &github.ListOptions{PerPage: 100})
		return openSecretsRemedy(lists.Map(valueOrZero(stored).Secrets, func(s *github.Secret) string { return s.Name }),
			names, "in Settings > Secrets and variables > Actions, delete %s", err)
	}
	remedy := fmt.Sprintf(`in Settings > Environments > %s, set "Deployment branches and tags" to `+
		`"Selected branches and tags", with only the branch %s`, c.environment, defaultBranch)
	name := url.PathEscape(c.environment)
	environment, _, err := api.Repositories.GetEnvironment(ctx, c.owner, c.repo, name)
	if err != nil && !isNotFound(err) {
		return "", err
	}
	if !environment.GetDeploymentBranchPolicy().GetCustomBranchPolicies() {
		return remedy, nil
	}
	rules, _, err := c.newAPIClient().Repositories.ListDeploymentBranchPolicies(ctx, c.owner, c.repo, name)
	if err != nil {
		return "", err
	}
	allowsOther := func(p *github.DeploymentBranchPolicy) bool {
		return p.GetName() != defaultBranch || p.GetType() == "tag"
	}
	if slices.ContainsFunc(rules.BranchPolicies, allowsOther) {
		return remedy, nil
	}
	return "", nil
}

func (c *gitHubClient) Role(ctx context.Context, user string) (Role, error) {
	level, _, err := c.newAPIClient().Repositories.GetPermissionLevel(ctx, c.owner, c.repo, user)
	switch {
	case isNotFound(err):
		return Reader, nil
	case level.GetPermission() == "admin", level.GetRoleName() == "maintain":
		return Maintainer, nil
	case level.GetPermission() == "write":
		return Writer, nil
	}
	return Reader, err
}

func pullRequestFromGitHub(p *github.PullRequest) PullRequest {
	return PullRequest{
		Number: int64(p.GetNumber()), Author: p.GetUser().GetLogin(),
		HeadCommit: p.GetHead().GetSHA(), TargetBranch: p.GetBase().GetRef(),
		IsOpen: p.GetState() == "open", MergeCommit: p.GetMergeCommitSHA(), MergedAt: p.GetMergedAt().Time,
	}
}

func (c *gitHubClient) PullRequest(ctx context.Context, number int64) (PullRequest, error) {
	pull, _, err := c.newAPIClient().PullRequests.Get(ctx, c.owner, c.repo, int(number))
	return pullRequestFromGitHub(pull), err
}

func (c *gitHubClient) OpenPullRequests(ctx context.Context) ([]PullRequest, error) {
	pulls, err := fetchGitHubPages(func(page github.ListOptions) ([]*github.PullRequest, *github.Response, error) {
		options := &github.PullRequestListOptions{State: "open", ListOptions: page}
		return c.newAPIClient().PullRequests.List(ctx, c.owner, c.repo, options)
	})
	return lists.Map(pulls, pullRequestFromGitHub), err
}

func (c *gitHubClient) RecentlyMerged(ctx context.Context) ([]PullRequest, error) {
	return fetchMerged(func(page int) ([]PullRequest, error) {
		pulls, _, err := c.newAPIClient().PullRequests.List(ctx, c.owner, c.repo, &github.PullRequestListOptions{
			State: "closed", Sort: "updated", Direction: "desc", ListOptions: github.ListOptions{Page: page, PerPage: itemsPerPage},
		})
		return lists.Map(pulls, pullRequestFromGitHub), err
	})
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
		role, err := c.Role(ctx, user)
		if err != nil {
			return nil, err
		}
		if role >= Writer {
			approvals = append(approvals, current[user])
		}
	}
	return approvals, nil
}

func (c *gitHubClient) Comments(ctx context.Context, number int64) ([]Comment, error) {
	if c.account == "" {
		user, _, err := c.newAPIClient().Users.Get(ctx, "")
		if err != nil {
			return nil, err
		}
		c.account = user.GetLogin()
	}
	comments, err := fetchGitHubPages(func(page github.ListOptions) ([]*github.IssueComment, *github.Response, error) {
		options := &github.IssueListCommentsOptions{ListOptions: page}
		return c.newAPIClient().Issues.ListComments(ctx, c.owner, c.repo, int(number), options)
	})
	return lists.Map(comments, func(comment *github.IssueComment) Comment {
		return Comment{
			ID: comment.GetID(), Body: comment.GetBody(), EditedAt: comment.GetUpdatedAt().Time,
			Author: comment.GetUser().GetLogin(), IsKnownToBeByCIAccount: comment.GetUser().GetLogin() == c.account,
			MayBeEdited: !comment.GetUpdatedAt().Equal(comment.GetCreatedAt()), nodeID: comment.GetNodeID(),
		}
	}), err
}

// IsWrittenByAuthor asks the GraphQL API, which records every edit.
func (c *gitHubClient) IsWrittenByAuthor(ctx context.Context, comment Comment) (bool, error) {
	query := fmt.Sprintf("{ node(id: %q) { ... on IssueComment { body lastEditedAt } } }", comment.nodeID)
	api := c.newAPIClient()
	request, err := api.NewRequest(http.MethodPost, "../graphql", map[string]string{"query": query})
	if err != nil {
		return false, err
	}
	var answer struct {
		Data struct {
			Node struct{ Body, LastEditedAt string }
		}
		Errors []struct{ Message string }
	}
	if _, err = api.Do(ctx, request, &answer); err == nil && len(answer.Errors) > 0 {
		err = fmt.Errorf("GitHub does not tell whether comment %d was edited: %s", comment.ID, answer.Errors[0].Message)
	}
	found := answer.Data.Node
	return err == nil && found.Body != "" && found.LastEditedAt == "", err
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
	note := Status{Name: commitNoteStatusContext, State: Success, Description: text}
	return c.SetStatus(ctx, PullRequest{HeadCommit: commit}, note)
}

func (c *gitHubClient) SetStatus(ctx context.Context, pull PullRequest, s Status) error {
	status := &github.RepoStatus{State: new(string(s.State)), Context: &s.Name, Description: &s.Description}
	_, _, err := c.newAPIClient().Repositories.CreateStatus(ctx, c.owner, c.repo, pull.HeadCommit, status)
	return err
}
