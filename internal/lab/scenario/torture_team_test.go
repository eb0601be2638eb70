//go:build lab && torture

package scenario

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
)

// team has a repository on Gitea, whose timer changes the swarm prod. All that it knows is in
// its files and on the hosts, so that a later run can continue.
type team struct {
	*swarm
	setup teamLab
	forge *gitea
	// changedSecrets replaces values of the timer's variables.
	changedSecrets map[string]string
	bucket         string // the URL of the repository for backups
	root           string // holds the clone, the bucket and the identity
}

type teamLab struct {
	name        string
	suite       string // of the hosts, if not sid
	hasSchedule bool   // and a bucket for it; otherwise the backups are in a directory
}

type teamStage struct {
	name string
	run  func(*team)
}

var teamStages = []teamStage{
	{"hosts", (*team).getsHosts},
	{"create", (*team).createsSwarm},
	{"deploy", (*team).deploysStack},
	{"add", (*team).addsWorker},
	{"drift", (*team).seesDrift},
	{"restore", (*team).restoresRows},
	{"move", (*team).replacesWorkingHost},
	{"dead", (*team).replacesDeadHost},
	{"reboot", (*team).rebootsWorker},
	{"same", (*team).recoversOnSameHosts},
	{"lose", (*team).losesAllHosts},
	{"recover", (*team).recoversAllHosts},
}

// TestTeam does the tasks of docs/how-to/ci.md, from an empty repository and empty hosts. TestGitea has the upgrade.
func TestTeam(t *testing.T) { runStages(t, teamLab{name: "team", hasSchedule: true}, teamStages) }

// runStages runs stages in a lab. With RQ_TEAM_STAGE it begins at that stage, and keeps the lab if it fails.
func runStages(t *testing.T, setup teamLab, stages []teamStage) {
	from := os.Getenv("RQ_TEAM_STAGE")
	first := slices.IndexFunc(stages, func(s teamStage) bool { return from == "" || s.name == from })
	if first < 0 {
		t.Fatalf("there is no stage %q", from)
	}
	m := newTeam(t, setup, first == 0, from != "")
	for _, stage := range stages[first:] {
		t.Logf("stage %s, at %s", stage.name, time.Now().Format(time.TimeOnly))
		if stage.run(m); t.Failed() {
			return
		}
	}
}

func newTeam(t *testing.T, setup teamLab, isNew, keepsFailedLab bool) *team {
	t.Helper()
	name := setup.name
	ctx, quiet := t.Context(), func(string) {}
	root := filepath.Join(lab.Root, name, "team")
	forgeDir := filepath.Join(os.TempDir(), "requeen-gitea-"+name) // the lab's directory is only for root
	down := func() {
		must(t, os.RemoveAll(forgeDir))
		must(t, os.RemoveAll(root)) // the lab removes only its own files
		_, err := lab.Down(context.Background(), name, quiet)
		must(t, err)
	}
	if isNew {
		down()
		_, err := lab.Up(ctx, lab.Options{Name: name, Suite: cmp.Or(setup.suite, "sid"), Managers: 1, Install: true, CheapSSH: true}, quiet)
		must(t, err)
	}
	l, err := lab.Open(name)
	must(t, err)
	t.Cleanup(func() {
		if !keepsFailedLab || !t.Failed() {
			down()
		}
	})
	m := &team{setup: setup, root: root, swarm: &swarm{t: t, ctx: ctx, lab: l}}
	m.dir = filepath.Join(m.root, "clone")
	m.env = []string{"PATH=" + os.Getenv("PATH"), "HOME=" + m.root, "NO_COLOR=1"}
	here, err := l.Operator()
	must(t, err)
	must(t, os.MkdirAll(filepath.Join(m.dir, "prod", "requests"), 0o750))
	m.bucket = "file://" + filepath.Join(m.root, "bucket")
	if setup.hasSchedule {
		m.bucket = m.serveBucket(filepath.Join(m.root, "bucket"), net.JoinHostPort(here, "9000"))
	}
	m.env = append(m.env, "ALERT_URL="+m.serveAlerts(net.JoinHostPort(here, "9001")),
		"RQ_IDENTITY_FILE="+m.identity(), "RQ_SSH_CONFIG="+l.SSHConfig())
	m.forge = startGitea(t, forgeDir)
	if isNew {
		m.git("init", "-q", "-b", "main")
	}
	return m
}

