package forge

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	gitlab "gitlab.com/gitlab-org/api/client-go"

	"github.com/requeen/requeen/internal/base/lists"
)

type gitLabClient struct {
	*retryingTransport
	api     *gitlab.Client
	project string
	// isOnRunner is set in a pipeline's job, whose variables the starter may override.
	isOnRunner bool
	// tokenUserID is the ID of the user who owns the API token. It is 0 until Comments looks it up.
	tokenUserID int64
}

func newGitLab(job CIJob, token string, t *retryingTransport) (Client, error) {
	api, err := gitlab.NewClient(token,
		gitlab.WithBaseURL(job.APIBaseURL), gitlab.WithHTTPClient(t.httpClient()), gitlab.WithoutRetries())
	return &gitLabClient{retryingTransport: t, api: api, project: job.RepositoryPathOrID, isOnRunner: job.IsOnRunner()}, err
}

func fetchGitLabPages[T any](list func(gitlab.ListOptions) ([]T, *gitlab.Response, error)) ([]T, error) {
	return fetchAllPages(func(page int) ([]T, int, error) {
		items, response, err := list(gitlab.ListOptions{Page: int64(page), PerPage: itemsPerPage})
		return items, int(valueOrZero(response).NextPage), err
	})
}

// gitLabProject replaces the library's type, which can't tell a missing setting from one that is off.
type gitLabProject struct {
	DefaultBranch      string `json:"default_branch"`
	VariablesRole      string `json:"ci_pipeline_variables_minimum_override_role"`
	RestrictsVariables *bool  `json:"restrict_user_defined_variables"`
}

func (c *gitLabClient) readProject(ctx context.Context) (project gitLabProject, _ error) {
	options := []gitlab.RequestOptionFunc{gitlab.WithContext(ctx)}
	request, err := c.api.NewRequest(http.MethodGet, "projects/"+gitlab.PathEscape(c.project), nil, options)
	if err == nil {
		_, err = c.api.Do(request, &project)
	}
	return project, err
}

func (c *gitLabClient) DefaultBranch(ctx context.Context) (Branch, error) {
	project, err := c.readProject(ctx)
	if err != nil {
		return Branch{}, err
	}
	found, _, err := c.api.Branches.GetBranch(c.project, project.DefaultBranch, gitlab.WithContext(ctx))
	if err != nil {
		return Branch{}, err
	}
	branch := Branch{Name: project.DefaultBranch, HeadCommit: valueOrZero(found.Commit).ID}
	// Whoever may merge into a branch may also start its pipelines.
	mayOverride := project.VariablesRole == gitlab.CIPipelineVariablesDeveloperRole ||
		project.RestrictsVariables != nil && !*project.RestrictsVariables
	if c.isOnRunner && found.DevelopersCanMerge && mayOverride {
		branch.HowToProtect = `in Settings > CI/CD > Variables, set "Minimum role to use pipeline variables" to "Maintainer". ` +
			`If there is no such setting, set restrict_user_defined_variables through the API`
	}
	if !found.Protected || found.DevelopersCanPush {
		branch.HowToProtect = `in Settings > Repository > Protected branches, ` +
			`set "Allowed to push and merge" to "No one" or "Maintainers"`
	}
	if found.DevelopersCanMerge {
		branch.HowToRequireReviews, err = c.howToRequireApprovals(ctx)
	}
	return branch, err
}

// howToRequireApprovals returns "" if a rule requires an approval. The Free tier has no such rules.
func (c *gitLabClient) howToRequireApprovals(ctx context.Context) (string, error) {
	rules, _, err := c.api.Projects.GetProjectApprovalRules(c.project, nil, gitlab.WithContext(ctx))
	if err != nil && !IsForbidden(err) && !isNotFound(err) {
		return "", err
	}
	if slices.ContainsFunc(rules, func(r *gitlab.ProjectApprovalRule) bool { return r.ApprovalsRequired > 0 }) {
		return "", nil
	}
	return `in Settings > Repository > Protected branches, set "Allowed to merge" to "Maintainers", or add an approval rule`, nil
}

