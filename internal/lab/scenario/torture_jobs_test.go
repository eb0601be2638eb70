//go:build lab && torture

package scenario

import (
	"strings"
	"syscall"
	"testing"
)

// TestInterruptedJobs cancels and kills the pass that applies a merge. The next pass has no journal.
func TestInterruptedJobs(t *testing.T) {
	runStages(t, teamLab{name: "jobs"}, []teamStage{
		{"hosts", (*team).getsHosts},
		{"create", (*team).createsSwarm},
		{"deploy", (*team).deploysStack},
		{"check", (*team).mergesWithoutSteps},
		{"cancel-restore", (*team).restoresInTwoJobs},
		{"move", (*team).movesInThreeJobs},
	})
}

func (m *team) mergesWithoutSteps() {
	m.merges(m.proposes("Check the swarm", "")).succeeds()
	m.dailyJob().succeeds()
}

// isDatabaseStopped reports whether a run has scaled the database to 0.
func (m *team) isDatabaseStopped() bool {
	return m.on(m.host("m1"), "docker service inspect -f '{{.Spec.Mode.Replicated.Replicas}}' shop_db") == "0"
}

// cancels cancels a pass once it has stopped the database. requeen must end by itself.
func (m *team) cancels(job *ciPass) {
	m.t.Helper()
	if strings.Contains(job.interrupted(syscall.SIGTERM, m.isDatabaseStopped, "nterrupted").log(), "Stopped immediately") {
		m.t.Fatal("the cancelled job has not ended cleanly")
	}
}

// continues retries an interrupted merge, which must not repeat its request, and returns a manual job that does.
func (m *team) continues(pull int, request string) *ciPass {
	m.t.Helper()
	m.forge.say("reviewer", pull, "/requeen retry")
	m.pass().fails("may have finished")
	return m.manualJob(request, m.manualJob(request, "").succeeds().digest())
}

// restoresInTwoJobs restores lost rows by a pull request whose first job is cancelled. A third job loses no later write.
func (m *team) restoresInTwoJobs() {
	m.writesRows("db1", 1000)
	m.backsUp()
	m.sql("db1", "delete from a")
	const request = "-restore=latest -only=volume.shop_data"
	pull := m.proposes("Bring the rows back", request, "shop_db")
	m.cancels(m.accepts(pull))
	m.continues(pull, request).succeeds()
	m.hasRows("db1", 1000)
	m.sql("db1", "insert into a(t) values (md5('1001'))")
	m.pass().hasNothingToDo()
	m.hasRows("db1", 1001)
	m.sql("db1", "delete from a where t = md5('1001')")
}

func (m *team) movesInThreeJobs() {
	m.provision("db2")
	m.declare("db2", "  labels = { db = \"true\" }\n  replaces = [\"db1\"]\n")
	m.writesRows("db1", 2000)
	pull := m.proposes("Move the database to db2", "-cut-over", "shop_db")
	m.cancels(m.accepts(pull))
	m.writesRows("db1", 3000) // the old side runs again
	killed := m.continues(pull, "-cut-over")
	killed.interrupted(syscall.SIGKILL, func() bool { return strings.Contains(killed.log(), "Step 3 of ") })
	if !m.isDatabaseStopped() {
		m.t.Fatal("the job was not killed while the database was stopped")
	}
	m.dailyJob().fails()
	m.continues(pull, "-cut-over").succeeds()
	m.hasRows("db2", 3000)
	m.sql("db2", "insert into a(t) values (md5('3001'))")
	m.pass().hasNothingToDo()
	m.hasRows("db2", 3001)
}
