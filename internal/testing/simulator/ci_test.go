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
	"github.com/requeen/requeen/internal/repository/store"
	"github.com/requeen/requeen/internal/testing/simulator"
	"github.com/requeen/requeen/internal/testing/simulator/simcluster"
	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/internal/world/host/ssh"
	"github.com/requeen/requeen/internal/world/privatedir"
)

// marker is the value of secrets that no pull request may learn.
const marker = "marker-of-a-secret"

// pipeline runs requeen ci between a local forge and a simulated swarm.
type pipeline struct {
	*apitest.Server
	t       *testing.T
	cluster *simcluster.Cluster
	run     *simulator.Run
	dir     string // holds the files of the next commit
	clone   string
	env     []string
	fault   simulator.Fault
	// reached lists the hosts and repositories that the last pass was about to contact, and log is its output.
	reached, log string
	cancel       func() // ends the current job, as a signal does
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
		p.env = []string{"XDG_STATE_HOME=" + t.TempDir(), "REQUEEN_CI_TOKEN=" + apitest.Token, "REQUEEN_SSH_KEY=" + marker,
			"REQUEEN_IDENTITY=" + string(identity)}
		p.clone = p.KeepInGit(p.dir)
		p.pass(0, "This commit changes nothing")
		test(p)
	})
}

func (p *pipeline) play(script string) {
	p.t.Helper()
	if err := p.run.Play(script); err != nil {
		p.t.Fatalf("%v\n%s", err, &p.run.Log)
	}
}

// pass runs requeen ci, checks its exit status and a text in its log, and returns the rest of the log after that text.
func (p *pipeline) pass(status int, text string, flags ...string) string {
	p.t.Helper()
	var env []string
	for name, value := range p.Environment(apitest.Maintainer) {
		env = append(env, name+"="+value)
	}
	env = append(env, p.env...)
	private := p.t.TempDir()
	must(p.t, os.Unsetenv("RQ_SSH_CONFIG"))
	must(p.t, os.Chdir(p.clone))
	defer func() { must(p.t, os.Chdir(p.dir)) }()
	ctx, cancel := context.WithCancel(privatedir.WithPlace(p.t.Context(), private))
	defer cancel()
	p.cancel = cancel
	process := p.cluster.NewProcess(p.fault, nil)
	var log, reached lockedBuffer
	dependencies := workspace.Dependencies{
		Now: time.Now, Environ: func() []string { return env },
		PrepareConnections: func(targets []ssh.Target) (host.MachineProvider, error) {
			_, _ = fmt.Fprintln(&reached, targets)
			return process.Connect(targets)
		},
		OpenRepositoryStorage: func(options store.Options) store.Store {
			_, _ = fmt.Fprintln(&reached, options.URL)
			return process.OpenStore(options)
		},
	}
	got := cli.Run(ctx, dependencies, append([]string{"ci"}, flags...), strings.NewReader(""), &log, &log)
	synctest.Wait()
	p.log, p.reached = log.text.String(), reached.text.String()
	p.t.Logf("=== ci %s\n%s", flags, p.log)
	_, rest, hasText := strings.Cut(p.log, text)
	if got != status || !hasText {
		p.t.Fatalf("the exit status is %d; want %d, and %q in the log", got, status, text)
	}
	if left, err := os.ReadDir(private); len(left) > 0 || err != nil {
		p.t.Fatalf("the job has left %v (%v)", left, err)
	}
	return rest
}

// plan runs a pass, and checks the status of a pull request and a text in its comment or the log. Unless the status is
// to stay pending, a maintainer allows a live plan if the comment asks for one.
func (p *pipeline) plan(pull *apitest.Pull, want forge.State, text string) {
	p.t.Helper()
	p.pass(0, "")
	if command := "/requeen plan " + pull.Head; want != forge.Pending && strings.Contains(pull.Comments[0].Body, command) {
		p.AllowLivePlan(pull, command)
		p.pass(0, "maintainer has allowed a live plan")
	}
	got, comment := p.Statuses[pull.Head+" requeen"], pull.Comments[0].Body
	if got != string(want) || !strings.Contains(comment+p.log, text) {
		p.t.Fatalf("the status is %q; want %s, and %q in the comment:\n%s", got, want, text, comment)
	}
}

func (p *pipeline) retry(pull *apitest.Pull) { p.AddComment(pull, apitest.Writer, "/requeen retry") }

// digest runs a manual run that only plans, and returns its digest.
func (p *pipeline) digest() string { return p.pass(0, "  digest:", "-manual") }