// FindOpenSecrets finds nothing unless the token has the role Maintainer.
func (c *gitLabClient) FindOpenSecrets(ctx context.Context, _ string, names []string) (string, error) {
	variables, err := fetchGitLabPages(func(page gitlab.ListOptions) ([]*gitlab.ProjectVariable, *gitlab.Response, error) {
		options := &gitlab.ListProjectVariablesOptions{ListOptions: page}
		return c.api.ProjectVariables.ListVariables(c.project, options, gitlab.WithContext(ctx))
	})
	open := lists.Filter(variables, func(v *gitlab.ProjectVariable) bool { return !v.Protected })
	return openSecretsRemedy(lists.Map(open, func(v *gitlab.ProjectVariable) string { return v.Key }),
		names, `in Settings > CI/CD > Variables, select "Protect variable" for %s`, err)
}

func (c *gitLabClient) Role(ctx context.Context, user string) (Role, error) {
	similar, err := fetchGitLabPages(func(page gitlab.ListOptions) ([]*gitlab.ProjectMember, *gitlab.Response, error) {
		options := &gitlab.ListProjectMembersOptions{ListOptions: page, Query: &user}
		return c.api.ProjectMembers.ListAllProjectMembers(c.project, options, gitlab.WithContext(ctx))
	})
	member := lists.Find(similar, func(m *gitlab.ProjectMember) bool { return m.Username == user })
	switch level := valueOrZero(member).AccessLevel; {
	case level >= gitlab.MaintainerPermissions:
		return Maintainer, nil
	case level >= gitlab.DeveloperPermissions:
		return Writer, nil
	}
	return Reader, err
}

func pullRequestFromGitLab(m *gitlab.BasicMergeRequest) PullRequest {
	pull := PullRequest{
		Number: m.IID, Author: valueOrZero(m.Author).Username, HeadCommit: m.SHA, TargetBranch: m.TargetBranch,
		IsOpen: m.State == "opened", MergedAt: valueOrZero(m.MergedAt), statusRef: m.SourceBranch,
		MergeCommit: cmp.Or(m.MergeCommitSHA, m.SquashCommitSHA, m.SHA), // A fast-forward has no merge commit.
	}
	if m.SourceProjectID != m.TargetProjectID { // A fork's branch may have the name of one in this project.
		pull.statusRef = fmt.Sprintf("refs/merge-requests/%d/head", m.IID)
	}
	return pull
}

func (c *gitLabClient) OpenPullRequests(ctx context.Context) ([]PullRequest, error) {
	requests, err := fetchGitLabPages(func(page gitlab.ListOptions) ([]*gitlab.BasicMergeRequest, *gitlab.Response, error) {
		options := &gitlab.ListProjectMergeRequestsOptions{State: new("opened"), ListOptions: page}
		return c.api.MergeRequests.ListProjectMergeRequests(c.project, options, gitlab.WithContext(ctx))
	})
	return lists.Map(requests, pullRequestFromGitLab), err
}

func (c *gitLabClient) PullRequest(ctx context.Context, number int64) (PullRequest, error) {
	request, _, err := c.api.MergeRequests.GetMergeRequest(c.project, number, nil, gitlab.WithContext(ctx))
	if err != nil {
		return PullRequest{}, err
	}
	return pullRequestFromGitLab(&request.BasicMergeRequest), nil
}

func (c *gitLabClient) RecentlyMerged(ctx context.Context) ([]PullRequest, error) {
	requests, _, err := c.api.MergeRequests.ListProjectMergeRequests(c.project, &gitlab.ListProjectMergeRequestsOptions{
		State: new("merged"), OrderBy: new("updated_at"), Sort: new("desc"),
		ListOptions: gitlab.ListOptions{PerPage: itemsPerPage},
	}, gitlab.WithContext(ctx))
	return lists.Filter(lists.Map(requests, pullRequestFromGitLab), PullRequest.isMerged), err
}

