// Package forge reads the environment of a CI job, and accesses GitHub, GitLab, Gitea and Forgejo through one
// interface. It calls a GitLab merge request a pull request.
package forge

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
)

// Client accesses one Git repository through the API of a forge, such as GitHub.
type Client interface {
	DefaultBranch(ctx context.Context) (Branch, error)
	// FindOpenSecrets looks for a setting that lets other branches than the default one use a secret with one of the
	// names. It returns how to correct that setting, or "" if the token can see none.
	FindOpenSecrets(ctx context.Context, defaultBranch string, names []string) (remedy string, err error)
	// Role returns a user's role in the repository.
	Role(ctx context.Context, user string) (Role, error)

	PullRequest(ctx context.Context, number int64) (PullRequest, error)
	OpenPullRequests(ctx context.Context) ([]PullRequest, error)
	// RecentlyMerged returns the merged pull requests that were updated last.
	RecentlyMerged(ctx context.Context) ([]PullRequest, error)
	// FindRebasedMerge returns the number of the pull request that the forge has rebased and fast-forwarded to commit
	// without reporting that commit as its MergeCommit, or 0 if there is none. Only GitLab merges in this way.
	FindRebasedMerge(ctx context.Context, commit string) (int64, error)
	// ChangedFiles returns the files that a pull request adds, edits, renames or deletes.
	ChangedFiles(ctx context.Context, number int64) ([]ChangedFile, error)
	// Approvals returns a pull request's approvals by users with write access, except withdrawn ones.
	Approvals(ctx context.Context, number int64) ([]Approval, error)

	// Comments returns all comments of a pull request, oldest first.
	Comments(ctx context.Context, number int64) ([]Comment, error)
	// IsWrittenByAuthor reports whether a comment's text is known to be its author's. MayBeEdited misses an edit within the
	// second of the comment's creation.
	IsWrittenByAuthor(ctx context.Context, comment Comment) (bool, error)
	CreateComment(ctx context.Context, number int64, body string) (id int64, err error)
	EditComment(ctx context.Context, number, id int64, body string) error

	// SetStatus sets a status of a pull request's newest commit.
	SetStatus(ctx context.Context, pull PullRequest, status Status) error

	// CommitNotes returns the texts that AddCommitNote has attached to a commit. It may also return texts of other
	// origin.
	CommitNotes(ctx context.Context, commit string) ([]string, error)
	AddCommitNote(ctx context.Context, commit, text string) error

	// ServerTime returns the time of the last response according to the forge's clock, which also dates the approvals.
	ServerTime() time.Time
}

// Branch is a Git branch with the hash of its newest commit.
type Branch struct {
	Name, HeadCommit string
	// HowToProtect names the setting that would keep ordinary writers from pushing. It is "" if the branch is protected.
	HowToProtect string
	// HowToRequireReviews names the setting that would keep writers from merging their own pull requests. It is "" if
	// they can't, or if the API does not tell.
	HowToRequireReviews string
}

// Role is a level of access to a repository. Each includes the lower ones.
type Role int

// The roles. GitLab calls a writer a Developer, and Gitea calls a maintainer an administrator.
const (
	Reader Role = iota
	Writer
	Maintainer
)

// Status is a commit status, which branch rules can require.
type Status struct {
	Name, Description string
	State             State
}

// State is the state of a Status, as GitHub and Gitea name it.
type State string

// The states.
const (
	Pending State = "pending"
	Success State = "success"
	Failure State = "failure"
)

// PullRequest is a pull request or a merge request.
type PullRequest struct {
	Number int64
	Author string
	// HeadCommit is the newest commit of the source branch.
	HeadCommit string
	// TargetBranch is the name of the target branch.
	TargetBranch string
	IsOpen       bool
	// MergeCommit is the newest commit of the target branch right after the merge. See Client.FindRebasedMerge for an
	// exception.
	MergeCommit string
	// MergedAt is zero unless the pull request is merged.
	MergedAt time.Time

	// statusRef is the Git reference for which GitLab records a status.
	statusRef string
}

// CommitOn returns the argument with which SetStatus sets the status of a branch's commit.
func CommitOn(branch, commit string) PullRequest {
	return PullRequest{HeadCommit: commit, statusRef: branch}
}

