// Package forge reads the environment of a CI job, and talks to GitHub, GitLab, Gitea and Forgejo through one interface.
// A GitLab merge request is called a pull request here.
package forge

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"
)

// Client is the API of one Git repository on a forge.
type Client interface {
	DefaultBranch(ctx context.Context) (Branch, error)
	PullRequest(ctx context.Context, number int64) (PullRequest, error)
	// RecentlyMerged returns the merged ones among the closed pull requests that were updated last.
	RecentlyMerged(ctx context.Context) ([]PullRequest, error)
	// ChangedFiles returns the files that a pull request adds, edits, renames or deletes.
	ChangedFiles(ctx context.Context, number int64) ([]ChangedFile, error)
	// Approvals returns those that are not withdrawn, by users with write access.
	Approvals(ctx context.Context, number int64) ([]Approval, error)

	// Comments returns all comments of a pull request, the oldest first.
	Comments(ctx context.Context, number int64) ([]Comment, error)
	CreateComment(ctx context.Context, number int64, body string) (id int64, err error)
	EditComment(ctx context.Context, number, id int64, body string) error

	// CommitNotes returns the texts that AddCommitNote has attached to a commit, among others.
	CommitNotes(ctx context.Context, commit string) ([]string, error)
	AddCommitNote(ctx context.Context, commit, text string) error

	// ServerTime returns the time of the last response by the forge's clock, which also dates the approvals.
	ServerTime() time.Time
}

// Branch is a branch with its newest commit.
type Branch struct{ Name, Commit string }

// PullRequest is a pull request or a merge request.
type PullRequest struct {
	Number      int64
	Author      string
	Head        string // the newest commit of the source branch
	Target      string // the name of the target branch
	IsOpen      bool
	MergeCommit string    // the newest commit of the target branch after the merge
	MergedAt    time.Time // zero unless merged
}

func (p PullRequest) isMerged() bool { return !p.MergedAt.IsZero() }

// ChangedFile is a file of a pull request. Its paths are relative to the root of the repository.
type ChangedFile struct {
	Path          string
	PreviousPath  string // differs from Path, and is not empty, after a rename
	HasNewContent bool   // false if the file is deleted or only renamed
}

// Approval is a user's approval of one commit.
type Approval struct {
	User, Commit string
	At           time.Time
}

// Comment is a comment on a pull request.
type Comment struct {
	ID       int64
	Body     string
	IsOwn    bool      // the author is known to be the account that jobs use
	EditedAt time.Time // zero if the forge can't tell an edit from a reaction
}

// statusContext names the commit statuses that hold commit notes on GitHub and Gitea.
const statusContext = "requeen/digest"

// pageSize is the largest page that all forges serve by default.
const pageSize = 50

// Connect returns a client for the job's repository. It sends no request. Retries are reported to log.
func Connect(job Job, token string, log io.Writer) (Client, error) {
	return connect(job, token, newTransport(log))
}

func connect(job Job, token string, t *transport) (Client, error) {
	address, err := url.Parse(strings.TrimSuffix(job.URL, "/") + "/")
	if err != nil || address.Host == "" {
		return nil, fmt.Errorf("the runner gives %q as the address of %s, which is not a URL", job.URL, job.Forge)
	}
	t.forge, t.host = job.Forge, address.Host
	switch job.Forge {
	case GitLab:
		return newGitLab(job, token, t)
	case Gitea:
		return newGitea(job, token, t)
	}
	return newGitHub(job, address, token, t), nil
}

// allPages calls list until it returns 0 as the next page.
func allPages[T any](list func(page int) (items []T, next int, err error)) ([]T, error) {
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

// valueOf returns the zero value for a field that a response leaves out.
func valueOf[T any](pointer *T) (value T) {
	if pointer != nil {
		value = *pointer
	}
	return value
}
