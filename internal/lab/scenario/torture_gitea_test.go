//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/lab"
)

// TestGitea follows docs/how-to/ci.md for a running swarm, with the workflow that init writes.
func TestGitea(t *testing.T) {
	runStages(t, teamLab{name: "gitea"}, []teamStage{
		{"deploy", (*team).deploysNotes},
		{"init", (*team).adoptsSwarm},
		{"first", (*team).mergesWorkflow},
		{"worker", (*team).joinsWorker},
		{"restore", (*team).restoresNote},
		{"two", (*team).mergesTwoOpenPullRequests},
		{"manual", (*team).appliesByHand},
		{"fork", (*team).validatesFork},
		{"checksum", (*team).refusesAnotherArchive},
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
	must(m.t, os.Rename(m.identity(), m.identity()+".away")) // the runner lacks the file that the configuration names
}

func (m *team) mergesWorkflow() { m.merge("Review plans in CI", "") }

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
	job := m.merge("Restore the notes", "-restore=latest -only=volume.notes", "volume.notes")
	m.hasNote("first")
	m.inNotes("echo later >note")
	job.again().succeeds("Nothing was changed")
	m.hasNote("later")
}

// mergesTwoOpenPullRequests plans both before either is merged. A rerun of the first job must not undo the second.
func (m *team) mergesTwoOpenPullRequests() {
	m.setsOnWorker("labels", `{ disk = "ssd" }`)
	label := m.proposes("Label the worker", "", "ssd")
	m.setsOnWorker("availability", `"drain"`)
	drain := m.proposes("Drain the worker", "", "drain")
	first := m.accepts(label).succeeds()
	m.hasWorker("ready active map[disk:ssd]")
	m.accepts(drain).succeeds()
	m.hasWorker("ready drain map[disk:ssd]")
	first.again().succeeds("Nothing was changed")
	m.hasWorker("ready drain map[disk:ssd]")
	m.commentHas(label, "**Applied.**")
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

func (m *team) validatesFork() {
	m.forge.api("stranger", "POST", "/forks", jsonFields{}, nil)
	m.git("switch", "-q", "-C", "fork")
	m.setsOnWorker("labels", "{}")
	m.git("commit", "-qam", "Remove the label")
	m.git("push", "-q", m.forge.as("stranger")+"/stranger/swarm", "fork")
	head := m.git("rev-parse", "HEAD")
	m.git("switch", "-q", "main")
	m.forge.openPull("stranger", "stranger:fork", "Remove the label")
	var list struct {
		Runs []struct {
			Number int `json:"run_number"`
		} `json:"workflow_runs"`
	}
	m.eventually(giteaTimeout, "the fork's run", func() (bool, error) {
		m.forge.api("author", "GET", "/actions/runs?head_sha="+head, nil, &list)
		return len(list.Runs) > 0, nil
	})
	m.forge.click(fmt.Sprintf("/actions/runs/%d/approve", list.Runs[0].Number))
	if m.runner.poll() != nil {
		m.t.Fatal("the swarm's runner has got the job of a fork")
	}
	job := m.forge.newRunner("forks").next("pull_request")
	for name := range job.Secrets {
		if strings.HasPrefix(name, "REQUEEN_") {
			m.t.Errorf("the fork's job has the secret %s", name)
		}
	}
	job.succeeds("valid")
}

func (m *team) refusesAnotherArchive() {
	archive := filepath.Join(m.root, "requeen.tar.gz")
	must(m.t, os.WriteFile(archive, []byte(m.read(archive)+"\x00"), 0o600)) // tar would still unpack it
	m.manualJob("", "").fails("archive: FAILED")                            // the runner may drop what a failed step prints last
}
