package forge

import (
	"context"
	"slices"
	"strings"

	"code.gitea.io/sdk/gitea"

	"github.com/requeen/requeen/internal/base/lists"
)

// giteaActionsUserID is the ID of the built-in account of jobs on Gitea and Forgejo. The comments that it has written
// show which merges were applied before the repository got its timer.
const giteaActionsUserID = -2

type giteaClient struct {
	*retryingTransport
	sdk         *gitea.Client
	owner, repo string
	// tokenUserID is the ID of the user who owns the API token. It is 0 until Comments looks it up.
	tokenUserID int64
}

func newGitea(job CIJob, token string, t *retryingTransport) (Client, error) {
	// The empty version turns off the SDK's version checks, because Forgejo has its own version numbers.
	sdk, err := gitea.NewClient(job.APIBaseURL,
		gitea.SetToken(token), gitea.SetHTTPClient(t.httpClient()), gitea.SetGiteaVersion(""))
	owner, name, _ := strings.Cut(job.RepositoryPathOrID, "/")
	return &giteaClient{retryingTransport: t, sdk: sdk, owner: owner, repo: name}, err
}

func (c *giteaClient) sdkWithContext(ctx context.Context) *gitea.Client {
	c.sdk.SetContext(ctx)
	return c.sdk
}

// fetchGiteaPages returns the items of all pages, and identifies each item by key. It stops at the first page without a
// new item, because some endpoints send no Link header and some ignore the page number.
func fetchGiteaPages[T any, K comparable](
	key func(T) K, list func(gitea.ListOptions) ([]T, *gitea.Response, error),
) ([]T, error) {
	seen := map[K]bool{}
	return fetchAllPages(func(page int) (added []T, next int, err error) {
		items, _, err := list(gitea.ListOptions{Page: page, PageSize: itemsPerPage})
		for _, item := range items {
			if !seen[key(item)] {
				seen[key(item)] = true
				added = append(added, item)
				next = page + 1
			}
		}
		return added, next, err
	})
}

func (c *giteaClient) DefaultBranch(ctx context.Context) (Branch, error) {
	repository, _, err := c.sdkWithContext(ctx).GetRepo(c.owner, c.repo)
	if err != nil {
		return Branch{}, err
	}
	found, _, err := c.sdkWithContext(ctx).GetRepoBranch(c.owner, c.repo, repository.DefaultBranch)
	if err != nil {
		return Branch{}, err
	}
	branch := Branch{Name: repository.DefaultBranch, HeadCommit: valueOrZero(found.Commit).ID}
	isOpenToWriters := !found.Protected
	if name := found.EffectiveBranchProtectionName; name != "" { // Only an administrator gets the name.
		rule, _, err := c.sdkWithContext(ctx).GetBranchProtection(c.owner, c.repo, name)
		if err != nil {
			return Branch{}, err
		}
		isOpenToWriters = rule.EnablePush && !rule.EnablePushWhitelist
		if rule.UnprotectedFilePatterns != "" {
			branch.HowToProtect = `in Settings > Branches, clear "Unprotected file patterns"`
		}
		if !rule.DismissStaleApprovals { // A writer could push anything after the approval.
			branch.HowToRequireReviews = `in Settings > Branches, select "Dismiss stale approvals"`
		}
	}
	if isOpenToWriters {
		branch.HowToProtect = `in Settings > Branches, give it a rule with "Disable Push"`
	}
	if found.RequiredApprovals == 0 {
		branch.HowToRequireReviews = `in Settings > Branches, set "Required approvals" to at least 1`
	}
	return branch, nil
}

func (c *giteaClient) FindOpenSecrets(ctx context.Context, _ string, names []string) (string, error) {
	stored, err := fetchGiteaPages(func(s *gitea.Secret) string { return s.Name },
		func(page gitea.ListOptions) ([]*gitea.Secret, *gitea.Response, error) {
			return c.sdkWithContext(ctx).ListRepoActionSecret(c.owner, c.repo, gitea.ListRepoActionSecretOption{ListOptions: page})
		})
	return openSecretsRemedy(lists.Map(stored, func(s *gitea.Secret) string { return s.Name }),
		names, "in Settings > Actions > Secrets, delete %s", err)
}

