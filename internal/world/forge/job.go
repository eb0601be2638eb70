package forge

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

// Kind names the product that hosts the Git repository, such as GitHub.
type Kind string

// The supported forges. Forgejo has Gitea's API.
const (
	GitHub Kind = "GitHub"
	GitLab Kind = "GitLab"
	Gitea  Kind = "Gitea"
)

// CIJob describes where requeen ci runs: in a forge's job, or on a trusted machine.
type CIJob struct {
	Forge Kind
	// APIBaseURL is the base URL of the forge's API. On Gitea, it is the URL of the server.
	APIBaseURL string
	// RepositoryPathOrID is OWNER/NAME. In a job on GitLab, it is the project's ID.
	RepositoryPathOrID string
	// Branch is the branch that defines the job, and Starter the user who started it. Both are "" on a trusted machine.
	Branch, Starter string
	// Environment names the environment that holds the secrets of a job on GitHub.
	Environment string
}

// IsOnRunner reports whether a forge has started the job.
func (j CIJob) IsOnRunner() bool { return j.Branch != "" }

// ErrBranchesGetSecrets means that the job comes from a workflow whose secrets any branch can use.
var ErrBranchesGetSecrets = errors.New("any branch can use the secrets of this workflow")

// DetectJob returns the job that the environment describes. With ErrBranchesGetSecrets, it still names the forge.
func DetectJob(getenv func(string) string) (job CIJob, err error) {
	required := func(name string) string {
		if getenv(name) == "" {
			err = cmp.Or(err, fmt.Errorf("%s is not set", name))
		}
		return getenv(name)
	}
	switch {
	case getenv("GITLAB_CI") == "true":
		if getenv("CI_COMMIT_BRANCH") != getenv("CI_DEFAULT_BRANCH") {
			return CIJob{Forge: GitLab}, ErrBranchesGetSecrets
		}
		job = CIJob{
			Forge: GitLab, APIBaseURL: required("CI_API_V4_URL"), RepositoryPathOrID: required("CI_PROJECT_ID"),
			Branch: required("CI_COMMIT_BRANCH"), Starter: getenv("GITLAB_USER_LOGIN"),
		}
	case getenv("GITEA_ACTIONS") == "true", getenv("FORGEJO_ACTIONS") == "true",
		strings.HasSuffix(getenv("GITHUB_API_URL"), "/api/v1"):
		return CIJob{Forge: Gitea}, ErrBranchesGetSecrets // Its secrets can't be limited to a branch.
	case getenv("GITHUB_ACTIONS") == "true":
		branch, isBranch := strings.CutPrefix(getenv("GITHUB_REF"), "refs/heads/")
		if !isBranch || getenv("REQUEEN_ENVIRONMENT") == "" {
			return CIJob{Forge: GitHub}, ErrBranchesGetSecrets
		}
		job = CIJob{
			Forge: GitHub, APIBaseURL: required("GITHUB_API_URL"), RepositoryPathOrID: required("GITHUB_REPOSITORY"),
			Branch: branch, Environment: getenv("REQUEEN_ENVIRONMENT"),
			Starter: getenv("GITHUB_TRIGGERING_ACTOR"), // In a rerun, GITHUB_ACTOR is the user of the first run.
		}
	default:
		kind, server := required("REQUEEN_FORGE"), strings.TrimSuffix(required("REQUEEN_FORGE_URL"), "/")
		job.RepositoryPathOrID = required("REQUEEN_FORGE_REPOSITORY")
		if job.Forge, job.APIBaseURL = locateAPI(kind, server); job.Forge == "" {
			err = cmp.Or(err, errors.New("REQUEEN_FORGE must be github, gitlab, gitea or forgejo"))
		}
	}
	return job, err
}

// locateAPI returns the kind and the base URL of a server's API, or "" for an unknown product.
func locateAPI(product, server string) (Kind, string) {
	switch product {
	case "github":
		if server == "https://github.com" {
			return GitHub, "https://api.github.com"
		}
		return GitHub, server + "/api/v3"
	case "gitlab":
		return GitLab, server + "/api/v4"
	case "gitea", "forgejo":
		return Gitea, server
	}
	return "", ""
}
