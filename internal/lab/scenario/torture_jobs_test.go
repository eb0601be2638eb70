//go:build lab && torture

package scenario

import (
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
	m.copiesExample()
	m.rewrite(`, "m2", "m3"`, "")
	m.undeclare("web1")
	m.getsHostsFor("m1", "db1")
}

func (m *team) mergesWithoutSteps() {
	m.merges(m.proposes("Check the swarm", "")).succeeds()
	m.dailyJob().succeeds()
}

// isDatabaseStopped reports whether a run has scaled the database to 0.
func (m *team) isDatabaseStopped() bool {
	return m.on(m.host("m1"), "docker service inspect -f '{{.Spec.Mode.Replicated.Replicas}}' shop_db") == "0"
}

// cancels cancels a job once it has stopped the database. requeen must end by itself.
func (m *team) cancels(job *giteaJob) {
	m.t.Helper()
	if strings.Contains(job.interrupted(syscall.SIGTERM, m.isDatabaseStopped, "nterrupted").log(), "Stopped immediately") {
		m.t.Fatal("the cancelled job has not ended cleanly")
	}
}

// continues reruns an interrupted job, which must refuse to repeat its request, and returns a manual job that does.
func (m *team) continues(job *giteaJob, request string) *giteaJob {
	m.t.Helper()
	job.again().fails("may have finished")
	return m.manualJob(request, m.manualJob(request, "").succeeds().digest())
}

// restoresInTwoJobs restores lost rows by a pull request whose first job is cancelled. A third job loses no later write.
func (m *team) restoresInTwoJobs() {
	m.writesRows("db1", 1000)
	m.backsUp()
	m.sql("db1", "delete from a")
	const request = "-restore=latest -only=volume.shop_data"
	job := m.accepts(m.proposes("Bring the rows back", request, "shop_db"))
	m.cancels(job)
	m.continues(job, request).succeeds()
	m.hasRows("db1", 1000)
	m.sql("db1", "insert into a(t) values (md5('1001'))")
	job.again().succeeds()
	m.hasRows("db1", 1001)
	m.sql("db1", "delete from a where t = md5('1001')")
}

func (m *team) movesInThreeJobs() {
	m.provision("db2")
	m.declare("db2", "  labels = { db = \"true\" }\n  replaces = [\"db1\"]\n")
	m.writesRows("db1", 2000)
	job := m.accepts(m.proposes("Move the database to db2", "-cut-over", "shop_db"))
	m.cancels(job)
	m.writesRows("db1", 3000) // the old side runs again
	killed := m.continues(job, "-cut-over")
	killed.interrupted(syscall.SIGKILL, func() bool { return strings.Contains(killed.log(), "Step 3 of ") })
	if !m.isDatabaseStopped() {
		m.t.Fatal("the job was not killed while the database was stopped")
	}
	m.dailyJob().fails()
	m.continues(job, "-cut-over").succeeds()
	m.hasRows("db2", 3000)
	m.sql("db2", "insert into a(t) values (md5('3001'))")
	job.again().succeeds()
	m.hasRows("db2", 3001)
}
