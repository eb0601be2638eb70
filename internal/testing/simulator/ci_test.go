package simulator_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/cli"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster"
	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// pipeline runs requeen ci between a local forge and a simulated swarm.
type pipeline struct {
	*apitest.Server
	t       *testing.T
	cluster *simcluster.Cluster
	run     *simulator.Run
	dir     string
	env     []string
	fault   simulator.Fault
	cancel  func() // ends the current job, as a signal does
}

func inPipeline(t *testing.T, kind forge.Kind, test func(*pipeline)) {
	server := apitest.New(t, kind) // outside the bubble, whose clock stands still while a socket is open
	server.Intercept = func(w http.ResponseWriter, _ *http.Request) bool {
		w.Header().Set("Connection", "close")
		return false
	}
	t.Setenv("RQ_SSH_CONFIG", "") // restores it afterwards
	synctest.Test(t, func(t *testing.T) {
		p := &pipeline{Server: server, t: t, dir: t.TempDir()}
		t.Chdir(p.dir)
		time.Sleep(time.Until(server.Now)) // sets the fake clock
		p.cluster = simcluster.New(p.dir)
		defer func() { must(t, p.cluster.Close()) }()
		p.run = simulator.NewRun(inMemory{p.cluster, t}, p.dir)
		p.play("hosts 1 1\ndeploy shop files tied m1\nconfigure init\nwait 6m")
		identity, err := os.ReadFile("identity.txt")
		must(t, err)
		must(t, os.Remove("identity.txt")) // the configuration names a path that the runner lacks
		must(t, os.WriteFile("known_hosts", nil, 0o600))
		must(t, os.Mkdir("requests", 0o700))
		p.env = []string{"XDG_STATE_HOME=" + t.TempDir(), "REQUEEN_CI_TOKEN=" + apitest.Token, "REQUEEN_SSH_KEY=key",
			"REQUEEN_IDENTITY=" + string(identity)}
		test(p)
	})
}

func (p *pipeline) play(script string) {
	p.t.Helper()
	if err := p.run.Play(script); err != nil {
		p.t.Fatalf("%v\n%s", err, &p.run.Log)
	}
}

// job runs a job, checks its exit status and a text in its log, and returns the rest of the log after that text.
func (p *pipeline) job(event forge.JobTrigger, pull *apitest.Pull, status int, text string) string {
	p.t.Helper()
	env, private := slices.Clone(p.env), p.t.TempDir()
	for name, value := range p.Environment(event, pull, p.dir) {
		env = append(env, name+"="+value)
	}
	must(p.t, os.Unsetenv("RQ_SSH_CONFIG"))
	ctx, cancel := context.WithCancel(privatedir.WithPlace(p.t.Context(), private))
	defer cancel()
	p.cancel = cancel
	process := p.cluster.NewProcess(p.fault, nil)
	dependencies := workspace.Dependencies{Now: time.Now, PrepareConnections: process.Connect, OpenRepositoryStorage: process.OpenStore,
		Environ: func() []string { return env }}
	var log lockedBuffer
	got := cli.Run(ctx, dependencies, []string{"ci"}, strings.NewReader(""), &log, &log)
	synctest.Wait()
	p.t.Logf("=== %s\n%s", event, &log.text)
	_, rest, hasText := strings.Cut(log.text.String(), text)
	if got != status || !hasText {
		p.t.Fatalf("the exit status is %d; want %d, and %q in the log", got, status, text)
	}
	if left, err := os.ReadDir(private); len(left) > 0 || err != nil {
		p.t.Fatalf("the job has left %v (%v)", left, err)
	}
	return rest
}

func (p *pipeline) request(flags string) *apitest.Pull {
	file := fmt.Sprintf("requests/%d.txt", p.Now.Unix())
	must(p.t, os.WriteFile(file, []byte(flags), 0o600))
	return p.Open(file)
}

// review plans, approves and merges a pull request.
func (p *pipeline) review(pull *apitest.Pull) *apitest.Pull {
	p.t.Helper()
	p.job(forge.PullRequestEvent, pull, 0, "")
	p.Review(pull, apitest.Writer, apitest.Approved)
	p.Merge(pull)
	return pull
}

func (p *pipeline) shop() simulator.Task {
	tasks := p.cluster.Tasks()
	return tasks[slices.IndexFunc(tasks, func(t simulator.Task) bool { return t.Service == "shop" })]
}

func (p *pipeline) wantFile(name string, want bool) {
	p.t.Helper()
	if files := p.shop().Files; slices.Contains(files, name) != want {
		p.t.Fatalf("shop has %q; should it have %s: %t", files, name, want)
	}
}

const rollbackRequest = "-restore=latest -only=application.shop"