func (p PullRequest) isMerged() bool { return !p.MergedAt.IsZero() }

// ChangedFile is a file that a pull request changes. Its paths are relative to the root of the repository.
type ChangedFile struct {
	Path string
	// PreviousPath is the path before a rename. Without a rename, it is empty or equal to Path.
	PreviousPath string
	// HasNewContent is false if the file is deleted or only renamed.
	HasNewContent bool
}

// Approval is a user's approval of one commit.
type Approval struct {
	User, Commit string
	At           time.Time
}

// Comment is a comment on a pull request.
type Comment struct {
	ID           int64
	Author, Body string
	// MayBeEdited is set if the comment was updated after its creation. On GitLab, a reaction counts as an update.
	MayBeEdited bool
	// IsKnownToBeByCIAccount reports whether the author is known to be the account that CI jobs use.
	IsKnownToBeByCIAccount bool
	// EditedAt is the time of the comment's last update. It is zero if the forge can't distinguish an edit from a
	// reaction.
	EditedAt time.Time

	// nodeID is the comment's ID in GitHub's GraphQL API.
	nodeID string
}

// commitNoteStatusContext is the context name of the commit statuses in which commit notes are stored on GitHub and Gitea.
const commitNoteStatusContext = "requeen/digest"

// itemsPerPage is the largest number of items per page that all forges allow by default.
const itemsPerPage = 50

// NewClient returns a client for the job's repository. It sends no request. Retries are reported to log.
func NewClient(job CIJob, token string, log io.Writer) (Client, error) {
	return newClientWithTransport(job, token, newTransport(log))
}

func newClientWithTransport(job CIJob, token string, t *retryingTransport) (Client, error) {
	address, err := url.Parse(strings.TrimSuffix(job.APIBaseURL, "/") + "/")
	if err != nil || address.Host == "" {
		return nil, fmt.Errorf("the address of %s is not a URL: %q", job.Forge, job.APIBaseURL)
	}
	t.forge, t.allowedHost = job.Forge, address.Host
	switch job.Forge {
	case GitLab:
		return newGitLab(job, token, t)
	case Gitea:
		return newGitea(job, token, t)
	}
	return newGitHub(job, address, token, t), nil
}

// fetchAllPages returns the items of all pages. It calls list with page 1, and then with each next page until that is
// 0.
func fetchAllPages[T any](list func(page int) (items []T, next int, err error)) ([]T, error) {
	var all []T
	for page := 1; page != 0; {
		items, next, err := list(page)
		if err != nil {
			return nil, err
		}
		all, page = append(all, items...), next
	}
	return all, nil
}

// maxClosedPages limits the search for merges among closed pull requests.
const maxClosedPages = 20

// fetchMerged reads pages of closed pull requests until it has a page's worth of merged ones.
func fetchMerged(listClosed func(page int) ([]PullRequest, error)) (merged []PullRequest, _ error) {
	isListed := map[int64]bool{} // A pull request moves to the next page when another one is closed.
	for page := 1; page <= maxClosedPages && len(merged) < itemsPerPage; page++ {
		closed, err := listClosed(page)
		if err != nil {
			return nil, err
		}
		for _, p := range closed {
			if p.isMerged() && !isListed[p.Number] {
				merged, isListed[p.Number] = append(merged, p), true
			}
		}
		if len(closed) < itemsPerPage {
			break
		}
	}
	return merged, nil
}

// openSecretsRemedy returns the remedy if any of the stored secrets, which all branches get, has one of the names.
// A token that may not list the secrets finds none.
func openSecretsRemedy(stored, names []string, format string, err error) (string, error) {
	if IsForbidden(err) || isNotFound(err) {
		return "", nil
	}
	open := lists.Filter(names, func(name string) bool { return slices.Contains(stored, name) })
	if err != nil || len(open) == 0 {
		return "", err
	}
	return fmt.Sprintf(format, words.List(open)) + ", and replace the keys", nil
}

// valueOrZero dereferences pointer. It returns the zero value for nil, which is a field that an API response omits.
func valueOrZero[T any](pointer *T) (value T) {
	if pointer != nil {
		value = *pointer
	}
	return value
}