// Role needs the token of an administrator of the repository.
func (c *giteaClient) Role(ctx context.Context, user string) (Role, error) {
	found, _, err := c.sdkWithContext(ctx).CollaboratorPermission(c.owner, c.repo, user)
	if isNotFound(err) {
		return Reader, nil
	}
	roles := map[gitea.AccessMode]Role{
		gitea.AccessModeOwner: Maintainer, gitea.AccessModeAdmin: Maintainer, gitea.AccessModeWrite: Writer,
	}
	return roles[valueOrZero(found).Permission], err
}

func pullRequestFromGitea(p *gitea.PullRequest) PullRequest {
	return PullRequest{
		Number: p.Index, Author: valueOrZero(p.Poster).UserName,
		HeadCommit: valueOrZero(p.Head).Sha, TargetBranch: valueOrZero(p.Base).Ref,
		IsOpen: p.State == gitea.StateOpen, MergeCommit: valueOrZero(p.MergedCommitID), MergedAt: valueOrZero(p.Merged),
	}
}

func (c *giteaClient) PullRequest(ctx context.Context, number int64) (PullRequest, error) {
	pull, _, err := c.sdkWithContext(ctx).GetPullRequest(c.owner, c.repo, number)
	if err != nil {
		return PullRequest{}, err
	}
	return pullRequestFromGitea(pull), nil
}

func (c *giteaClient) OpenPullRequests(ctx context.Context) ([]PullRequest, error) {
	pulls, err := fetchGiteaPages(func(p *gitea.PullRequest) int64 { return valueOrZero(p).Index },
		func(page gitea.ListOptions) ([]*gitea.PullRequest, *gitea.Response, error) {
			options := gitea.ListPullRequestsOptions{State: gitea.StateOpen, ListOptions: page}
			return c.sdkWithContext(ctx).ListRepoPullRequests(c.owner, c.repo, options)
		})
	return lists.Map(lists.Filter(pulls, func(p *gitea.PullRequest) bool { return p != nil }), pullRequestFromGitea), err
}

func (c *giteaClient) RecentlyMerged(ctx context.Context) ([]PullRequest, error) {
	return fetchMerged(func(page int) ([]PullRequest, error) {
		pulls, _, err := c.sdkWithContext(ctx).ListRepoPullRequests(c.owner, c.repo, gitea.ListPullRequestsOptions{
			State: gitea.StateClosed, Sort: "recentupdate", ListOptions: gitea.ListOptions{Page: page, PageSize: itemsPerPage},
		})
		return lists.Map(pulls, func(p *gitea.PullRequest) PullRequest {
			if p == nil || !p.HasMerged {
				return PullRequest{}
			}
			return pullRequestFromGitea(p)
		}), err
	})
}

func (*giteaClient) FindRebasedMerge(context.Context, string) (int64, error) { return 0, nil }

func (c *giteaClient) ChangedFiles(ctx context.Context, number int64) (changed []ChangedFile, err error) {
	files, err := fetchGiteaPages(func(file *gitea.ChangedFile) string { return file.Filename },
		func(page gitea.ListOptions) ([]*gitea.ChangedFile, *gitea.Response, error) {
			options := gitea.ListPullRequestFilesOptions{ListOptions: page}
			return c.sdkWithContext(ctx).ListPullRequestFiles(c.owner, c.repo, number, options)
		})
	for _, file := range files {
		isOnlyRenamed := file.Status == "renamed" && file.Changes == 0
		changed = append(changed, ChangedFile{
			Path: file.Filename, PreviousPath: file.PreviousFilename,
			HasNewContent: file.Status != "deleted" && !isOnlyRenamed,
		})
	}
	return changed, err
}

