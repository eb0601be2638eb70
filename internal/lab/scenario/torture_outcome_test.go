//go:build lab && torture

package scenario

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

// TestPlansPredictTheirResults follows a worker from a pull request that lacks its host key, through its death, to a
// successor that can't be reached.
func TestPlansPredictTheirResults(t *testing.T) {
	b := newLabBackend(t, "oc", "sid")
	run := b.newRun(t)
	must(t, run.Play("hosts 1 1\nconfigure init"))

	b.on(b.worker, "docker swarm leave")
	b.on(b.manager, "docker node rm --force "+b.worker)
	must(t, run.Play("set node m1 labels { zone = \"a\" }\nrequeen fmt")) // gives the plan a step
	b.checkPullRequestNeedsHostKey()
	must(t, run.Play("apply\nexpect exit 0\ndeploy shop files tied w1\napply\nexpect exit 0"))

	must(t, b.lab.Break(b.ctx, b.worker, lab.Destroy, lab.BreakOptions{}))
	b.wantRun(0, []string{"plan", "-backup"}, "apply will fail, because the backup will lack volume.shop_data")
	b.wantRun(1, []string{"apply", "-backup", "-auto-approve"}, "RQ452")

	b.on(b.manager, "docker service rm shop")
	unused := netip.MustParseAddr(b.address(b.worker)).Next().Next() // in the lab's network
	file := filepath.Join(b.dir, "cluster.rq.hcl")
	text, err := os.ReadFile(file)
	must(t, err)
	successor := strings.NewReplacer(`node "w1"`, `node "w2"`, b.address(b.worker), unused.String()).Replace(string(text))
	must(t, os.WriteFile(file, []byte(successor), 0o600))
	b.wantRun(1, []string{"apply", "-auto-approve"}, "w2", "host can't be checked", unused.String())
}

func (b *labBackend) wantRun(status int, args []string, texts ...string) {
	b.t.Helper()
	r := b.run(args...)
	if r.status != status || slices.ContainsFunc(texts, func(text string) bool { return !hasText(r.both(), text) }) {
		b.t.Fatalf("requeen %q exits %d; want %d, and %q in its output", args, r.status, status, texts)
	}
}

// checkPullRequestNeedsHostKey plans a pull request without the worker's key in known_hosts, and then with it.
func (b *labBackend) checkPullRequestNeedsHostKey() {
	sshDir := filepath.Dir(b.lab.SSHConfig())
	allKeys, err := os.ReadFile(filepath.Join(sshDir, "known_hosts"))
	must(b.t, err)
	otherKeys := slices.DeleteFunc(strings.Split(string(allKeys), "\n"), func(line string) bool {
		return strings.Contains(line, b.address(b.worker))
	})
	commitHostKeys := func(keys string) { must(b.t, os.WriteFile(filepath.Join(b.dir, "known_hosts"), []byte(keys), 0o600)) }
	commitHostKeys(strings.Join(otherKeys, "\n"))
	server := apitest.New(b.t, forge.Gitea)
	clone := server.KeepInGit(b.dir)
	env := []string{"REQUEEN_CI_TOKEN=" + apitest.Token, "REQUEEN_SSH_KEY=" + filepath.Join(sshDir, "id_ed25519")}
	for name, value := range server.TimerEnvironment() {
		env = append(env, fmt.Sprint(name, "=", value))
	}
	const invitation = "Approve this commit now"
	pull := server.Open("cluster.rq.hcl")
	plan := func() (state forge.State, comment string) {
		b.runWith(env, "-chdir="+clone, "ci")
		if len(pull.Comments) == 0 {
			b.t.Fatal("the pass has written no comment")
		}
		b.t.Log(pull.Comments[0].Body)
		return forge.State(server.Statuses[pull.Head+" requeen"]), strings.ReplaceAll(pull.Comments[0].Body, `\`, "")
	}
	state, comment := plan()
	namesRemedy := hasText(comment, "known_hosts") && hasText(comment, "requeen init -ci")
	if state != forge.Failure || !namesRemedy || !hasText(comment, "apply will fail") || hasText(comment, invitation) {
		b.t.Fatalf("without the host key, the status is %q; want a failure, and a comment with the remedy and no invitation", state)
	}
	commitHostKeys(string(allKeys))
	pull.Added = append(pull.Added, "known_hosts")
	server.Push(pull)
	server.AllowLivePlan(pull, "/requeen plan "+pull.Head)
	if state, comment = plan(); state != forge.Success || !hasText(comment, invitation) {
		b.t.Fatalf("with the host key, the status is %q; want a success, and the invitation to merge", state)
	}
}