func (m *team) identity() string          { return filepath.Join(m.root, "identity.txt") }
func (m *team) remote() string            { return m.forge.as("author") + giteaRepository }
func (m *team) git(args ...string) string { return m.forge.git(m.dir, args...) }

// copiesExample takes the configuration of examples/github-actions, with the team's bucket and key.
func (m *team) copiesExample() {
	for _, file := range []string{"cluster.rq.hcl", "backup.rq.hcl"} {
		m.write(file, m.read("../../../examples/github-actions/prod", file))
	}
	if !m.setup.hasSchedule {
		m.write("backup.rq.hcl", regexp.MustCompile(`(?s)  schedule \{.*?\}\n`).ReplaceAllString(m.read(m.dir, "prod", "backup.rq.hcl"), ""))
	}
	recipient := regexp.MustCompile(`age1\w+`)
	m.rewrite(recipient.String(), recipient.FindString(m.does("keygen", "-out", m.identity()).both()))
	m.rewrite(`s3://[^"]+`, m.bucket)
}

// serveAlerts logs the schedule's messages, and returns the URL for them.
func (m *team) serveAlerts(address string) string {
	listener, err := (&net.ListenConfig{}).Listen(m.ctx, "tcp", address)
	must(m.t, err)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { m.t.Log("an alert has come") })}
	go func() { _ = server.Serve(listener) }() // until it is closed
	m.t.Cleanup(func() { must(m.t, server.Close()) })
	return "generic+http://" + address + "/" + secretMarker
}

// setsUpCI runs init -ci, and follows the steps that it prints.
func (m *team) setsUpCI(flags ...string) {
	out := m.does(append([]string{"init", "-out=prod", "-ci=gitea"}, flags...)...).stdout
	names := "AWS_SECRET_ACCESS_KEY RQ_VAR_password" // The timer has these secrets even if nothing needs them.
	for _, listed := range regexp.MustCompile(`(?m)^ {7}([A-Z_]+) `).FindAllStringSubmatch(out, -1) {
		names += " " + listed[1]
	}
	must(m.t, os.WriteFile(filepath.Join(m.root, "variables"), []byte(names), 0o600))
	must(m.t, os.WriteFile(m.secret("REQUEEN_IDENTITY"), []byte(m.read(m.identity())), 0o600))
	must(m.t, os.CopyFS(filepath.Join(m.root, "units"), os.DirFS(filepath.Join(m.dir, ".systemd"))))
	m.formats()
	m.git("add", "-A")
	m.git("commit", "-q", "-m", "Review plans in CI")
	m.git("push", "-q", m.remote(), "main")
	m.forge.await("Gitea to list the branch", func() error {
		return m.forge.try("author", "GET", "/repos"+giteaRepository+"/branches/main", nil, nil)
	})
	m.pass().fails("main is not protected")
	m.forge.protectMain()
}

// secret returns the value of one of the timer's variables.
func (m *team) secret(name string) string {
	values := map[string]string{
		"REQUEEN_FORGE": "gitea", "REQUEEN_FORGE_URL": m.forge.url, "REQUEEN_FORGE_REPOSITORY": giteaRepository[1:],
		"REQUEEN_CI_TOKEN": m.forge.token, "REQUEEN_SSH_KEY": filepath.Join(m.lab.Dir(), "ssh", "id_ed25519"),
		"REQUEEN_IDENTITY": filepath.Join(m.root, "timer-identity.txt"),
	}
	fromShell := strings.TrimPrefix(lists.Find(m.env, func(v string) bool { return strings.HasPrefix(v, name+"=") }), name+"=")
	return cmp.Or(m.changedSecrets[name], values[name], fromShell, secretMarker)
}

func (m *team) read(path ...string) string {
	data, err := os.ReadFile(filepath.Join(path...))
	must(m.t, err)
	return string(data)
}

func (m *team) write(file, text string) {
	must(m.t, os.WriteFile(filepath.Join(m.dir, "prod", file), []byte(text), 0o600))
}

// rewrite replaces a pattern in the cluster's file.
func (m *team) rewrite(pattern, text string) {
	m.write("cluster.rq.hcl", regexp.MustCompile(pattern).ReplaceAllLiteralString(m.read(m.dir, "prod", "cluster.rq.hcl"), text))
}

