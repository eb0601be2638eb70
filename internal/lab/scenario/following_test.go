//go:build lab && torture

package scenario

import (
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/lab"
)

const shopFiles = "/var/lib/docker/volumes/shop/_data/"

// TestBackupFollowsTheRun rolls an application back and loses its host, and then recovers a swarm without applications.
func TestBackupFollowsTheRun(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "follow", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1", worker: "w1"}
	must(t, s.lab.DeployBox(s.ctx, func(line string) { t.Log(line) }))
	s.on("m1", `docker service ls -q | xargs -r docker service rm
docker service create -dq --no-resolve-image --stop-signal KILL --dns 127.0.0.1 --name shop --constraint node.role==worker \
	--mount src=shop,dst=/files localhost/box:1 sleep 9999999`)
	const withApplications = "applications {}\n  swarm {\n    consistency = \"live\""
	s.edit("swarm {", withApplications)
	s.append("\nrecovery {\n  allow = [\"restore\"]\n}\n")
	s.keepsARollbackThroughALoss()

	s.on("m1", "docker service rm shop && docker node promote $(docker node ls -qf role=worker)")
	s.edit(withApplications, "swarm {\n    consistency = \"live\"")
	s.edit(`"worker"`, `"manager"`)
	s.succeeds("m1", "docker node ls | grep Reachable")
	s.exitsWith(0, "apply", "-auto-approve", "-backup", "-approve="+diag.SuspectBackup)
	s.edit(`consistency = "live"`, "")
	s.recoversBesideADeadManager()
}

func (s *shop) keepsARollbackThroughALoss() {
	serves := func(page string) {
		s.t.Helper()
		s.succeeds("w1", "docker exec $(docker ps -qf name=shop.1) cat /files/page | grep -x "+page)
	}
	s.succeeds("w1", "echo good >"+shopFiles+"page")
	serves("good")
	s.does("backup", "run", "state")
	good := s.backups()[0].ID
	s.on("w1", "cd "+shopFiles+"; echo ruined >page; for i in $(seq 500); do seq 999 >$i.jpg; done")
	s.does("backup", "run", "state")

	r := s.exitsWith(0, "apply", "-auto-approve", "-approve=RQ135,RQ138,RQ176", "-restore="+good, "-only=application.shop")
	if s.prints(r, "back up application.shop", "To undo the rollback"); strings.Contains(r.both(), "suspect") {
		s.t.Error("the restored copy is suspect")
	}
	command, _, _ := strings.Cut(r.stdout[strings.LastIndex(r.stdout, "requeen apply"):], "\n")
	undo := strings.Fields(command)[2:]
	s.exitsWith(0, "status")
	must(s.t, s.lab.Break(s.ctx, "w1", lab.Destroy, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, "w1"))
	s.succeeds("m1", "docker node ls | grep -q Down")
	s.applies(0)
	serves("good")

	// The undo still works. Its own backup fails, which a machine without the journal sees, too.
	const failing = "volume \"shop\" {\n node = \"w1\"\n before { command = [\"false\"] }\n }\n  applications {}"
	s.edit("applications {}", failing)
	s.prints(s.applies(1, append(undo, "-skip-backup")...), "restored, but not backed up")
	serves("ruined")
	must(s.t, os.RemoveAll(s.journal))
	s.prints(s.exitsWith(2, "status"), "No backup was made after the restore")
	s.edit(failing, "applications {}")
	s.exitsWith(0, "apply", "-auto-approve", "-backup")
	s.exitsWith(0, "status")
}

func (s *shop) recoversBesideADeadManager() {
	before := s.backups()[0].ID
	must(s.t, s.lab.Break(s.ctx, "w1", lab.Destroy, lab.BreakOptions{}))
	s.loses("m1")
	s.edit("recovery {", "recovery {\n  assume_dead = [\"w1\"]\n  restore_onto = \"m1\"")
	recovered := s.exitsWith(0, "apply", "-digest", s.planFile("recovery.plan").Digest, "recovery.plan")
	if _, tasks, _ := strings.Cut(recovered.stdout, "Left to do:"); !strings.Contains(tasks, "w1") {
		s.t.Errorf("the recovery leaves no task for w1:\n%s", recovered.both())
	}
	if s.backups()[0].ID == before {
		s.t.Error("the recovery has made no backup")
	}
	s.prints(s.exitsWith(2, "status"), "w1")
	s.prints(s.run("apply", "-auto-approve"), "w1 is not a manager of the swarm")
}

// exitsWith runs requeen and expects exactly this exit status.
func (s *swarm) exitsWith(status int, args ...string) result {
	s.t.Helper()
	r := s.run(args...)
	if r.status != status {
		s.t.Fatalf("requeen %s: exit %d, want %d\n%s", strings.Join(args, " "), r.status, status, r.both())
	}
	return r
}