// Approvals returns a pull request's current approvals by users with write access. It relies on each review's
// "official" field, which also respects the branch's list of reviewers.
func (c *giteaClient) Approvals(ctx context.Context, number int64) (approvals []Approval, err error) {
	reviews, err := fetchGiteaPages(func(review *gitea.PullReview) int64 { return review.ID },
		func(page gitea.ListOptions) ([]*gitea.PullReview, *gitea.Response, error) {
			options := gitea.ListPullReviewsOptions{ListOptions: page}
			return c.sdkWithContext(ctx).ListPullReviews(c.owner, c.repo, number, options)
		})
	for _, review := range reviews { // The reviews are in chronological order.
		if review.State != gitea.ReviewStateApproved && review.State != gitea.ReviewStateRequestChanges {
			continue
		}
		user := valueOrZero(review.Reviewer).UserName
		approvals = slices.DeleteFunc(approvals, func(a Approval) bool { return a.User == user })
		if review.State == gitea.ReviewStateApproved && review.Official && !review.Dismissed {
			approvals = append(approvals, Approval{User: user, Commit: review.CommitID, At: review.Submitted})
		}
	}
	return approvals, err
}

func (c *giteaClient) Comments(ctx context.Context, number int64) ([]Comment, error) {
	if c.tokenUserID == 0 {
		user, _, err := c.sdkWithContext(ctx).GetMyUserInfo()
		if err != nil {
			return nil, err
		}
		c.tokenUserID = user.ID
	}
	comments, err := fetchGiteaPages(func(comment *gitea.Comment) int64 { return comment.ID },
		func(page gitea.ListOptions) ([]*gitea.Comment, *gitea.Response, error) {
			options := gitea.ListIssueCommentOptions{ListOptions: page}
			return c.sdkWithContext(ctx).ListIssueComments(c.owner, c.repo, number, options)
		})
	return lists.Map(comments, func(comment *gitea.Comment) Comment {
		author := valueOrZero(comment.Poster)
		return Comment{
			ID: comment.ID, Author: author.UserName, Body: comment.Body,
			EditedAt: comment.Updated, MayBeEdited: !comment.Updated.Equal(comment.Created),
			IsKnownToBeByCIAccount: author.ID == c.tokenUserID || author.ID == giteaActionsUserID,
		}
	}), err
}

// IsWrittenByAuthor requires the author's own reaction, because the API has no record of edits.
func (c *giteaClient) IsWrittenByAuthor(ctx context.Context, comment Comment) (bool, error) {
	reactions, _, err := c.sdkWithContext(ctx).GetIssueCommentReactions(c.owner, c.repo, comment.ID)
	return slices.ContainsFunc(reactions, func(r *gitea.Reaction) bool {
		return r.Reaction == "+1" && valueOrZero(r.User).UserName == comment.Author
	}), err
}

func (c *giteaClient) CreateComment(ctx context.Context, number int64, body string) (int64, error) {
	options := gitea.CreateIssueCommentOption{Body: body}
	comment, _, err := c.sdkWithContext(ctx).CreateIssueComment(c.owner, c.repo, number, options)
	return valueOrZero(comment).ID, err
}

func (c *giteaClient) EditComment(ctx context.Context, _, id int64, body string) error {
	_, _, err := c.sdkWithContext(ctx).EditIssueComment(c.owner, c.repo, id, gitea.EditIssueCommentOption{Body: body})
	return err
}

func (c *giteaClient) CommitNotes(ctx context.Context, commit string) ([]string, error) {
	statuses, err := fetchGiteaPages(func(status *gitea.Status) int64 { return status.ID },
		func(page gitea.ListOptions) ([]*gitea.Status, *gitea.Response, error) {
			return c.sdkWithContext(ctx).ListStatuses(c.owner, c.repo, commit, gitea.ListStatusesOption{ListOptions: page})
		})
	return lists.Map(statuses, func(status *gitea.Status) string { return status.Description }), err
}

func (c *giteaClient) AddCommitNote(ctx context.Context, commit, text string) error {
	note := Status{Name: commitNoteStatusContext, State: Success, Description: text}
	return c.SetStatus(ctx, PullRequest{HeadCommit: commit}, note)
}

func (c *giteaClient) SetStatus(ctx context.Context, pull PullRequest, s Status) error {
	status := gitea.CreateStatusOption{State: gitea.StatusState(s.State), Context: s.Name, Description: s.Description}
	_, _, err := c.sdkWithContext(ctx).CreateStatus(c.owner, c.repo, pull.HeadCommit, status)
	return err
}