func (m *team) undeclare(node string) { m.rewrite(`(?s)\nnode "`+node+`" \{.*?\n\}\n`, "") }

// declare writes a worker's block, with more lines.
func (m *team) declare(node, lines string) {
	m.undeclare(node)
	m.rewrite(`\z`, fmt.Sprintf("\nnode %q {\n  address = local.addresses.%[1]s\n  role = \"worker\"\n%s}\n", node, lines))
}

func (m *team) addresses() (byNode map[string]string) {
	must(m.t, json.Unmarshal([]byte(m.read(m.dir, "prod", "addresses.json")), &byNode))
	return byNode
}

// host returns the lab's name for the host of a node, or "" if the node has none that runs.
func (m *team) host(node string) string {
	hosts, err := m.lab.Nodes()
	must(m.t, err)
	address := m.addresses()[node]
	return lists.Find(hosts, func(n lab.Node) bool { return n.Address == address && n.Broken == "" }).Name
}

// provision does what Terraform does: each node without a host gets an empty one, at a new address.
func (m *team) provision(nodes ...string) {
	for _, node := range lists.Filter(nodes, func(node string) bool { return m.host(node) == "" }) {
		host, err := m.lab.AddNode(m.ctx, "worker")
		must(m.t, err)
		addresses := m.addresses()
		addresses[node] = host.Address
		text, err := json.Marshal(addresses)
		must(m.t, err)
		m.write("addresses.json", string(text))
	}
}

func (m *team) destroy(nodes ...string) {
	for _, host := range lists.Map(nodes, m.host) {
		if host != "" {
			must(m.t, m.lab.Break(m.ctx, host, lab.Destroy, lab.BreakOptions{}))
		}
	}
}

// opens commits all edits and the keys of new hosts, with a request unless that is empty, and opens a pull request.
// The clone stays on its branch.
func (m *team) opens(title, request string) (pull int) {
	if request != "" {
		must(m.t, os.MkdirAll(filepath.Join(m.dir, "prod", "requests"), 0o750))
		m.write(fmt.Sprintf("requests/%d.txt", time.Now().UnixMilli()), request+"\n")
	}
	m.does("-chdir=prod", "init", "-ci=gitea")
	return m.opensAsItIs(title)
}

// opensAsItIs is like opens, for files that need not be valid.
func (m *team) opensAsItIs(title string) (pull int) {
	branch := fmt.Sprint("change-", time.Now().UnixMilli())
	m.git("switch", "-q", "-c", branch)
	m.write(branch+".md", title+"\n") // so that no pull request is empty
	m.formats()
	m.git("add", "-A")
	m.git("commit", "-q", "-m", title)
	m.git("push", "-q", m.remote(), branch)
	return m.forge.openPull("author", branch, title)
}

func (m *team) formats() { m.run("-chdir=prod", "fmt") }

// awaitsHead waits until Gitea shows the clone's commit in a pull request.
func (m *team) awaitsHead(pull int) {
	m.eventually(giteaTimeout, "the pushed commit", func() (bool, error) {
		return m.forge.head(pull) == m.git("rev-parse", "HEAD"), nil
	})
}

func (m *team) allowsLivePlan(pull int) {
	m.forge.saysAndLikes("author", pull, "/requeen plan prod "+m.forge.head(pull))
}

// plans has a pull request planned, live if its comment asks for that, and requires its status.
func (m *team) plans(pull int, status string) {
	m.t.Helper()
	if m.pass().succeeds(); m.forge.status(pull) == "pending" {
		m.commentHas(pull, "/requeen plan prod "+m.forge.head(pull))
		m.allowsLivePlan(pull)
		m.pass().succeeds("has allowed a live plan")
	}
	if have := m.forge.status(pull); have != status {
		m.t.Fatalf("the status is %q, want %q", have, status)
	}
}

// proposes has a pull request planned. Its comment must have the words.
func (m *team) proposes(title, request string, words ...string) (pull int) {
	m.t.Helper()
	pull = m.opens(title, request)
	m.plans(pull, "success")
	m.commentHas(pull, append(words, "**Planned.**")...)
	m.git("switch", "-q", "main")
	return pull
}

// merges merges a pull request, and returns the next pass.
func (m *team) merges(pull int) *ciPass {
	m.forge.merge(pull)
	m.git("pull", "-q", m.remote(), "main")
	return m.pass()
}

