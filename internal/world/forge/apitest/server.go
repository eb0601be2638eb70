// Package apitest serves one repository on loopback, as the API documentation of GitHub, GitLab or Gitea describes it.
package apitest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/world/forge"
)

// Kinds are the forges that a Server imitates.
var Kinds = []forge.Kind{forge.GitHub, forge.GitLab, forge.Gitea}

// Token is the only token that a Server accepts.
const Token = "token-of-the-job"

// User is an account. Its value is its ID.
type User int

// The accounts. Author and Writer have write access, and Outsider is no member.
const (
	Bot User = iota + 1
	Author
	Writer
	Reader
	Outsider
	// FormerBot owned a token that has been replaced. On GitLab, each project access token has its own account.
	FormerBot
)

func (u User) String() string {
	return [...]string{"", "bot", "author", "writer", "reader", "outsider", "former-bot"}[u]
}
func (u User) canWrite() bool { return u == Author || u == Writer }

// Verdict is the state of a review, as GitHub names it.
type Verdict string

// The verdicts.
const (
	Approved         Verdict = "APPROVED"
	ChangesRequested Verdict = "CHANGES_REQUESTED"
	Dismissed        Verdict = "DISMISSED"
	Commented        Verdict = "COMMENTED"
)

// Comment is a comment on a pull request.
type Comment struct {
	ID        int
	User      User
	Body      string
	UpdatedAt time.Time
}

// event is a push or a review.
type event struct {
	commit  string
	at      time.Time
	user    User
	verdict Verdict
}

// Pull is a pull request by Author into main.
type Pull struct {
	Number            int
	Head, MergeCommit string
	Added, Renamed    []string
	IsFork            bool
	HasAutoMerge      bool
	Comments          []*Comment

	mergedAt        *time.Time
	pushes, reviews []event
	// isRebased is set if MergeCommit is the result of a rebase and a fast-forward.
	isRebased bool
	// pushedWith lists the merge commits of the pull requests that a merge queue has merged in the same push.
	pushedWith []string
}

// Server is a forge. A test may change its fields while no request is running.
type Server struct {
	Kind forge.Kind
	URL  string
	Now  time.Time
	Main string // the newest commit of the default branch
	// Intercept, if set, sees each request first, and reports whether it has answered.
	Intercept func(http.ResponseWriter, *http.Request) bool

	t      testing.TB
	lock   sync.Mutex
	mux    *http.ServeMux
	pulls  []*Pull
	notes  map[string][]string // by commit
	lastID int
}

// New starts a server that ends with the test.
func New(t testing.TB, kind forge.Kind) *Server {
	s := &Server{Kind: kind, Now: time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC), t: t, mux: http.NewServeMux(), notes: map[string][]string{}}
	s.PushToMain()
	map[forge.Kind]func(){forge.GitHub: s.routeGitHub, forge.GitLab: s.routeGitLab, forge.Gitea: s.routeGitea}[kind]()
	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.URL = server.URL
	return s
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) {
	s.lock.Lock()
	defer s.lock.Unlock()
	w.Header().Set("Date", s.Now.Format(http.TimeFormat))
	w.Header().Set("Content-Type", "application/json")
	switch {
	case s.Intercept != nil && s.Intercept(w, r):
	case !strings.HasSuffix(r.Header.Get("Authorization")+r.Header.Get("Private-Token"), Token):
		w.WriteHeader(http.StatusUnauthorized)
	default:
		s.mux.ServeHTTP(w, r)
	}
}

// tick returns the time of a user's action, which lies a minute after and before everything else.
func (s *Server) tick() time.Time {
	s.Now = s.Now.Add(2 * time.Minute)
	return s.Now.Add(-time.Minute)
}

func (s *Server) newID() int        { s.lastID++; return s.lastID }
func (s *Server) newCommit() string { return fmt.Sprintf("%040d", s.newID()) }

// PushToMain adds a commit to the default branch.
func (s *Server) PushToMain() { s.Main = s.newCommit() }

