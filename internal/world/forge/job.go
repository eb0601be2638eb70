package forge

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
)

// Kind is the product that hosts the repository.
type Kind string

// The supported forges. Forgejo has Gitea's API.
const (
	GitHub Kind = "GitHub"
	GitLab Kind = "GitLab"
	Gitea  Kind = "Gitea"
)

// Event is what started a job.
type Event string

// The supported events. A merge arrives as a push.
const (
	PullRequestEvent Event = "pull request"
	PushEvent        Event = "push"
	ScheduleEvent    Event = "schedule"
	ManualEvent      Event = "manual run"
)

// Job describes the running CI job.
type Job struct {
	Forge      Kind
	URL        string // of the API; on Gitea, of the server
	Repository string // OWNER/NAME; on GitLab, the project's ID
	Workspace  string // the root of the checkout
	Event      Event
	Branch     string
	Commit     string // for a pull request, its head
	Number     int64  // of the pull request
	IsFork     bool
	// IsDependabot reports that Dependabot started the job of a pull request, which then gets no secrets.
	IsDependabot bool
}

// Detect reads the runner's standard variables.
func Detect(getenv func(string) string) (Job, error) {
	env := &environment{get: getenv}
	var job Job
	switch {
	case getenv("GITLAB_CI") == "true":
		job = env.gitLabJob()
	case getenv("GITEA_ACTIONS") == "true", getenv("FORGEJO_ACTIONS") == "true",
		strings.HasSuffix(getenv("GITHUB_API_URL"), "/api/v1"):
		job = env.actionsJob(Gitea, "GITHUB_SERVER_URL")
	case getenv("GITHUB_ACTIONS") == "true":
		job = env.actionsJob(GitHub, "GITHUB_API_URL")
	default:
		return Job{}, errors.New("none of GITHUB_ACTIONS, GITLAB_CI, GITEA_ACTIONS and FORGEJO_ACTIONS is set")
	}
	return job, env.err
}

// environment reads variables, and keeps the first error.
type environment struct {
	get func(string) string
	err error
}

func (e *environment) fail(err error) { e.err = cmp.Or(e.err, err) }

func (e *environment) require(name string) string {
	if e.get(name) == "" {
		e.fail(fmt.Errorf("the runner has not set %s", name))
	}
	return e.get(name)
}

func (e *environment) event(variable string, known map[string]Event) Event {
	event, isKnown := known[e.require(variable)]
	if !isKnown {
		e.fail(fmt.Errorf("the event %q is not supported", e.get(variable)))
	}
	return event
}

func (e *environment) gitLabJob() Job {
	job := Job{
		Forge: GitLab, URL: e.require("CI_API_V4_URL"), Repository: e.require("CI_PROJECT_ID"),
		Workspace: e.require("CI_PROJECT_DIR"), Branch: e.get("CI_COMMIT_BRANCH"), Commit: e.require("CI_COMMIT_SHA"),
		Event: e.event("CI_PIPELINE_SOURCE", map[string]Event{
			"merge_request_event": PullRequestEvent, "push": PushEvent, "schedule": ScheduleEvent,
			"web": ManualEvent, "api": ManualEvent,
		}),
	}
	if job.Event != PullRequestEvent {
		return job
	}
	number, err := strconv.ParseInt(e.require("CI_MERGE_REQUEST_IID"), 10, 64)
	e.fail(err)
	job.Number = number
	job.Commit = cmp.Or(e.get("CI_MERGE_REQUEST_SOURCE_BRANCH_SHA"), job.Commit) // set in merged results pipelines
	job.IsFork = e.require("CI_MERGE_REQUEST_SOURCE_PROJECT_ID") != e.require("CI_MERGE_REQUEST_PROJECT_ID")
	return job
}

func (e *environment) actionsJob(kind Kind, urlVariable string) Job {
	job := Job{
		Forge: kind, URL: e.require(urlVariable), Repository: e.require("GITHUB_REPOSITORY"),
		Workspace: e.require("GITHUB_WORKSPACE"), Commit: e.require("GITHUB_SHA"),
		Branch: strings.TrimPrefix(e.require("GITHUB_REF"), "refs/heads/"),
		Event: e.event("GITHUB_EVENT_NAME", map[string]Event{
			"pull_request": PullRequestEvent, "push": PushEvent, "schedule": ScheduleEvent, "workflow_dispatch": ManualEvent,
		}),
	}
	if job.Event != PullRequestEvent {
		return job
	}
	var payload struct {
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
	data, err := os.ReadFile(e.require("GITHUB_EVENT_PATH"))
	e.fail(err)
	if json.Unmarshal(data, &payload) != nil || payload.PullRequest.Number == 0 {
		e.fail(errors.New("the file of GITHUB_EVENT_PATH describes no pull request"))
	}
	job.Number, job.Commit = payload.PullRequest.Number, payload.PullRequest.Head.SHA
	job.IsDependabot = e.get("GITHUB_ACTOR") == "dependabot[bot]"
	job.IsFork = !strings.EqualFold(payload.PullRequest.Head.Repo.FullName, job.Repository)
	return job
}