// accepts approves and merges a pull request.
func (m *team) accepts(pull int) *ciPass {
	m.forge.approve(pull)
	return m.merges(pull)
}

// merge takes a change from its pull request to the end of the pass that applies it.
func (m *team) merge(title, request string, words ...string) {
	m.t.Helper()
	pull := m.proposes(title, request, words...)
	m.accepts(pull).succeeds()
	m.commentHas(pull, "**Applied.**")
	if m.setup.hasSchedule {
		m.awaitSchedule()
	}
}

// isRefused requires that a pull request's plan fails, with the words in its comment. The clone keeps the edits.
func (m *team) isRefused(title, request string, words ...string) {
	m.t.Helper()
	pull := m.opens(title, request)
	m.plans(pull, "failure")
	m.commentHas(pull, words...)
	m.forge.closePull(pull)
	m.git("reset", "-q", "main")
	m.git("clean", "-qfd", "prod/requests")
}

func (m *team) commentHas(pull int, words ...string) {
	m.t.Helper()
	comment, _ := m.forge.comment(pull)
	m.hasNoSecret("the comment", comment)
	for _, word := range words {
		if !hasText(comment, word) {
			m.t.Errorf("the comment lacks %q:\n%s", word, comment)
		}
	}
}

// awaitSchedule requires the timer, and waits for the end of the run that follows its installation.
func (m *team) awaitSchedule() {
	m.t.Helper()
	m.eventually(5*time.Minute, "the schedule to wait for its next run", func() (bool, error) {
		out := m.on(m.host("m1"), `systemctl list-timers --no-legend 'requeen-schedule-*'; systemctl list-jobs --no-legend 'requeen-schedule-*'`)
		return regexp.MustCompile(`\A.*(min|h)( \d+s)? left.*\z`).MatchString(out), nil
	})
}

// isSettled requires that main has no step left.
func (m *team) isSettled() {
	m.t.Helper()
	m.does("-chdir=prod", "plan", "-detailed-exitcode")
}

// backsUp makes a backup as the schedule does, on its host and with its keys.
func (m *team) backsUp() {
	if !m.setup.hasSchedule {
		m.does("-chdir=prod", "apply", "-backup", "-auto-approve")
		return
	}
	m.t.Log(m.on(m.host("m1"), "sh /var/lib/requeen/schedules/*/files/command backup run all -last=/run/last 2>&1"))
}

// sql runs a statement in the database on a node, once that answers.
func (m *team) sql(node, statement string) string {
	m.t.Helper()
	const client = "docker exec $(docker ps -q --filter label=com.docker.swarm.service.name=shop_db) /sql "
	m.eventually(3*time.Minute, "the database on "+node, func() (bool, error) {
		_, err := m.lab.Run(m.ctx, m.host(node), client+"'select 1'")
		return err == nil, nil
	})
	return m.on(m.host(node), client+`"`+statement+`"`)
}

// writesRows brings the table to a number of rows.
func (m *team) writesRows(node string, count int) {
	m.sql(node, fmt.Sprintf("insert into a(t) select md5(n::text) from generate_series((select count(*) + 1 from a), %d) n", count))
}

func (m *team) hasRows(node string, count int) {
	m.t.Helper()
	query := fmt.Sprintf("select count(*) from a join generate_series(1, %d) i on t = md5(i::text)", count)
	if have := m.sql(node, query); have != fmt.Sprint(count) {
		m.t.Fatalf("%s has %s of %d rows", node, have, count)
	}
}

func (m *team) getsHosts() {
	m.copiesExample()
	m.rewrite(`, "m2", "m3"`, "")
	m.undeclare("web1")
	must(m.t, m.lab.Break(m.ctx, "m1", lab.Destroy, lab.BreakOptions{})) // the lab's own swarm
	m.write("addresses.json", "{}")
	m.provision("m1", "db1")
	m.setsUpCI()
}

func (m *team) createsSwarm() {
	m.pass().fails("-create")
	m.merge("Declare the swarm", "-create")
	m.isSettled()
}

