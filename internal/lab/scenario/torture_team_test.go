//go:build lab && torture

package scenario

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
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

// team is a copy of examples/github-actions, whose workflow changes the swarm prod. All that it knows is in
// its files and on the hosts, so that a later run can continue.
type team struct {
	*swarm
	setup teamLab
	forge *reviewed
	root  string // holds the clone, the bucket and the identity
}

type teamLab struct {
	name        string
	hasSchedule bool // and a bucket for it; otherwise the backups are in a directory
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
	{"lose", (*team).losesAllHosts},
	{"recover", (*team).recoversAllHosts},
}

// TestTeam follows docs/how-to/team.md. TestInterruptedJobs has its move, and the simulator its dead host.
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
	down := func() {
		must(t, os.RemoveAll(root)) // the lab removes only its own files
		_, err := lab.Down(context.Background(), name, quiet)
		must(t, err)
	}
	if isNew {
		down()
		_, err := lab.Up(ctx, lab.Options{Name: name, Suite: "sid", Managers: 1, Install: true, CheapSSH: true}, quiet)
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
	if isNew {
		must(t, os.CopyFS(m.dir, os.DirFS("../../../examples/github-actions")))
	}
	here, err := l.Operator()
	must(t, err)
	bucket := "file://" + filepath.Join(m.root, "bucket")
	if setup.hasSchedule {
		bucket = m.serveBucket(filepath.Join(m.root, "bucket"), net.JoinHostPort(here, "9000"))
	} else {
		m.env = append(m.env, "AWS_ACCESS_KEY_ID=unused", "AWS_SECRET_ACCESS_KEY=unused")
		m.write("backup.rq.hcl", regexp.MustCompile(`(?s)  schedule \{.*?\}\n`).ReplaceAllString(m.read(m.dir, "backup.rq.hcl"), ""))
	}
	identity := filepath.Join(m.root, "identity.txt")
	if isNew {
		recipient := regexp.MustCompile(`age1\w+`)
		m.rewrite(recipient.String(), recipient.FindString(m.does("keygen", "-out", identity).both()))
		m.rewrite(`s3://[^"]+`, bucket)
	}
	m.env = append(m.env, "ALERT_URL="+m.serveAlerts(net.JoinHostPort(here, "9001")), "RQ_IDENTITY_FILE="+identity, "RQ_SSH_CONFIG="+l.SSHConfig())
	m.connectForge(identity)
	return m
}

// serveAlerts logs the schedule's messages, and returns the URL for them.
func (m *team) serveAlerts(address string) string {
	listener, err := (&net.ListenConfig{}).Listen(m.ctx, "tcp", address)
	must(m.t, err)
	server := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(http.ResponseWriter, *http.Request) { m.t.Log("an alert has come") })}
	go func() { _ = server.Serve(listener) }() // until it is closed
	m.t.Cleanup(func() { must(m.t, server.Close()) })
	return "generic+http://" + address + "/alerts"
}

// connectForge moves the secrets from the runner to the forge, so that a job has only those that the workflow passes.
func (m *team) connectForge(identity string) {
	r := m.underReview()
	must(m.t, os.Remove(filepath.Join(m.dir, ".gitignore")))
	r.commit("The other files")
	r.Skip = nil
	r.Env = lists.Filter(r.Env, func(variable string) bool {
		name, value, _ := strings.Cut(variable, "=")
		r.Values["secrets."+name] = value
		return !strings.Contains(name, "ACCESS_KEY") && !strings.HasPrefix(name, "RQ_") && name != "ALERT_URL"
	})
	maps.Copy(r.Values, map[string]string{"matrix.cluster": "prod", "inputs.cluster": "prod",
		"secrets.IDENTITY": m.read(identity), "secrets.SSH_KEY": m.read(m.lab.Dir(), "ssh", "id_ed25519")})
	m.forge = r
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
	m.write("known_hosts", m.read(m.lab.Dir(), "ssh", "known_hosts"))
}

