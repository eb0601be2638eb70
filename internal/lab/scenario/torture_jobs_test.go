//go:build lab && torture

package scenario

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// TestInterruptedJobs cancels and kills the job of a merge, and runs it again on a machine without a journal.
func TestInterruptedJobs(t *testing.T) {
	runStages(t, teamLab{name: "jobs"}, []teamStage{
		{"hosts", (*team).getsTwoHosts},
		{"create", (*team).createsSwarm},
		{"deploy", (*team).deploysStack},
		{"check", (*team).mergesWithoutSteps},
		{"cancel-restore", (*team).restoresInTwoJobs},
		{"move", (*team).movesInThreeJobs},
	})
}

func (m *team) getsTwoHosts() {
	m.rewrite(`, "m2", "m3"`, "")
	m.undeclare("web1")
	m.getsHostsFor("m1", "db1")
}

func (m *team) mergesWithoutSteps() {
	m.push("Check the swarm", "")
	must(m.t, m.forge.runs("plan"))
	must(m.t, m.forge.runs("comment"))
	m.commentHas("needs no digest")
	m.forge.approves("change", "none")
	must(m.t, m.forge.runs("apply"))
	must(m.t, m.forge.runs("drift"))
}

// isDatabaseStopped reports whether a run has scaled the database to 0.
func (m *team) isDatabaseStopped() bool {
	return m.on(m.host("m1"), "docker service inspect -f '{{.Spec.Mode.Replicated.Replicas}}' shop_db") == "0"
}

// cancelsJob cancels the job of the merge once a condition holds. requeen must end by itself, and say what to do.
func (m *team) cancelsJob(isDue func() bool) {
	m.t.Helper()
	m.forge.Cancel = isDue
	err := m.forge.runs("apply")
	if out := m.forge.Output.String(); err == nil || !strings.Contains(out, "nterrupted") || strings.Contains(out, "Stopped at once") {
		m.t.Fatalf("the cancelled job has not ended cleanly: %v", err)
	}
}

// killsJob kills requeen in the job of the merge once a condition holds, as the loss of the runner does.
func (m *team) killsJob(isDue func() bool) {
	m.t.Helper()
	m.forge.Cancel = func() bool {
		if !isDue() {
			return false
		}
		pid, err := strconv.Atoi(strings.TrimSpace(m.read(m.forge.Temp, "apply.pid")))
		must(m.t, err)
		must(m.t, syscall.Kill(-pid, syscall.SIGKILL))
		return true
	}
	if m.forge.runs("apply") == nil || !m.isDatabaseStopped() {
		m.t.Fatal("the job was not killed while the database was stopped")
	}
}

// restoresInTwoJobs restores lost rows by a pull request whose first job is cancelled. A third job loses no later write.
func (m *team) restoresInTwoJobs() {
	m.writesRows("db1", 1000)
	m.backsUp()
	m.sql("db1", "delete from a")
	m.approve("Bring the rows back", "requeen -chdir=prod apply -restore=latest -only=volume.shop_data", "shop_db")
	m.cancelsJob(m.isDatabaseStopped)
	must(m.t, m.forge.runs("apply"))
	m.hasRows("db1", 1000)
	m.sql("db1", "insert into a(t) values (md5('1001'))")
	_ = m.forge.runs("apply") // it may be refused, or find nothing to do
	m.hasRows("db1", 1001)
	m.sql("db1", "delete from a where t = md5('1001')")
}

func (m *team) movesInThreeJobs() {
	m.provision("db2")
	m.declare("db2", "  labels = { db = \"true\" }\n  replaces = [\"db1\"]\n")
	m.writesRows("db1", 2000)
	m.approve("Move the database to db2", "-cut-over", "shop_db")
	m.cancelsJob(m.isDatabaseStopped)
	m.writesRows("db1", 3000) // the old side runs again
	log := filepath.Join(m.forge.Temp, "apply.log")
	must(m.t, os.WriteFile(log, nil, 0o600))
	m.killsJob(func() bool { return strings.Contains(m.read(log), "Step 3 of ") })
	if m.forge.runs("drift") == nil {
		m.t.Error("the daily job is green while the database is stopped")
	}
	must(m.t, m.forge.runs("apply"))
	m.hasRows("db2", 3000)
	m.sql("db2", "insert into a(t) values (md5('3001'))")
	must(m.t, m.forge.runs("apply"))
	m.hasRows("db2", 3001)
}