const teamStack = `version: "3.8"
services:
  db:
    image: localhost/postgres:1
    command: /start
    stop_signal: SIGINT
    environment: {POSTGRES_USER: shop, POSTGRES_PASSWORD_FILE: /run/secrets/password}
    secrets: [password]
    volumes: ["data:/var/lib/postgresql"]
    deploy: {endpoint_mode: dnsrr, placement: {constraints: ["node.labels.db == true"]}}
  web:
    image: ` + lab.Image + `
    stop_grace_period: 1s
    deploy: {endpoint_mode: dnsrr, replicas: 2}
volumes: {data: {}}
secrets:
  password: {file: /run/password}
`

func (m *team) deploysStack() {
	must(m.t, m.lab.ImportDatabaseImages(m.ctx, m.host("db1"))) // later hosts get the image from a backup
	m.on(m.host("m1"), "printf hush >/run/password && docker stack deploy --resolve-image never -c - shop <<'END'\n"+teamStack+"END")
	m.writesRows("db1", 1000)
	m.backsUp()
}

func (m *team) addsWorker() {
	m.provision("web2")
	m.declare("web2", "")
	m.changedSecrets = map[string]string{"AWS_SECRET_ACCESS_KEY": "of another bucket"}
	m.isRefused("Add web2", "", "RQ210")
	m.changedSecrets = nil
	m.merge("Add web2", "", `+ node "web2" joins`)
	m.isSettled()
}

func (m *team) seesDrift() {
	m.dailyJob().succeeds()
	m.on(m.host("m1"), "docker node update --label-add by=hand "+m.host("db1"))
	m.dailyJob().fails("db1")
	m.merge("Undo what was done by hand", "# Applies the configuration as it is.")
}

func (m *team) restoresRows() {
	m.sql("db1", "delete from a")
	m.merge("Bring the rows back", "-restore=latest -only=volume.shop_data", "shop_db")
	m.hasRows("db1", 1000)
}

const databaseNodeLines = "  labels = { db = \"true\" }\n"

func (m *team) replacesWorkingHost() {
	m.provision("db2")
	m.declare("db2", databaseNodeLines+"  replaces = [\"db1\"]\n")
	m.writesRows("db1", 2000)
	m.merge("Move the database to db2", "-cut-over", "shop_db")
	m.hasRows("db2", 2000)
	m.undeclare("db1")
	m.declare("db2", databaseNodeLines)
	m.merge("Remove db1", "")
	m.destroy("db1")
}

func (m *team) replacesDeadHost() {
	m.writesRows("db2", 3000)
	m.backsUp()
	dead := m.host("db2")
	m.destroy("db2")
	m.eventually(3*time.Minute, "the swarm to miss db2", func() (bool, error) {
		return m.on(m.host("m1"), "docker node inspect -f '{{.Status.State}}' "+dead) == "down", nil
	})
	m.provision("db3")
	m.undeclare("db2")
	m.declare("db3", databaseNodeLines+"  replaces = [\"db2\"]\n")
	m.merge("Replace db2", "", "shop_db")
	m.hasRows("db3", 3000)
}

func (m *team) rebootsWorker() {
	startedAt := func() string { return m.on(m.host("web2"), "systemctl show -p UserspaceTimestampMonotonic") }
	before := startedAt()
	if m.merge("Reboot web2", "-reboot -target=web2"); startedAt() == before {
		m.t.Error("web2 has not rebooted")
	}
}

func (m *team) recoversOnSameHosts() {
	m.on(m.host("m1"), "systemctl stop docker.service docker.socket")
	m.merge("Recover the swarm", "# Applies the configuration as it is.", "start")
	m.hasRows("db3", 3000)
	m.backsUp() // The schedule has not run since the earlier stages, so a backup may be due.
	m.isSettled()
}

var teamNodesAtLast = []string{"m1", "web2", "db3"}

func (m *team) losesAllHosts() {
	m.writesRows("db3", 4000)
	m.backsUp()
	m.destroy(teamNodesAtLast...)
}

func (m *team) recoversAllHosts() {
	m.provision(teamNodesAtLast...)
	m.isRefused("Use new hosts", "-create", "RQ232")
	m.merge("Use new hosts", "", "**Recovery:**")
	m.hasRows("db3", 4000)
	m.isSettled()
	m.backsUp()
	m.dailyJob().succeeds()
	if report := m.does("-chdir=prod", "status", "-if-lost").stdout; !strings.Contains(report, "all hosts") || strings.Contains(report, "refused") {
		m.t.Errorf("status has no way back from each loss:\n%s", report)
	}
}
