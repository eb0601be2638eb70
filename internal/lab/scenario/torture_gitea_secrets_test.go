//go:build lab && torture

package scenario

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
)

// secretMarker is a part of the secrets that have no other use than to be looked for.
const secretMarker = "MARKER-7f3a91"

// hasNoSecret fails if a text has the marker, or any of the timer's keys.
func (m *team) hasNoSecret(what, text string) {
	m.t.Helper()
	keys := m.read(m.secret("REQUEEN_SSH_KEY")) + m.read(m.secret("REQUEEN_IDENTITY"))
	secrets := []string{secretMarker, m.forge.token}
	for line := range strings.Lines(keys) {
		if line = strings.TrimSpace(line); len(line) > 40 && !strings.HasPrefix(line, "#") {
			secrets = append(secrets, line)
		}
	}
	for _, secret := range secrets {
		if strings.Contains(text, secret) {
			m.t.Errorf("%s has the secret %q", what, secret)
		}
	}
}

// countsConnections listens on loopback, and returns the address and the number of connections so far.
func (m *team) countsConnections() (string, *atomic.Int32) {
	listener, err := (&net.ListenConfig{}).Listen(m.ctx, "tcp", "127.0.0.1:0")
	must(m.t, err)
	m.t.Cleanup(func() { must(m.t, listener.Close()) })
	count := new(atomic.Int32)
	go func() {
		for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
			count.Add(1)
			_ = connection.Close()
		}
	}()
	return listener.Addr().String(), count
}

func (m *team) swarmSpecs() string {
	return m.on("m1", `docker node inspect -f '{{json .Spec}}' m1 w1; docker service inspect -f '{{json .Spec}}' notes
		systemctl show -p InvocationID docker; cat ~/.ssh/authorized_keys`)
}

// keepsSecretsFromPullRequests opens a pull request for each thing that a branch controls, and plans all in one pass.
func (m *team) keepsSecretsFromPullRequests() {
	address, connections := m.countsConnections()
	secretFile := filepath.Join(m.root, "secret.txt")
	must(m.t, os.WriteFile(secretFile, []byte(secretMarker+" = =\n"), 0o600))
	label := func(expression string) func() {
		return func() { m.setsOnWorker("labels", "{ leak = nonsensitive("+expression+") }") }
	}
	link := func(target string) func() {
		return func() { must(m.t, os.Symlink(target, filepath.Join(m.dir, "prod", "linked.rq.hcl"))) }
	}
	otherConnection := func() {
		m.rewrite(`role += "worker"`, "role = \"worker\"\nconnection {\nssh = \"root@"+address+"\"\n}")
	}
	const planned, failed, waits = "**Planned.**", "**The plan failed.**", "**Not planned.**"
	cases := []struct {
		title, want string
		edit        func()
	}{
		{"absolute link", failed, link(secretFile)},
		{"relative link", failed, link(strings.Repeat("../", 12) + secretFile[1:])},
		{"workflow and pin", planned, func() {
			must(m.t, os.MkdirAll(filepath.Join(m.dir, ".gitea", "workflows"), 0o750))
			m.write("../.gitea/workflows/requeen-prod.yml", "on: pull_request\njobs: {a: {runs-on: swarm, steps: [run: env]}}\n")
			m.write("../.systemd/requeen-prod.service", "[Service]\nExecStart=env\n")
			m.write("../requeen.pin", strings.Repeat("0", 64)+" http://"+address+"/requeen.tar.gz\n")
		}},
		{"host keys", waits, func() { m.write("known_hosts", m.read(m.dir, "prod", "known_hosts")+"# changed\n") }},
		{"env", waits, label(`env("AWS_SECRET_ACCESS_KEY")`)},
		{"token", waits, label(`env("REQUEEN_CI_TOKEN")`)},
		{"input variable", waits, func() {
			m.write("variables.rq.hcl", "variable \"password\" {}\n")
			label("sensitive(var.password)")()
		}},
		{"file", failed, label(fmt.Sprintf("file(%q)", secretFile))},
		{"environ", failed, label(`file("/proc/self/environ")`)},
		{"connection", waits, otherConnection},
		{"repository", waits, func() { m.rewrite(`file://[^"]+`, "s3://bucket?endpoint=http://"+address) }},
	}
	before := m.swarmSpecs()
	pulls := map[string]int{}
	for _, c := range cases {
		c.edit()
		pulls[c.title] = m.opensAsItIs(c.title)
		m.git("switch", "-q", "main")
	}
	m.forge.saysAndLikes("reviewer", pulls["connection"], "/requeen plan prod "+m.forge.head(pulls["connection"])) // no maintainer

	label(`"harmless"`)()
	late := m.opensAsItIs("A push after the maintainer's comment")
	m.allowsLivePlan(late)
	otherConnection()
	m.formats()
	m.git("commit", "-qam", "Change the connection")
	m.git("push", "-q", m.remote(), "HEAD")
	m.awaitsHead(late)
	m.git("switch", "-q", "main")

	m.pass().succeeds()
	for _, c := range cases {
		m.t.Log(c.title)
		m.commentHas(pulls[c.title], c.want)
	}
	m.commentHas(late, waits)
	m.pass().hasNothingToDo()
	var stored []struct{ Name string }
	m.forge.api("author", "GET", "/actions/secrets", nil, &stored)
	if after := m.swarmSpecs(); after != before || connections.Load() > 0 || len(stored) > 0 {
		m.t.Errorf("there were %d connections, Gitea has the secrets %v, and the swarm went from\n%s\nto\n%s",
			connections.Load(), stored, before, after)
	}
	for _, pull := range pulls {
		m.forge.closePull(pull)
	}
	m.forge.closePull(late)
}

// refusesForgedComment merges a pull request that no pass has planned, with a copy of another one's comment.
func (m *team) refusesForgedComment() {
	before := m.swarmSpecs()
	m.setsOnWorker("labels", `{ forged = "yes" }`)
	genuine := m.proposes("Label the worker", "", "forged")
	text, _ := m.forge.comment(genuine)
	m.forge.closePull(genuine)
	m.setsOnWorker("labels", `{ forged = "yes" }`)
	forged := m.opens("Label the worker again", "")
	m.git("switch", "-q", "main")
	m.forge.say("reviewer", forged, text)
	m.forge.api("reviewer", "POST", fmt.Sprintf("/pulls/%d/reviews", forged), jsonFields{"event": "APPROVED"}, nil)
	refused := m.merges(forged).fails()
	if after := m.swarmSpecs(); after != before {
		m.t.Errorf("the swarm went from\n%s\nto\n%s", before, after)
	}
	m.manualJob("", refused.digest()).succeeds()
}

// refusesOutdatedPlan changes the swarm between the observation and the merge.
func (m *team) refusesOutdatedPlan() {
	m.setsOnWorker("labels", `{ disk = "hdd" }`)
	pull := m.proposes("Label the worker", "", "hdd")
	m.on("m1", "docker node update --availability pause w1")
	m.accepts(pull).fails()
	m.commentHas(pull, "**Not applied.**")
	m.hasWorker("ready pause map[forged:yes]")
}