func (p *pipeline) request(flags string) *apitest.Pull {
	file := fmt.Sprintf("requests/%d.txt", p.Now.Unix())
	must(p.t, os.WriteFile(file, []byte(flags), 0o600))
	return p.Open(file)
}

// review plans, approves and merges a pull request.
func (p *pipeline) review(pull *apitest.Pull) *apitest.Pull {
	p.t.Helper()
	p.plan(pull, forge.Success, "")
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
		p.pass(0, "writer has approved")
		if body := pull.Comments[0].Body; !strings.Contains(body, "To undo") || strings.Contains(body, "digest") {
			p.t.Errorf("the comment should have the result, and ask for no digest:\n%s", body)
		}
		p.wantFile("damage", false)
		p.cluster.Write(p.shop(), "order")
		p.retry(pull)
		if p.pass(0, ""); p.reached != "" {
			p.t.Errorf("a pass with nothing to do has reached %s", p.reached)
		}
		p.wantFile("order", true)

		p.env = append(p.env, "REQUEEN_REQUEST="+rollbackRequest)
		digest := p.digest()
		p.env = append(p.env, "REQUEEN_DIGEST="+digest)
		p.cluster.Wait(5 * time.Minute)
		p.pass(0, "", "-manual")
		p.wantFile("order", false)
		p.cluster.Write(p.shop(), "order")
		p.pass(1, "already used", "-manual")
		p.wantFile("order", true)
	})
}

func TestCIRefusesWorseEffects(t *testing.T) {
	inPipeline(t, forge.GitLab, func(p *pipeline) {
		p.play("deploy blog files tied m1") // makes a backup due
		p.pass(0, "", "-check-drift")
		readme := p.Open("README.md")
		p.Merge(readme)
		p.pass(0, "")
		p.play("declare w1 drain")
		must(p.t, os.WriteFile("more.rq.hcl", []byte("locals {\na=1\n}\n"), 0o600))
		pull := p.Open("cluster.rq.hcl")
		p.plan(pull, forge.Failure, "not formatted")
		p.play("requeen fmt")
		p.Push(pull)
		p.review(pull)
		p.play("deploy pay web tied w1")
		p.pass(1, "pay would have no node")
		p.play("expect tasks blog@m1, pay@w1, shop@m1\nremove pay")
		p.pass(1, "drain", "-check-drift")
		p.retry(pull)
		p.pass(0, "writer has approved")
		p.pass(0, "", "-check-drift")
	})
}

func TestCIRequests(t *testing.T) {
	inPipeline(t, forge.Gitea, func(p *pipeline) {
		for _, flags := range []string{"-var-file=secrets", "-backup; true", "-backup file"} {
			p.plan(p.request(flags), forge.Failure, "The request is not valid")
		}
		p.plan(p.request("-restore=latest -only="), forge.Failure, "-only")
		p.play("misplace shop w1")
		advice := p.pass(1, "-approve=RQ188:", "-check-drift")
		source := strings.TrimRight(strings.Fields(advice)[0], ".")
		p.review(p.request("requeen apply -approve=RQ188:" + source))
		p.pass(0, "")

		p.env = nil
		p.pass(1, "REQUEEN_CI_TOKEN is empty")
	})
}

func TestCIFinishesACancelledRestore(t *testing.T) {
	inPipeline(t, forge.GitHub, func(p *pipeline) {
		const request = rollbackRequest + " -skip-backup"
		p.cluster.Write(p.shop(), "damage")
		pull := p.review(p.request(request))
		p.cluster.BeforeStop = func(simulator.Task) string { p.cancel(); return "" }
		p.pass(130, "cancelled")
		p.cluster.BeforeStop = nil
		p.retry(pull)
		p.pass(1, "may have finished")
		env := p.env
		p.env = append(p.env, "REQUEEN_REQUEST="+request) // the operator chooses to repeat the restore
		digest := p.digest()
		p.env = append(p.env, "REQUEEN_DIGEST="+digest)
		p.pass(0, "", "-manual")
		p.wantFile("damage", false)
		p.env = env
		p.pass(0, "", "-check-drift")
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
		p.plan(pull, forge.Success, "The request accepts that volume.shop_data has shrunk")
		p.review(pull)
		p.cluster.Remove(p.shop(), uploads[150:]...)
		p.cluster.Settle()
		p.play("requeen backup run state")
		p.pass(1, "The plan now accepts that")
	})
}
