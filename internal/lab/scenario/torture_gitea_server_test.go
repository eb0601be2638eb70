//go:build lab && torture

package scenario

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// gitea is a real Gitea on loopback. The user author owns the repository, bot administers it, reviewer may write
// to it, and stranger may only read it.
type gitea struct {
	t        *testing.T
	programs string // the directory with gitea
	dir, url string
	token    string // of bot
}

const (
	giteaPassword   = "lab-password"
	giteaRepository = "/author/swarm"
	giteaUID        = 65534 // nobody, since Gitea refuses to run as root
	giteaTimeout    = 5 * time.Minute
)

const giteaSettings = `RUN_USER = nobody
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = %[1]d
ROOT_URL = http://127.0.0.1:%[1]d/
OFFLINE_MODE = true
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 60000
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[cron.update_checker]
ENABLED = false
`

// startGitea starts the server, and sets it up unless dir has its data from an earlier run.
func startGitea(t *testing.T, dir string) *gitea {
	programs, err := lab.GiteaPrograms(t.Context())
	must(t, err)
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(t, err)
	must(t, listener.Close())
	g := &gitea{t: t, programs: programs, dir: dir, url: "http://" + listener.Addr().String()}
	isNew := os.Mkdir(dir, 0o700) == nil
	settings := filepath.Join(dir, "app.ini")
	must(t, os.WriteFile(settings, fmt.Appendf(nil, giteaSettings, listener.Addr().(*net.TCPAddr).Port), 0o600))
	must(t, os.Chown(dir, giteaUID, giteaUID))
	must(t, os.Chown(settings, giteaUID, giteaUID))
	if isNew {
		mustOutput(t, g.command("migrate"))
		mustOutput(t, g.command("admin", "user", "create", "--admin", "--username=author", "--email=author@example.com",
			"--password="+giteaPassword, "--must-change-password=false"))
	}
	log, err := os.Create(filepath.Join(dir, "web.log"))
	must(t, err)
	server := g.command("web")
	server.Stdout, server.Stderr = log, log
	must(t, server.Start())
	t.Cleanup(func() { _, _ = server.Wait(), log.Close() }) // the end of the test's context kills the server
	g.await("Gitea to start", func() error { return g.try("author", "GET", "/version", nil, nil) })
	if isNew {
		for _, user := range []string{"bot", "reviewer", "stranger"} {
			must(t, g.try("author", "POST", "/admin/users",
				jsonFields{"username": user, "email": user + "@example.com", "password": giteaPassword, "must_change_password": false}, nil))
		}
		must(t, g.try("author", "POST", "/user/repos", jsonFields{"name": "swarm", "private": true, "default_branch": "main"}, nil))
		g.api("author", "PUT", "/collaborators/reviewer", jsonFields{"permission": "write"}, nil)
		g.api("author", "PUT", "/collaborators/stranger", jsonFields{"permission": "read"}, nil)
		g.api("author", "PUT", "/collaborators/bot", jsonFields{"permission": "admin"}, nil)
	}
	var token struct{ SHA1 string }
	must(t, g.try("bot", "POST", "/users/bot/tokens", jsonFields{"name": fmt.Sprint(time.Now().Unix()),
		"scopes": []string{"write:repository", "write:issue", "read:user"}}, &token))
	g.token = token.SHA1
	return g
}

func (g *gitea) command(args ...string) *exec.Cmd {
	args = append([]string{"--work-path", g.dir, "--config", filepath.Join(g.dir, "app.ini")}, args...)
	cmd := exec.CommandContext(g.t.Context(), filepath.Join(g.programs, "gitea"), args...)
	cmd.Dir, cmd.Env = g.dir, []string{"PATH=/usr/bin:/bin", "HOME=" + g.dir, "USER=nobody"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: giteaUID, Gid: giteaUID}}
	return cmd
}

func mustOutput(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return strings.TrimSpace(string(out))
}

// await repeats a call until it succeeds.
func (g *gitea) await(what string, call func() error) {
	g.t.Helper()
	var last error
	if err := lab.WaitFor(g.t.Context(), giteaTimeout, what, func() (bool, error) { last = call(); return last == nil, nil }); err != nil {
		g.t.Fatalf("%v: %v", err, last)
	}
}

// as returns the server's URL with a user's login.
func (g *gitea) as(user string) string {
	return strings.Replace(g.url, "//", "//"+user+":"+giteaPassword+"@", 1)
}

