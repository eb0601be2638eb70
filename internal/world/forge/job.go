package forge

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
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

// JobTrigger is the kind of trigger that started a CI job.
type JobTrigger string

// The supported events. A merge arrives as a push. GitLab's merge train counts as a merge queue.
const (
	PullRequestEvent JobTrigger = "pull request"
	MergeQueueEvent  JobTrigger = "merge queue"
	PushEvent        JobTrigger = "push"
	ScheduleEvent    JobTrigger = "schedule"
	ManualEvent      JobTrigger = "manual run"
)

// CIJob describes the running CI job.
type CIJob struct {
	Forge Kind
	// APIBaseURL is the base URL of the forge's API. On Gitea, it is the URL of the server.
	APIBaseURL string
	// RepositoryPathOrID is OWNER/NAME. On GitLab, it is the project's ID.
	RepositoryPathOrID string
	// CheckoutDir is the root directory of the checkout.
	CheckoutDir string
	Event       JobTrigger
	Branch      string
	// Commit is the commit that the job runs for. For a pull request, it is the head of the source branch.
	Commit string
	// PushedCommits lists the commits that a push has added to the branch. It is set only on GitHub.
	PushedCommits []string
	// PullRequestNumber is the number of the pull request that is planned or queued, or 0 for other events.
	PullRequestNumber int64
	// IsPullRequestFromFork reports whether the pull request comes from another repository.
	IsPullRequestFromFork bool
	// IsDependabot reports whether Dependabot started the job of a pull request. Such a job gets no secrets.
	IsDependabot bool
}

// DetectJob returns the running CI job, as the runner's standard environment variables describe it.
func DetectJob(getenv func(string) string) (CIJob, error) {
	env := &jobEnvironmentReader{getenv: getenv}
	var job CIJob
	switch {
	case getenv("GITLAB_CI") == "true":
		job = env.gitLabJob()
	case getenv("GITEA_ACTIONS") == "true", getenv("FORGEJO_ACTIONS") == "true",
		strings.HasSuffix(getenv("GITHUB_API_URL"), "/api/v1"):
		job = env.actionsJob(Gitea, "GITHUB_SERVER_URL")
	case getenv("GITHUB_ACTIONS") == "true":
		job = env.actionsJob(GitHub, "GITHUB_API_URL")
	default:
		return CIJob{}, errors.New("none of GITHUB_ACTIONS, GITLAB_CI, GITEA_ACTIONS and FORGEJO_ACTIONS is set")
	}
	return job, env.firstErr
}

// jobEnvironmentReader reads the environment variables of a CI job, and keeps the first error that occurs.
type jobEnvironmentReader struct {
	getenv   func(string) string
	firstErr error
}

func (e *jobEnvironmentReader) recordError(err error) { e.firstErr = cmp.Or(e.firstErr, err) }

// requiredVariable returns the value of an environment variable, and records an error if the value is empty.
func (e *jobEnvironmentReader) requiredVariable(name string) string {
	if e.getenv(name) == "" {
		e.recordError(fmt.Errorf("the runner has not set %s", name))
	}
	return e.getenv(name)
}

func (e *jobEnvironmentReader) parseEvent(variable string, known map[string]JobTrigger) JobTrigger {
	event, isKnown := known[e.requiredVariable(variable)]
	if !isKnown {
		e.recordError(fmt.Errorf("the event %q is not supported", e.getenv(variable)))
	}
	return event
}

