// Package apitest serves one repository on loopback, as the API documentation of GitHub, GitLab or Gitea describes it.
package apitest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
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

// The accounts. Author and Writer have write access, Maintainer has more, and Outsider is no member.
const (
	Bot User = iota + 1
	Author
	Writer
	Reader
	Outsider
	// FormerBot owned a token that has been replaced. On GitLab, each project access token has its own account.
	FormerBot
	Maintainer
)

func (u User) String() string {
	return [...]string{"", "bot", "author", "writer", "reader", "outsider", "former-bot", "maintainer"}[u]
}
func (u User) canWrite() bool { return u == Author || u == Writer || u == Maintainer }

// userNamed returns the user with a name, or 0.
func userNamed(name string) User {
	return lists.Find([]User{Bot, Author, Writer, Reader, Outsider, Maintainer}, func(u User) bool { return u.String() == name })
}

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
	ID                   int
	User                 User
	Body                 string
	CreatedAt, UpdatedAt time.Time
	IsEdited             bool
	// LikedBy lists the users who have reacted with +1.
	LikedBy []User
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
	Comments          []*Comment

	mergedAt        *time.Time
	pushes, reviews []event
	// isRebased is set if MergeCommit is the result of a rebase and a fast-forward.
	isRebased bool
}

// Server is a forge. A test may change its fields while no request is running.
type Server struct {
	Kind forge.Kind
	URL  string
	Now  time.Time
	Main string // the newest commit of the default branch
	// History lists the commits of the default branch, newest first.
	History []string
	// Commit makes a commit, and returns its hash.
	Commit func(parents ...string) string
	// IsUnprotected leaves the default branch without a rule, and LetsWritersPush gives it one that allows pushes.
	IsUnprotected, LetsWritersPush bool
	// LetsWritersMergeAnything keeps approvals after a push on Gitea, and requires none on GitLab.
	LetsWritersMergeAnything bool
	// LetsWritersSetVariables allows Developers to override the variables of GitLab's pipelines.
	// IgnoresVariablesRole does the same with the default of older versions.
	LetsWritersSetVariables, IgnoresVariablesRole bool
	// HasOpenSecrets gives every branch the SSH key.
	HasOpenSecrets bool
	// Abandoned counts the pull requests that were closed without a merge.
	Abandoned int
	// Statuses holds the state of the newest status, by commit and name with a space between.
	Statuses map[string]string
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
	s.Statuses, s.Commit = map[string]string{}, func(...string) string { return s.newName() }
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

func (s *Server) newID() int      { s.lastID++; return s.lastID }
func (s *Server) newName() string { return fmt.Sprintf("%040d", s.newID()) }

// PushToMain adds a commit to the default branch.
func (s *Server) PushToMain() {
	s.Main = s.Commit(s.Main)
	s.History = slices.Insert(s.History, 0, s.Main)
}

// Open opens a pull request that adds files.
func (s *Server) Open(files ...string) *Pull {
	p := &Pull{Number: len(s.pulls) + 1, Added: files}
	s.pulls = append(s.pulls, p)
	s.Push(p)
	return p
}

// Push gives a pull request a new commit on top of the default branch. Its approvals stay.
func (s *Server) Push(p *Pull) {
	p.Head = s.Commit(s.Main)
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

// MergeGroup merges pull requests at the same time, as GitHub's merge queue does.
func (s *Server) MergeGroup(pulls ...*Pull) {
	for _, p := range pulls {
		s.Merge(p)
		p.mergedAt = pulls[0].mergedAt
	}
}

// AddComment adds a comment.
func (s *Server) AddComment(p *Pull, user User, body string) *Comment {
	c := &Comment{ID: s.newID(), User: user, Body: body, CreatedAt: s.Now, UpdatedAt: s.Now}
	p.Comments = append(p.Comments, c)
	return c
}

// Edit changes a comment, as a maintainer can.
func (s *Server) Edit(c *Comment, body string) {
	c.Body, c.UpdatedAt, c.IsEdited = body, s.tick(), true
}

// AllowLivePlan adds a maintainer's command, with the reaction that confirms it.
func (s *Server) AllowLivePlan(p *Pull, command string) {
	s.AddComment(p, Maintainer, command).LikedBy = []User{Maintainer}
}

func (s *Server) commentWithID(id string) *Comment {
	for _, p := range s.pulls {
		if found := lists.Find(p.Comments, func(c *Comment) bool { return strconv.Itoa(c.ID) == id }); found != nil {
			return found
		}
	}
	return nil
}

// Environment returns the variables of a job that a user starts on the default branch. Gitea gets those of a timer.
func (s *Server) Environment(starter User) map[string]string {
	switch s.Kind {
	case forge.GitHub:
		return map[string]string{
			"GITHUB_ACTIONS": "true", "GITHUB_API_URL": s.URL + "/api/v3", "GITHUB_REPOSITORY": "team/swarm",
			"GITHUB_REF": "refs/heads/main", "GITHUB_TRIGGERING_ACTOR": starter.String(), "REQUEEN_ENVIRONMENT": "prod",
		}
	case forge.GitLab:
		return map[string]string{
			"GITLAB_CI": "true", "CI_API_V4_URL": s.URL + "/api/v4", "CI_PROJECT_ID": "7",
			"CI_COMMIT_BRANCH": "main", "CI_DEFAULT_BRANCH": "main", "GITLAB_USER_LOGIN": starter.String(),
		}
	}
	return s.TimerEnvironment()
}

// TimerEnvironment returns the variables with which a trusted machine finds the repository.
func (s *Server) TimerEnvironment() map[string]string {
	return map[string]string{
		"REQUEEN_FORGE": strings.ToLower(string(s.Kind)), "REQUEEN_FORGE_URL": s.URL,
		"REQUEEN_FORGE_REPOSITORY": choose(s.Kind == forge.GitLab, "7", "team/swarm"),
	}
}

type object = map[string]any

// failure is the answer to a request that the forge refuses.
type failure struct {
	status  int
	Message string `json:"message"`
}

// call is one request to the API.
type call struct {
	w     http.ResponseWriter
	r     *http.Request
	pull  *Pull
	input struct{ Body, Description, State, Context, Name, Ref, Query string }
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
			} else if refused, isRefused := value.(failure); isRefused {
				w.WriteHeader(refused.status)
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
	comment := s.commentWithID(c.r.PathValue("id"))
	if comment == nil {
		return nil
	}
	if s.Kind == forge.GitLab && comment.User != Bot { // A Reporter may edit only its own notes.
		return failure{http.StatusForbidden, "403 Forbidden"}
	}
	comment.Body, comment.UpdatedAt, comment.IsEdited = c.input.Body, s.Now, true
	return object{"id": comment.ID}
}

func (s *Server) addNote(c call) any {
	commit := c.r.PathValue("commit")
	s.Statuses[commit+" "+c.input.Context] = c.input.State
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
