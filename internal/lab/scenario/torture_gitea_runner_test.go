//go:build lab && torture

package scenario

import (
	"encoding/json"
	"errors"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// giteaRunner fetches jobs from Gitea, and runs them with act. Gitea's own runner, which embeds act, is not packaged.
type giteaRunner struct {
	*gitea
	label string
	login http.Header
}

// giteaJob is a task of Gitea's runner protocol.
type giteaJob struct {
	ID              string
	WorkflowPayload []byte
	Secrets         map[string]string
	Context         struct {
		Event           json.RawMessage
		EventName       string `json:"event_name"`
		RunID           string `json:"run_id"`
		RunNumber       string `json:"run_number"`
		Actor, Ref, SHA string
	}

	runner *giteaRunner
	dir    string
	done   chan struct{}
	err    error // of act, once done is closed
}

func (g *gitea) newRunner(label string) *giteaRunner {
	r := &giteaRunner{gitea: g, label: label, login: http.Header{}}
	var registration struct{ Token string }
	g.api("author", "POST", "/actions/runners/registration-token", nil, &registration)
	var reply struct{ Runner struct{ UUID, Token string } }
	r.call("Register", jsonFields{"name": label, "token": registration.Token, "labels": []string{label}}, &reply)
	r.login.Set("X-Runner-Uuid", reply.Runner.UUID)
	r.login.Set("X-Runner-Token", reply.Runner.Token)
	return r
}

func (r *giteaRunner) call(method string, body jsonFields, reply any) {
	r.t.Helper()
	must(r.t, r.send("POST", r.url+"/api/actions/runner.v1.RunnerService/"+method, r.login, body, reply))
}

// poll returns the next job, or nil. It drops the daily job, which would come at an arbitrary point of a test.
func (r *giteaRunner) poll() *giteaJob {
	var reply struct{ Task *giteaJob }
	r.call("FetchTask", jsonFields{}, &reply)
	if reply.Task == nil {
		return nil
	}
	if reply.Task.runner = r; reply.Task.Context.EventName == "schedule" {
		reply.Task.report("RESULT_CANCELLED")
		return r.poll()
	}
	return reply.Task
}

// next waits for the next job, which must be of this event.
func (r *giteaRunner) next(event string) (job *giteaJob) {
	r.t.Helper()
	r.await("a job for "+event, func() error {
		if job = r.poll(); job == nil {
			return errors.New("none is queued")
		}
		return nil
	})
	if job.Context.EventName != event {
		r.t.Fatalf("the next job is for %s, want %s", job.Context.EventName, event)
	}
	return job
}

// again clicks "Re-run", and returns the new job.
func (j *giteaJob) again() *giteaJob {
	j.runner.click("/actions/runs/" + j.Context.RunNumber + "/rerun")
	return j.runner.next(j.Context.EventName)
}

func (j *giteaJob) report(result string) {
	j.runner.call("UpdateTask", jsonFields{"state": jsonFields{"id": j.ID, "result": result, "stoppedAt": time.Now().UTC()}}, nil)
}

// start runs the job with an empty home directory, so without a journal. In place of actions/checkout, act copies a clone.
func (j *giteaJob) start() {
	r, t := j.runner, j.runner.t
	j.dir, j.done = t.TempDir(), make(chan struct{})
	clone := filepath.Join(j.dir, "clone")
	r.git(j.dir, "clone", "-q", r.as("author")+giteaRepository, clone)
	r.git(clone, "fetch", "-q", "origin", j.Context.Ref)
	r.git(clone, "checkout", "-q", j.Context.SHA)
	file := func(name string, data []byte) string {
		must(t, os.WriteFile(filepath.Join(j.dir, name), data, 0o600))
		return filepath.Join(j.dir, name)
	}
	secrets, err := json.Marshal(j.Secrets)
	must(t, err)
	variables, err := json.Marshal(map[string]string{
		"GITEA_ACTIONS": "true", "GITHUB_SERVER_URL": r.url, "GITHUB_API_URL": r.url + "/api/v1",
		"GITHUB_REPOSITORY": giteaRepository[1:], "GITHUB_REF": j.Context.Ref, "SHA_REF": j.Context.SHA,
		"GITHUB_RUN_ID": j.Context.RunID, "GITHUB_RUN_NUMBER": j.Context.RunNumber,
	})
	must(t, err)
	cmd := exec.CommandContext(t.Context(), filepath.Join(r.programs, "act"), j.Context.EventName, "--actor", j.Context.Actor,
		"-W", file("workflow.yml", j.WorkflowPayload), "-e", file("event.json", j.Context.Event),
		"--secret-file", file("secrets.yml", secrets), "--env-file", file("env.yml", variables),
		"-P", r.label+"=-self-hosted", "--action-offline-mode", "--no-cache-server", "--container-daemon-socket", "-")
	cmd.Dir, cmd.Env = clone, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + j.dir, "ACT_DISABLE_VERSION_CHECK=1", "NO_COLOR=1"}
	log, err := os.Create(filepath.Join(j.dir, "log"))
	must(t, err)
	cmd.Stdout, cmd.Stderr = log, log
	go func() {
		j.err = errors.Join(cmd.Run(), log.Close())
		close(j.done)
	}()
}