func (e *jobEnvironmentReader) gitLabJob() CIJob {
	job := CIJob{
		Forge: GitLab, APIBaseURL: e.requiredVariable("CI_API_V4_URL"), RepositoryPathOrID: e.requiredVariable("CI_PROJECT_ID"),
		CheckoutDir: e.requiredVariable("CI_PROJECT_DIR"),
		Branch:      e.getenv("CI_COMMIT_BRANCH"), Commit: e.requiredVariable("CI_COMMIT_SHA"),
		Event: e.parseEvent("CI_PIPELINE_SOURCE", map[string]JobTrigger{
			"merge_request_event": PullRequestEvent, "push": PushEvent, "schedule": ScheduleEvent,
			"web": ManualEvent, "api": ManualEvent,
		}),
	}
	if job.Event != PullRequestEvent {
		return job
	}
	if e.getenv("CI_MERGE_REQUEST_EVENT_TYPE") == "merge_train" {
		job.Event = MergeQueueEvent
	}
	number, err := strconv.ParseInt(e.requiredVariable("CI_MERGE_REQUEST_IID"), 10, 64)
	e.recordError(err)
	job.PullRequestNumber = number
	// In a merged results pipeline, CI_COMMIT_SHA is a temporary merge, and this variable has the head.
	job.Commit = cmp.Or(e.getenv("CI_MERGE_REQUEST_SOURCE_BRANCH_SHA"), job.Commit)
	sourceProject := e.requiredVariable("CI_MERGE_REQUEST_SOURCE_PROJECT_ID")
	job.IsPullRequestFromFork = sourceProject != e.requiredVariable("CI_MERGE_REQUEST_PROJECT_ID")
	return job
}

func (e *jobEnvironmentReader) actionsJob(kind Kind, urlVariable string) CIJob {
	job := CIJob{
		Forge: kind, APIBaseURL: e.requiredVariable(urlVariable), RepositoryPathOrID: e.requiredVariable("GITHUB_REPOSITORY"),
		CheckoutDir: e.requiredVariable("GITHUB_WORKSPACE"), Commit: e.requiredVariable("GITHUB_SHA"),
		Branch: strings.TrimPrefix(e.requiredVariable("GITHUB_REF"), "refs/heads/"),
		Event: e.parseEvent("GITHUB_EVENT_NAME", map[string]JobTrigger{
			"pull_request": PullRequestEvent, "push": PushEvent, "schedule": ScheduleEvent,
			"workflow_dispatch": ManualEvent, "merge_group": MergeQueueEvent,
		}),
	}
	switch job.Event {
	case PullRequestEvent:
		pull := e.actionsPayload().PullRequest
		if pull.Number == 0 {
			e.recordError(errors.New("the file of GITHUB_EVENT_PATH describes no pull request"))
		}
		job.PullRequestNumber, job.Commit = pull.Number, pull.Head.SHA
		job.IsDependabot = e.getenv("GITHUB_ACTOR") == "dependabot[bot]"
		job.IsPullRequestFromFork = !strings.EqualFold(pull.Head.Repo.FullName, job.RepositoryPathOrID)
	case MergeQueueEvent:
		job.PullRequestNumber = e.queuedPullRequestNumber(job.Branch)
	case PushEvent:
		if kind == GitHub { // Only its merge queue merges several pull requests with one push.
			for _, commit := range e.actionsPayload().Commits {
				job.PushedCommits = append(job.PushedCommits, commit.ID)
			}
		}
	}
	return job
}

// actionsEventPayload holds the fields that requeen reads from the webhook payload of a job's event.
type actionsEventPayload struct {
	Commits     []struct{ ID string }
	PullRequest struct {
		Number int64
		Head   struct {
			SHA  string
			Repo struct {
				FullName string `json:"full_name"`
			}
		}
	} `json:"pull_request"`
}

func (e *jobEnvironmentReader) actionsPayload() (payload actionsEventPayload) {
	data, err := os.ReadFile(e.requiredVariable("GITHUB_EVENT_PATH"))
	e.recordError(err)
	if err := json.Unmarshal(data, &payload); err != nil {
		e.recordError(fmt.Errorf("the file of GITHUB_EVENT_PATH is not valid: %w", err))
	}
	return payload
}

// mergeQueueBranchPattern matches the temporary branch that GitHub's merge queue creates for each pull request. The
// payload of the event does not name the pull request.
var mergeQueueBranchPattern = regexp.MustCompile(`^gh-readonly-queue/.+/pr-(\d+)-[0-9a-f]+$`)

func (e *jobEnvironmentReader) queuedPullRequestNumber(branch string) int64 {
	match := mergeQueueBranchPattern.FindStringSubmatch(branch)
	if match == nil {
		e.recordError(fmt.Errorf("the merge queue's branch %q names no pull request", branch))
		return 0
	}
	number, err := strconv.ParseInt(match[1], 10, 64)
	e.recordError(err)
	return number
}