func TestCIRestoresOnce(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		p.cluster.Write(p.shop(), "damage")
		pull := p.review(p.request(rollbackRequest))
		p.play("wait 6m\nbackup\nexpect exit 0") // latest now holds the damage
		p.job(forge.PushEvent, pull, 0, "writer has approved")
		if body := pull.Comments[0].Body; !strings.Contains(body, "To undo") || strings.Contains(body, "digest") {
			p.t.Errorf("the comment should have the result, and ask for no digest:\n%s", body)
		}
		p.wantFile("damage", false)
		p.cluster.Write(p.shop(), "order")
		p.job(forge.PushEvent, pull, 0, "already applied")
		p.wantFile("order", true)

		p.env = append(p.env, "REQUEEN_REQUEST="+rollbackRequest)
		digest := p.job(forge.ManualEvent, nil, 0, "  digest:")
		p.env = append(p.env, "REQUEEN_DIGEST="+digest)
		p.cluster.Wait(5 * time.Minute)
		p.job(forge.ManualEvent, nil, 0, "")
		p.wantFile("order", false)
		p.cluster.Write(p.shop(), "order")
		p.job(forge.ManualEvent, nil, 1, "already used")
		p.wantFile("order", true)
	})
}

func TestCIRefusesWorseEffects(t *testing.T) {
	inPipeline(t, forge.GitLab, func(p *pipeline) {
		p.play("deploy blog files tied m1") // makes a backup due
		p.job(forge.ScheduleEvent, nil, 0, "")
		readme := p.Open("README.md")
		p.Merge(readme)
		p.job(forge.PushEvent, readme, 0, "")
		p.play("declare w1 drain")
		must(p.t, os.WriteFile("more.rq.hcl", []byte("locals {\na=1\n}\n"), 0o600))
		p.job(forge.PullRequestEvent, p.Open(), 1, "not formatted")
		p.play("requeen fmt")
		pull := p.review(p.Open("cluster.rq.hcl"))
		p.play("deploy pay web tied w1")
		p.job(forge.PushEvent, pull, 1, "pay would have no node")
		p.play("expect tasks blog@m1, pay@w1, shop@m1\nremove pay")
		p.job(forge.ScheduleEvent, nil, 1, "drain")
		p.job(forge.PushEvent, pull, 0, "writer has approved")
		p.job(forge.ScheduleEvent, nil, 0, "")
	})
}

func TestCIRequests(t *testing.T) {
	inPipeline(t, forge.Gitea, func(p *pipeline) {
		for _, flags := range []string{"-var-file=secrets", "-backup; true", "-backup file"} {
			p.job(forge.PullRequestEvent, p.request(flags), 1, "The request is not valid")
		}
		p.job(forge.PullRequestEvent, p.request("-restore=latest -only="), 1, "-only")
		p.play("misplace shop w1")
		advice := p.job(forge.ScheduleEvent, nil, 1, "-approve=RQ188:")
		source := strings.TrimRight(strings.Fields(advice)[0], ".")
		p.job(forge.PushEvent, p.review(p.request("requeen apply -approve=RQ188:"+source)), 0, "")

		fork := p.Open()
		fork.IsFork, p.env = true, nil
		p.job(forge.PullRequestEvent, fork, 0, "only validated")
		p.job(forge.PullRequestEvent, p.Open(), 1, "REQUEEN_CI_TOKEN is empty")
		p.env = []string{"GITHUB_ACTOR=dependabot[bot]"}
		p.job(forge.PullRequestEvent, p.Open(), 0, "only validated")
	})
}

func TestCIFinishesACancelledRestore(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		const request = rollbackRequest + " -skip-backup"
		p.cluster.Write(p.shop(), "damage")
		pull := p.review(p.request(request))
		p.cluster.BeforeStop = func(simulator.Task) string { p.cancel(); return "" }
		p.job(forge.PushEvent, pull, 130, "cancelled")
		p.cluster.BeforeStop = nil
		p.job(forge.PushEvent, pull, 1, "may have finished")
		p.env = append(p.env, "REQUEEN_REQUEST="+request) // the operator chooses to repeat the restore
		digest := p.job(forge.ManualEvent, nil, 0, "  digest:")
		p.env = append(p.env, "REQUEEN_DIGEST="+digest)
		p.job(forge.ManualEvent, nil, 0, "")
		p.wantFile("damage", false)
		p.job(forge.ScheduleEvent, nil, 0, "")
	})
}

func TestCIAcceptsOnlyTheReviewedLoss(t *testing.T) {
	inPipeline(t, forge.Gitea, func(p *pipeline) {
		var uploads []string
		for i := range 200 {
			uploads = append(uploads, fmt.Sprint("record-", i))
		}
		p.cluster.Write(p.shop(), uploads...)
		p.play("backup")
		p.cluster.Remove(p.shop(), uploads[:150]...)
		p.play("requeen backup run state")
		pull := p.request("-backup -approve=RQ191:volume.shop_data")
		p.job(forge.PullRequestEvent, pull, 0, "The request accepts that volume.shop_data has shrunk")
		p.review(pull)
		p.cluster.Remove(p.shop(), uploads[150:]...)
		p.cluster.Settle()
		p.play("requeen backup run state")
		p.job(forge.PushEvent, pull, 1, "The plan now accepts that")
	})
}