type jsonFields map[string]any

// api calls an endpoint of the repository.
func (g *gitea) api(user, method, path string, body jsonFields, reply any) {
	g.t.Helper()
	must(g.t, g.try(user, method, "/repos"+giteaRepository+path, body, reply))
}

func (g *gitea) try(user, method, path string, body jsonFields, reply any) error {
	data, err := json.Marshal(body)
	must(g.t, err)
	request, err := http.NewRequestWithContext(g.t.Context(), method, g.as(user)+"/api/v1"+path, bytes.NewReader(data))
	must(g.t, err)
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	data, err = io.ReadAll(response.Body)
	if response.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s: %s", method, request.URL.Path, response.Status, data)
	}
	if err != nil || reply == nil {
		return err
	}
	return json.Unmarshal(data, reply)
}

func (g *gitea) git(dir string, args ...string) string {
	g.t.Helper()
	cmd := exec.CommandContext(g.t.Context(), "git", append([]string{"-c", "user.name=author", "-c", "user.email=author@example.com"}, args...)...)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_GLOBAL=/dev/null", "GIT_CONFIG_SYSTEM=/dev/null"}
	return mustOutput(g.t, cmd)
}

func (g *gitea) protectMain() {
	g.api("author", "POST", "/branch_protections",
		jsonFields{"rule_name": "main", "enable_push": false, "required_approvals": 1, "dismiss_stale_approvals": true}, nil)
}

func (g *gitea) say(user string, pull int, text string) {
	g.api(user, "POST", fmt.Sprintf("/issues/%d/comments", pull), jsonFields{"body": text}, nil)
}

func (g *gitea) saysAndLikes(user string, pull int, text string) {
	var comment struct{ ID int }
	g.api(user, "POST", fmt.Sprintf("/issues/%d/comments", pull), jsonFields{"body": text}, &comment)
	g.api(user, "POST", fmt.Sprintf("/issues/comments/%d/reactions", comment.ID), jsonFields{"content": "+1"}, nil)
}

func (g *gitea) closePull(pull int) {
	g.api("author", "PATCH", fmt.Sprintf("/pulls/%d", pull), jsonFields{"state": "closed"}, nil)
}

func (g *gitea) head(pull int) string {
	var found struct{ Head struct{ SHA string } }
	g.api("author", "GET", fmt.Sprintf("/pulls/%d", pull), nil, &found)
	return found.Head.SHA
}

// status returns the combined status of a pull request's last commit.
func (g *gitea) status(pull int) string {
	var combined struct{ State string }
	g.api("author", "GET", "/commits/"+g.head(pull)+"/status", nil, &combined)
	return combined.State
}

func (g *gitea) openPull(user, head, title string) (number int) {
	g.t.Helper()
	var pull struct{ Number int }
	g.api(user, "POST", "/pulls", jsonFields{"base": "main", "head": head, "title": title}, &pull)
	return pull.Number
}

// comment returns the bot's only comment on a pull request, and the time of its last change.
func (g *gitea) comment(pull int) (string, time.Time) {
	g.t.Helper()
	type comment struct {
		Body    string
		User    struct{ Login string }
		Updated time.Time `json:"updated_at"`
	}
	var comments []comment
	g.api("author", "GET", fmt.Sprintf("/issues/%d/comments", pull), nil, &comments)
	comments = slices.DeleteFunc(comments, func(c comment) bool { return c.User.Login != "bot" })
	if len(comments) != 1 {
		g.t.Fatalf("pull request %d has %d comments: %v", pull, len(comments), comments)
	}
	return comments[0].Body, comments[0].Updated
}

func (g *gitea) approve(pull int) {
	g.t.Helper()
	_, shown := g.comment(pull)
	time.Sleep(time.Until(shown.Add(time.Second))) // Gitea's times are whole seconds, and the approval must be later
	g.api("reviewer", "POST", fmt.Sprintf("/pulls/%d/reviews", pull), jsonFields{"event": "APPROVED"}, nil)
}

// merge merges as the owner, who may do so without an approval.
func (g *gitea) merge(pull int) {
	g.t.Helper()
	g.await("the pull request to be mergeable", func() error {
		return g.try("author", "POST", fmt.Sprintf("/repos%s/pulls/%d/merge", giteaRepository, pull),
			jsonFields{"Do": "merge", "force_merge": true}, nil)
	})
}