// FindRebasedMerge recognises the results of an automatic rebase and of a fast-forward merge train. No field of a merge
// request names their commit, but GitLab lists the merge request among those of that commit.
func (c *gitLabClient) FindRebasedMerge(ctx context.Context, commit string) (int64, error) {
	related, _, err := c.api.Commits.ListMergeRequestsByCommit(c.project, commit, gitlab.WithContext(ctx))
	if err != nil && !isNotFound(err) { // A force push may have removed the commit.
		return 0, err
	}
	for _, request := range related {
		if request.State != "merged" || cmp.Or(request.MergeCommitSHA, request.SquashCommitSHA) != "" {
			continue
		}
		// GitLab also lists each merge request whose source branch contains the commit.
		isInSource, err := c.isInSourceBranch(ctx, request.IID, commit)
		if err != nil {
			return 0, err
		}
		if !isInSource {
			return request.IID, nil
		}
	}
	return 0, nil
}

func (c *gitLabClient) isInSourceBranch(ctx context.Context, number int64, commit string) (bool, error) {
	commits, err := fetchGitLabPages(func(page gitlab.ListOptions) ([]*gitlab.Commit, *gitlab.Response, error) {
		options := &gitlab.GetMergeRequestCommitsOptions{ListOptions: page}
		return c.api.MergeRequests.GetMergeRequestCommits(c.project, number, options, gitlab.WithContext(ctx))
	})
	return slices.ContainsFunc(commits, func(own *gitlab.Commit) bool { return own.ID == commit }), err
}

func (c *gitLabClient) ChangedFiles(ctx context.Context, number int64) (changed []ChangedFile, err error) {
	files, err := fetchGitLabPages(func(page gitlab.ListOptions) ([]*gitlab.MergeRequestDiff, *gitlab.Response, error) {
		page.PerPage = 0 // Use the default, because some GitLab releases fail on larger pages of diffs.
		options := &gitlab.ListMergeRequestDiffsOptions{ListOptions: page}
		return c.api.MergeRequests.ListMergeRequestDiffs(c.project, number, options, gitlab.WithContext(ctx))
	})
	for _, file := range files {
		isOnlyRenamed := file.RenamedFile && file.Diff == ""
		changed = append(changed, ChangedFile{
			Path: file.NewPath, PreviousPath: file.OldPath,
			HasNewContent: !file.DeletedFile && !isOnlyRenamed,
		})
	}
	return changed, err
}