func (j *giteaJob) log() string {
	text, err := os.ReadFile(filepath.Join(j.dir, "log"))
	must(j.runner.t, err)
	return string(text)
}

// digest returns the digest that the job offers for a manual run.
func (j *giteaJob) digest() string {
	found := regexp.MustCompile(`  digest: +(\S+)`).FindStringSubmatch(j.log())
	if found == nil {
		j.runner.t.Fatal("the job prints no digest")
	}
	return found[1]
}

// finish waits for the job, reports its result to Gitea, and requires that result and parts of the log.
func (j *giteaJob) finish(wantsSuccess bool, parts ...string) *giteaJob {
	t := j.runner.t
	t.Helper()
	<-j.done
	t.Logf("run %s, %s: %v\n%s", j.Context.RunNumber, j.Context.EventName, j.err, j.log())
	result := "RESULT_SUCCESS"
	if j.err != nil {
		result = "RESULT_FAILURE"
	}
	if j.report(result); wantsSuccess != (j.err == nil) {
		t.Fatalf("the job has ended with %s", result)
	}
	for _, part := range append(parts, "Install requeen") { // act also succeeds if it skips the job
		if !hasText(j.log(), part) {
			t.Errorf("the job's log lacks %q", part)
		}
	}
	return j
}

func (j *giteaJob) succeeds(parts ...string) *giteaJob {
	j.runner.t.Helper()
	j.start()
	return j.finish(true, parts...)
}

func (j *giteaJob) fails(parts ...string) *giteaJob {
	j.runner.t.Helper()
	j.start()
	return j.finish(false, parts...)
}

// interrupted runs the job, and sends a signal to its requeen once a condition holds.
func (j *giteaJob) interrupted(signal syscall.Signal, isDue func() bool, parts ...string) *giteaJob {
	t := j.runner.t
	t.Helper()
	j.start()
	must(t, lab.WaitFor(t.Context(), 3*giteaTimeout, "the moment to interrupt the job", func() (bool, error) {
		select {
		case <-j.done:
			t.Fatalf("the job has ended before its interruption:\n%s", j.log())
		default:
		}
		return isDue(), nil
	}))
	processes, err := filepath.Glob("/proc/[0-9]*")
	must(t, err)
	for _, process := range processes {
		command, _ := os.ReadFile(process + "/cmdline") // the process may have ended
		if strings.HasPrefix(string(command), j.dir+"/") && strings.Contains(string(command), "\x00ci\x00") {
			pid, err := strconv.Atoi(filepath.Base(process))
			must(t, err)
			must(t, syscall.Kill(pid, signal))
		}
	}
	return j.finish(false, parts...)
}
