//go:build lab && torture

package scenario

import (
	_ "embed" // the scripts
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

var (
	//go:embed testdata/real/deploy.sh
	realDeployScript string
	//go:embed testdata/real/clients.sh
	realClientsScript string
)

// realApplications have the number of records that one round adds. Each stands after those that it uses.
var realApplications = []struct {
	name     string
	perRound int
}{
	{"shop", 700}, {"git", 1}, {"chat", 300}, {"mq", 50}, {"jobs", 50}, {"metrics", 1},
	{"proxy", 1}, {"router", 1}, {"search", 100}, {"minio", 40}, {"etcd", 50}, {"cron", 1},
}

// realDeletionScript prints what is still there.
const realDeletionScript = `{
docker service ls -q | xargs -r docker service rm
docker ps -aq | xargs -r docker rm -fv
docker config ls -q | xargs -r docker config rm
docker secret ls -q | xargs -r docker secret rm
docker volume ls -q | xargs -r docker volume rm
docker network prune -f
rm -rf /srv/*
} >&2
docker ps -aq; docker volume ls -q; docker network ls -q -f name=_default -f name=edge`

// realHost is one host with real programs.
type realHost struct{ *shop }

func newRealHost(t *testing.T, name string, images ...string) realHost {
	t.Helper()
	h := realHost{&shop{swarm: newSwarm(t, lab.Options{Name: name, Suite: "sid", Managers: 1}), manager: "m1"}}
	must(t, h.lab.ImportRealPrograms(h.ctx, h.manager, func(line string) { t.Log(line) }, images...))
	return h
}

func TestRealPrograms(t *testing.T) {
	t.Run("restores", restoreRealPrograms)
	t.Run("drills", drillRealPrograms)
}

// deployRealPrograms returns a host whose twelve applications have one round of records.
func deployRealPrograms(t *testing.T, name string) realHost {
	t.Helper()
	h := newRealHost(t, name, strings.Fields("mysql valkey gitea postgres mongodb rabbitmq prometheus nginx traefik meilisearch minio etcd")...)
	compose, err := lab.ComposeProgram(h.ctx)
	must(t, err)
	h.installFile(h.manager, compose, "/usr/local/bin/docker-compose")
	h.on(h.manager, realDeployScript)
	h.addRound(1)
	return h
}

// restoreRealPrograms rolls twelve applications back, restores them after a deletion, and recovers them on a host of
// another name. Each is judged by its own client.
func restoreRealPrograms(t *testing.T) {
	h := deployRealPrograms(t, "real")
	h.on(h.manager, realClientsScript+`sql "create table coupons(n serial); insert into coupons values $(yes '()' | head -n 2000 | paste -sd,)"`)
	first := h.firstBackup()

	h.addRound(2)
	rollback := []string{"-restore=" + first}
	for _, a := range realApplications {
		rollback = append(rollback, "-only=application."+a.name)
	}
	if !h.tryApply(rollback...) {
		t.Error("the rollback has failed")
	}
	h.judge("rollback", 1, nil)

	if err := h.await(realDeletionScript, ""); err != nil {
		t.Error(err)
	}
	h.judge("deletion", 1, h.restoreEach())

	// Dropping the obsolete table must not cost the orders that came after it.
	h.on(h.manager, realClientsScript+"sql 'drop table coupons'")
	h.addRound(2)
	h.prints(h.run("apply", "-auto-approve", "-backup"), "has lost a table")
	h.replaceHost()
	if !h.tryApply() {
		t.Error("the recovery has failed")
	}
	h.judge("recovery", 2, nil)
}

// firstBackup applies the configuration that init writes, and returns the backup's ID.
func (h realHost) firstBackup() string {
	h.t.Helper()
	h.does("init", "-name", h.lab.Name(), "-out", "written", "-from", "ssh://root@"+h.address(h.manager), "-repository", "file://"+h.repository(), "-identity", h.identity())
	h.adopts("written/cluster.rq.hcl")
	h.does("apply", "-auto-approve")
	h.does("status")
	return h.backups()[0].ID
}

// await repeats a call of the clients until it prints want. Its error has the last answer.
func (h realHost) await(call, want string) error {
	const interval = 3 * time.Second // some clients take a processor for a second
	for end := time.Now().Add(3 * time.Minute); ; time.Sleep(interval) {
		out, err := h.lab.Run(h.ctx, h.manager, realClientsScript+call)
		if out = strings.TrimSpace(out); err == nil && out == want {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("%s prints %q, want %q (%v)", call, out, want, err)
		}
	}
}

func (h realHost) addRound(round int) {
	h.t.Helper()
	for _, a := range realApplications {
		err := h.await("ready_"+a.name+" >&2", "")
		if err == nil {
			_, err = h.lab.Run(h.ctx, h.manager, fmt.Sprintf("%sadd_%s %d", realClientsScript, a.name, round))
		}
		if err != nil {
			h.t.Errorf("%s takes no records: %v", a.name, err)
		}
	}
	h.judge(fmt.Sprint("round ", round), round, nil)
}

// judge expects each application to have the records of so many rounds, and to have had no failed run.
func (h realHost) judge(episode string, rounds int, hasFailed map[string]bool) {
	h.t.Helper()
	right := 0
	for _, a := range realApplications {
		switch err := h.await("count_"+a.name, strconv.Itoa(rounds*a.perRound)); {
		case err != nil:
			h.t.Errorf("%s: %v", episode, err)
		case hasFailed[a.name]:
			h.t.Errorf("%s: the run for %s has failed", episode, a.name)
		default:
			right++
		}
	}
	h.t.Logf("%s: %d of %d applications are right", episode, right, len(realApplications))
}

func (h realHost) restoreEach() (hasFailed map[string]bool) {
	h.t.Helper()
	hasFailed = map[string]bool{}
	for _, a := range realApplications {
		hasFailed[a.name] = !h.tryApply("-restore=latest", "-only=application."+a.name)
	}
	return hasFailed
}

// tryApply makes a plan, approves it by its digest, and reports whether the run has succeeded.
func (h realHost) tryApply(flags ...string) bool {
	h.t.Helper()
	file := filepath.Join(h.t.TempDir(), "real.plan")
	if h.run(append([]string{"plan", "-out", file}, flags...)...).status != 0 {
		return false
	}
	var p recoveryPlan
	document, err := os.ReadFile(file)
	must(h.t, errors.Join(err, json.Unmarshal(document, &p)))
	return h.run("apply", "-digest", p.Digest, file).status == 0
}

// replaceHost loses the host with the journals, and fetches the configuration for an empty one.
func (h realHost) replaceHost() {
	h.t.Helper()
	must(h.t, h.lab.Break(h.ctx, h.manager, lab.Destroy, lab.BreakOptions{}))
	must(h.t, os.RemoveAll(h.journal))
	must(h.t, os.Remove(filepath.Join(h.dir, "lab.rq.hcl")))
	n, err := h.lab.Add(h.ctx, lab.AddOptions{Role: "manager", Suite: "sid"})
	must(h.t, err)
	h.does("backup", "get", "-config", "-out", "recovered", "-url", "file://"+h.repository(), "-identity", h.identity(), "-host", h.manager+"=ssh://root@"+n.Address)
	h.adopts("recovered/lab.rq.hcl")
	h.manager, h.members = n.Name, []string{n.Name}
}