func (m *team) destroy(nodes ...string) {
	for _, host := range lists.Map(nodes, m.host) {
		if host != "" {
			must(m.t, m.lab.Break(m.ctx, host, lab.Destroy, lab.BreakOptions{}))
		}
	}
}

// push commits all edits to the branch of a pull request, with a request unless that is empty.
func (m *team) push(message, request string) {
	m.forge.git("switch", "-q", "-C", "change")
	m.write("requests.txt", m.forge.git("show", "main:prod/requests.txt")+"\n"+cmp.Or(request, "# "+message)+"\n")
	m.forge.commit(message)
}

// approve has a pull request planned, approved and merged. Its comment must have the words.
func (m *team) approve(message, request string, words ...string) {
	m.t.Helper()
	m.push(message, request)
	digest := m.forge.planned()
	m.commentHas(words...)
	m.forge.approves("change", digest)
}

// merge is approve with the job that applies the plan.
func (m *team) merge(message, request string, words ...string) {
	m.t.Helper()
	m.approve(message, request, words...)
	must(m.t, m.forge.runs("apply"))
	if m.setup.hasSchedule {
		m.awaitSchedule()
	}
}

// isRefused requires that a pull request's plan fails, and that its comment has the words and nothing to approve.
func (m *team) isRefused(message, request string, words ...string) {
	m.t.Helper()
	m.push(message, request)
	if m.forge.runs("plan") == nil {
		m.t.Fatalf("%s: the plan does not fail", message)
	}
	must(m.t, m.forge.runs("comment"))
	m.commentHas(append(words, "nothing to approve")...)
}

func (m *team) commentHas(words ...string) {
	m.t.Helper()
	comment := m.read(m.forge.Forge, "comments", "1.md")
	for _, word := range append(words, "## requeen plan: `prod`") {
		if !strings.Contains(comment, word) {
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

func (m *team) getsHosts() { m.getsHostsFor("m1", "m2", "m3", "web1", "db1") }

func (m *team) getsHostsFor(nodes ...string) {
	must(m.t, m.lab.Break(m.ctx, "m1", lab.Destroy, lab.BreakOptions{})) // the lab's own swarm
	m.write("addresses.json", "{}")
	m.provision(nodes...)
}

func (m *team) createsSwarm() {
	m.isRefused("Declare the swarm", "", "-create")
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
	const secret = "secrets.AWS_SECRET_ACCESS_KEY"
	key := m.forge.Values[secret]
	m.forge.Values[secret] = "of another bucket"
	m.isRefused("Add web2", "", "RQ210")
	m.forge.Values[secret] = key
	m.merge("Add web2", "", "| join | `web2` |")
	m.isSettled()
}

func (m *team) seesDrift() {
	must(m.t, m.forge.runs("drift"))
	m.on(m.host("m1"), "docker node update --label-add by=hand "+m.host("db1"))
	if m.forge.runs("drift") == nil || !strings.Contains(m.forge.Output.String(), "db1") {
		m.t.Error("the daily job does not report a label that was set by hand")
	}
	m.merge("Undo what was done by hand", "")
}

var teamNodesAtLast = []string{"m1", "m2", "m3", "web1", "web2", "db1"}

func (m *team) losesAllHosts() {
	m.writesRows("db1", 4000)
	m.backsUp()
	m.destroy(teamNodesAtLast...)
}

func (m *team) recoversAllHosts() {
	m.provision(teamNodesAtLast...)
	m.isRefused("Use new hosts", "-create", "RQ232")
	m.merge("Use new hosts", "", "**Recovery:**")
	m.hasRows("db1", 4000)
	m.isSettled()
	m.backsUp()
	must(m.t, m.forge.runs("drift"))
	if report := m.read(m.forge.Temp, "summary.md"); !strings.Contains(report, "all hosts") || strings.Contains(report, "refused") {
		m.t.Errorf("the daily report has no way back from each loss:\n%s", report)
	}
}
