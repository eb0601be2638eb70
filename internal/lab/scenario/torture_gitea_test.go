//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// TestGitea follows docs/how-to/ci.md for a running swarm, and shows that a pull request gets no secret.
func TestGitea(t *testing.T) {
	runStages(t, teamLab{name: "gitea", suite: "trixie"}, []teamStage{
		{"deploy", (*team).deploysNotes},
		{"init", (*team).adoptsSwarm},
		{"first", (*team).makesFirstBackup},
		{"worker", (*team).joinsWorker},
		{"restore", (*team).restoresNote},
		{"two", (*team).mergesTwoOpenPullRequests},
		{"manual", (*team).appliesByHand},
		{"upgrade", (*team).upgradesDocker},
		{"fork", (*team).plansFork},
		{"secrets", (*team).keepsSecretsFromPullRequests},
		{"forged", (*team).refusesForgedComment},
		{"outdated", (*team).refusesOutdatedPlan},
	})
}

func (m *team) deploysNotes() {
	m.on("m1", `docker service rm $(docker service ls -q)
		docker service create -dq --no-resolve-image --stop-signal KILL --dns 127.0.0.1 --name notes \
			--constraint node.role==manager --mount src=notes,dst=/notes `+lab.Image)
	m.inNotes("echo first >note")
}

// inNotes runs a script in the volume as the service's container sees it, once that runs.
func (m *team) inNotes(script string) (out string) {
	m.t.Helper()
	const enter = "cd /proc/$(docker inspect -f '{{.State.Pid}}' $(docker ps -q --filter name=notes.1))/root/notes && "
	m.eventually(5*time.Minute, "the service notes", func() (bool, error) {
		var err error
		out, err = m.lab.Run(m.ctx, "m1", enter+script)
		return err == nil, nil
	})
	return strings.TrimSpace(out)
}

func (m *team) hasNote(want string) {
	m.t.Helper()
	if have := m.inNotes("cat note"); have != want {
		m.t.Fatalf("the note is %q, want %q", have, want)
	}
}

// hasWorker requires the state, availability and labels of w1.
func (m *team) hasWorker(want string) {
	m.t.Helper()
	if have := m.on("m1", "docker node inspect -f '{{.Status.State}} {{.Spec.Availability}} {{.Spec.Labels}}' w1"); have != want {
		m.t.Fatalf("w1 is %q, want %q", have, want)
	}
}

func (m *team) adoptsSwarm() {
	address := m.on("m1", "docker info -f '{{.Swarm.NodeAddr}}'")
	must(m.t, os.MkdirAll(strings.TrimPrefix(m.bucket, "file://"), 0o700))
	m.setsUpCI("-from=ssh://root@"+address, "-name=prod", "-repository="+m.bucket, "-new-identity="+m.identity())
	must(m.t, os.Rename(m.identity(), m.identity()+".away")) // the timer lacks the file that the configuration names
}

func (m *team) makesFirstBackup() { m.merge("Make the first backup", "-backup") }

func (m *team) joinsWorker() {
	host, err := m.lab.AddNode(m.ctx, "worker")
	must(m.t, err)
	m.rewrite(`\z`, fmt.Sprintf("\nnode \"w1\" {\nlabels = {} # w1\n\naddress = %q\nrole = \"worker\"\n\navailability = \"active\" # w1\n}\n", host.Address))
	m.merge("Add a worker", "", `+ node "w1" joins`)
	m.hasWorker("ready active map[]")
}

func (m *team) setsOnWorker(attribute, value string) {
	m.rewrite(attribute+" = .* # w1", attribute+" = "+value+" # w1")
}

func (m *team) restoresNote() {
	m.inNotes("echo damaged >note")
	m.merge("Restore the notes", "-restore=latest -only=volume.notes", "volume.notes")
	m.hasNote("first")
	m.inNotes("echo later >note")
	m.pass().hasNothingToDo()
	m.hasNote("later")
}

// mergesTwoOpenPullRequests plans both before either is merged. One pass applies both, in order.
func (m *team) mergesTwoOpenPullRequests() {
	m.setsOnWorker("labels", `{ disk = "ssd" }`)
	label := m.proposes("Label the worker", "", "ssd")
	m.setsOnWorker("availability", `"drain"`)
	drain := m.proposes("Drain the worker", "", "drain")
	m.accepts(label)
	m.accepts(drain).succeeds()
	m.hasWorker("ready drain map[disk:ssd]")
	m.commentHas(label, "**Applied.**")
	m.commentHas(drain, "**Applied.**")
}

// appliesByHand merges without an approval, and applies that change by a manual run.
func (m *team) appliesByHand() {
	m.setsOnWorker("availability", `"active"`)
	pull := m.proposes("Activate the worker", "")
	refused := m.merges(pull).fails()
	m.commentHas(pull, "**Not applied.**")
	m.hasWorker("ready drain map[disk:ssd]")
	m.dailyJob().fails("w1")
	m.manualJob("", refused.digest()).succeeds()
	m.hasWorker("ready active map[disk:ssd]")
	m.dailyJob().succeeds()
}

func (m *team) upgradesDocker() {
	version, err := m.lab.StageEngine(m.ctx, "sid", func(line string) { m.t.Log(line) })
	must(m.t, err)
	m.rewrite(`cluster "prod" \{`,
		fmt.Sprintf("cluster \"prod\" {\nmaintenance {\nengine_version = %q\ninstall = %q\n}", version, lab.InstallEngine))
	m.merge("Upgrade Docker", "", version)
	for _, node := range []string{"m1", "w1"} {
		if have := m.on(node, "docker info -f '{{.ServerVersion}}'"); !strings.HasPrefix(have, version) {
			m.t.Errorf("%s has Docker %s, want %s", node, have, version)
		}
	}
	m.hasNote("later")
}

func (m *team) plansFork() {
	m.forge.api("stranger", "POST", "/forks", jsonFields{}, nil)
	m.git("switch", "-q", "-C", "fork")
	m.setsOnWorker("labels", `{ from = "fork" }`)
	m.formats()
	m.git("commit", "-qam", "Change the label")
	m.git("push", "-q", m.forge.as("stranger")+"/stranger/swarm", "fork")
	m.git("switch", "-q", "main")
	pull := m.forge.openPull("stranger", "stranger:fork", "Change the label")
	m.pass().succeeds()
	m.commentHas(pull, "**Planned.**", "fork")
	m.forge.closePull(pull)
}