// Open opens a pull request that adds files.
func (s *Server) Open(files ...string) *Pull {
	p := &Pull{Number: len(s.pulls) + 1, Added: files}
	s.pulls = append(s.pulls, p)
	s.Push(p)
	return p
}

// Push adds a commit to a pull request. Its approvals stay.
func (s *Server) Push(p *Pull) {
	p.Head = s.newCommit()
	p.pushes = append(p.pushes, event{commit: p.Head, at: s.tick()})
}

// Rebase force-pushes the same patch. GitHub then reports the earlier reviews as those of the new commit.
func (s *Server) Rebase(p *Pull) {
	s.Push(p)
	for i := range p.reviews {
		p.reviews[i].commit = choose(s.Kind == forge.GitHub, p.Head, p.reviews[i].commit)
	}
}

// Review reviews the newest commit. GitLab ignores an approval by a user whose earlier approval is still in place.
func (s *Server) Review(p *Pull, user User, verdict Verdict) {
	if s.Kind == forge.GitLab && verdict == Approved && slices.Contains(p.approvers(), user) {
		return
	}
	p.reviews = append(p.reviews, event{commit: p.Head, at: s.tick(), user: user, verdict: verdict})
}

// Merge merges a pull request.
func (s *Server) Merge(p *Pull) {
	s.PushToMain()
	p.MergeCommit, p.mergedAt = s.Main, new(s.tick())
}

// MergeByRebase rebases a pull request onto main, and fast-forwards main. The source branch does not change.
func (s *Server) MergeByRebase(p *Pull) {
	s.Merge(p)
	p.isRebased = true
}

// MergeGroup merges pull requests as a merge queue does. GitHub merges them at the same time and with one push, so only
// the last one gets a job. The other forges merge them one by one.
func (s *Server) MergeGroup(pulls ...*Pull) {
	var commits []string
	for _, p := range pulls {
		s.Merge(p)
		if s.Kind == forge.GitHub {
			p.mergedAt, p.pushedWith = pulls[0].mergedAt, slices.Clone(commits)
			commits = append(commits, p.MergeCommit)
		}
	}
}

// AddComment adds a comment.
func (s *Server) AddComment(p *Pull, user User, body string) *Comment {
	c := &Comment{ID: s.newID(), User: user, Body: body, UpdatedAt: s.Now}
	p.Comments = append(p.Comments, c)
	return c
}

// Edit changes a comment, as a maintainer can.
func (s *Server) Edit(c *Comment, body string) { c.Body, c.UpdatedAt = body, s.tick() }

// Environment returns the variables that a runner gives a job. p is nil for a job on the newest commit of main.
func (s *Server) Environment(e forge.JobTrigger, p *Pull, workspace string) map[string]string {
	if p == nil {
		p = &Pull{MergeCommit: s.Main}
	}
	if s.Kind == forge.GitLab {
		return s.gitLabEnvironment(e, p, workspace)
	}
	env := map[string]string{
		"GITHUB_ACTIONS": "true", "GITHUB_SERVER_URL": s.URL, "GITHUB_API_URL": s.URL + "/api/v3", "GITHUB_REPOSITORY": "team/swarm",
		"GITHUB_WORKSPACE": workspace, "GITHUB_SHA": p.MergeCommit, "GITHUB_REF": "refs/heads/main",
		"GITHUB_EVENT_NAME": actionsEvents[e],
	}
	if s.Kind == forge.Gitea {
		env["GITEA_ACTIONS"], env["GITHUB_API_URL"] = "true", s.URL+"/api/v1"
	}
	payload := object{}
	switch e {
	case forge.PullRequestEvent:
		env["GITHUB_SHA"], env["GITHUB_REF"] = s.newCommit(), fmt.Sprintf("refs/pull/%d/merge", p.Number)
		payload["pull_request"] = s.pullObject(p)
	case forge.MergeQueueEvent:
		env["GITHUB_SHA"] = s.newCommit()
		env["GITHUB_REF"] = fmt.Sprintf("refs/heads/gh-readonly-queue/main/pr-%d-%s", p.Number, s.Main)
	case forge.PushEvent:
		commits := append(slices.Clone(p.pushedWith), p.MergeCommit)
		payload["commits"] = lists.Map(commits, func(commit string) object { return object{"id": commit} })
	}
	env["GITHUB_EVENT_PATH"] = filepath.Join(s.t.TempDir(), "event.json")
	data, _ := json.Marshal(payload)
	if err := os.WriteFile(env["GITHUB_EVENT_PATH"], data, 0o600); err != nil {
		s.t.Fatal(err)
	}
	return env
}