// Approvals returns a merge request's current approvals by users with write access. It takes an approval's time from
// GitLab's system note about it, and the approved commit from the diff version that was current at that time.
func (c *gitLabClient) Approvals(ctx context.Context, number int64) (approvals []Approval, err error) {
	current, _, err := c.api.MergeRequestApprovals.GetConfiguration(c.project, number, gitlab.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	notes, err := c.listMergeRequestNotes(ctx, number)
	if err != nil {
		return nil, err
	}
	approvedAt := map[int64]time.Time{}
	for _, note := range notes {
		if note.System && note.Body == "approved this merge request" {
			approvedAt[note.Author.ID] = valueOrZero(note.CreatedAt)
		}
	}
	versions, err := fetchGitLabPages(func(page gitlab.ListOptions) ([]*gitlab.MergeRequestDiffVersion, *gitlab.Response, error) {
		options := &gitlab.GetMergeRequestDiffVersionsOptions{ListOptions: page}
		return c.api.MergeRequests.GetMergeRequestDiffVersions(c.project, number, options, gitlab.WithContext(ctx))
	})
	if err != nil {
		return nil, err
	}
	for _, approver := range current.ApprovedBy {
		user := valueOrZero(approver.User)
		role, err := c.Role(ctx, user.Username)
		if err != nil {
			return nil, err
		}
		if at := approvedAt[user.ID]; role >= Writer {
			approvals = append(approvals, Approval{User: user.Username, Commit: headCommitAt(versions, at), At: at})
		}
	}
	return approvals, nil
}

// headCommitAt returns the head commit of the newest diff version that existed at the given time, or "" if there was
// none.
func headCommitAt(versions []*gitlab.MergeRequestDiffVersion, at time.Time) string {
	var newest gitlab.MergeRequestDiffVersion
	for _, version := range versions {
		if version.ID > newest.ID && version.CreatedAt != nil && !version.CreatedAt.After(at) {
			newest = *version
		}
	}
	return newest.HeadCommitSHA
}

func (c *gitLabClient) listMergeRequestNotes(ctx context.Context, number int64) ([]*gitlab.Note, error) {
	return fetchGitLabPages(func(page gitlab.ListOptions) ([]*gitlab.Note, *gitlab.Response, error) {
		options := &gitlab.ListMergeRequestNotesOptions{ListOptions: page, OrderBy: new("created_at"), Sort: new("asc")}
		return c.api.Notes.ListMergeRequestNotes(c.project, number, options, gitlab.WithContext(ctx))
	})
}

// Comments returns the comments of a merge request, without system notes. It leaves EditedAt zero, because a reaction
// also changes a note's updated_at.
func (c *gitLabClient) Comments(ctx context.Context, number int64) (comments []Comment, err error) {
	if c.tokenUserID == 0 {
		user, _, err := c.api.Users.CurrentUser(gitlab.WithContext(ctx))
		if err != nil {
			return nil, err
		}
		c.tokenUserID = user.ID
	}
	notes, err := c.listMergeRequestNotes(ctx, number)
	for _, note := range notes {
		if !note.System {
			comments = append(comments, Comment{
				ID: note.ID, Author: note.Author.Username, Body: note.Body, IsKnownToBeByCIAccount: note.Author.ID == c.tokenUserID,
				// GitLab may touch a note again while it creates it.
				MayBeEdited: valueOrZero(note.UpdatedAt).Sub(valueOrZero(note.CreatedAt)) >= time.Second,
			})
		}
	}
	return comments, err
}

// IsWrittenByAuthor returns true, because a Developer can't edit another user's note.
func (*gitLabClient) IsWrittenByAuthor(context.Context, Comment) (bool, error) { return true, nil }

func (c *gitLabClient) CreateComment(ctx context.Context, number int64, body string) (int64, error) {
	options := &gitlab.CreateMergeRequestNoteOptions{Body: &body}
	note, _, err := c.api.Notes.CreateMergeRequestNote(c.project, number, options, gitlab.WithContext(ctx))
	return valueOrZero(note).ID, err
}

func (c *gitLabClient) EditComment(ctx context.Context, number, id int64, body string) error {
	options := &gitlab.UpdateMergeRequestNoteOptions{Body: &body}
	_, _, err := c.api.Notes.UpdateMergeRequestNote(c.project, number, id, options, gitlab.WithContext(ctx))
	return err
}

func (c *gitLabClient) SetStatus(ctx context.Context, pull PullRequest, s Status) error {
	states := map[State]gitlab.BuildStateValue{Pending: gitlab.Pending, Success: gitlab.Success, Failure: gitlab.Failed}
	options := &gitlab.SetCommitStatusOptions{
		State: states[s.State], Name: &s.Name, Description: &s.Description, Ref: &pull.statusRef,
	}
	_, _, err := c.api.Commits.SetCommitStatus(c.project, pull.HeadCommit, options, gitlab.WithContext(ctx))
	if err != nil && s.State == Pending && strings.Contains(err.Error(), "Cannot transition status") {
		return nil // The status is already pending.
	}
	return err
}

// CommitNotes returns the texts of a commit's comments. Notes are stored as comments on GitLab, because a commit status
// on a protected branch needs the right to push to that branch.
func (c *gitLabClient) CommitNotes(ctx context.Context, commit string) ([]string, error) {
	comments, err := fetchGitLabPages(func(page gitlab.ListOptions) ([]*gitlab.CommitComment, *gitlab.Response, error) {
		options := &gitlab.GetCommitCommentsOptions{ListOptions: page}
		return c.api.Commits.GetCommitComments(c.project, commit, options, gitlab.WithContext(ctx))
	})
	return lists.Map(comments, func(comment *gitlab.CommitComment) string { return comment.Note }), err
}

// AddCommitNote attaches text to a commit by starting a discussion. The library's PostCommitComment can't be used,
// because it always sends a line number, even a null one.
func (c *gitLabClient) AddCommitNote(ctx context.Context, commit, text string) error {
	options := &gitlab.CreateCommitDiscussionOptions{Body: &text}
	_, _, err := c.api.Discussions.CreateCommitDiscussion(c.project, commit, options, gitlab.WithContext(ctx))
	return err
}