var actionsEvents = map[forge.JobTrigger]string{
	forge.PullRequestEvent: "pull_request", forge.MergeQueueEvent: "merge_group", forge.PushEvent: "push",
	forge.ScheduleEvent: "schedule", forge.ManualEvent: "workflow_dispatch",
}

type object = map[string]any

// call is one request to the API.
type call struct {
	w     http.ResponseWriter
	r     *http.Request
	pull  *Pull
	input struct{ Body, Description string }
}

// router returns a function that adds a route below a prefix. A handler returns the JSON value, or nil for 404.
func (s *Server) router(prefix string) func(method, path string, handle func(call) any) {
	return func(method, path string, handle func(call) any) {
		s.mux.HandleFunc(method+" "+prefix+path, func(w http.ResponseWriter, r *http.Request) {
			c := call{w: w, r: r}
			if number, err := strconv.Atoi(r.PathValue("number")); err == nil {
				c.pull = s.pulls[number-1]
			}
			if method != http.MethodGet && (json.NewDecoder(r.Body).Decode(&c.input) != nil || len(c.input.Body) > 65536) {
				w.WriteHeader(http.StatusUnprocessableEntity)
				return
			}
			c.input.Body = strings.TrimSpace(strings.ReplaceAll(c.input.Body, "\r", ""))
			value := handle(c)
			if value == nil {
				w.WriteHeader(http.StatusNotFound)
			} else if method == http.MethodPost {
				w.WriteHeader(http.StatusCreated)
			}
			_ = json.NewEncoder(w).Encode(value)
		})
	}
}

// page returns a tiny page, so that every test reads several.
func (s *Server) page(c call, items []object) []object {
	const size = 2
	number, _ := strconv.Atoi(c.r.FormValue("page"))
	number = max(number, 1)
	if hasMore := number*size < len(items); hasMore && s.Kind == forge.GitHub {
		c.w.Header().Set("Link", fmt.Sprintf(`<%s%s?page=%d>; rel="next"`, s.URL, c.r.URL.Path, number+1))
	} else if hasMore && s.Kind == forge.GitLab {
		c.w.Header().Set("X-Next-Page", strconv.Itoa(number+1))
	}
	return append([]object{}, items[min((number-1)*size, len(items)):min(number*size, len(items))]...)
}

func (s *Server) createComment(c call) any {
	return object{"id": s.AddComment(c.pull, Bot, c.input.Body).ID}
}

func (s *Server) editComment(c call) any {
	for _, p := range s.pulls {
		for _, comment := range p.Comments {
			if strconv.Itoa(comment.ID) != c.r.PathValue("id") {
				continue
			}
			if s.Kind == forge.GitLab && comment.User != Bot { // A Reporter may edit only its own notes.
				c.w.WriteHeader(http.StatusForbidden)
				return object{"message": "403 Forbidden"}
			}
			comment.Body, comment.UpdatedAt = c.input.Body, s.Now
			return object{"id": comment.ID}
		}
	}
	return nil
}

func (s *Server) addNote(c call) any {
	commit := c.r.PathValue("commit")
	s.notes[commit] = append(s.notes[commit], c.input.Body+c.input.Description)
	return object{}
}

// listNotes returns a handler that lists the notes of a commit, with their texts in a field.
func (s *Server) listNotes(field string) func(call) any {
	return func(c call) any {
		var items []object
		for i, text := range s.notes[c.r.PathValue("commit")] {
			items = append(items, object{"id": i + 1, field: text})
		}
		return s.page(c, items)
	}
}

func (p *Pull) isMerged() bool { return p.mergedAt != nil }

func choose[T any](condition bool, yes, no T) T {
	if condition {
		return yes
	}
	return no
}
