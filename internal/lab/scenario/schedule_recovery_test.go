//go:build lab && torture

package scenario

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestScheduleAfterRecovery destroys all hosts of a swarm with a schedule. After one plan and one apply the
// timer makes backups again.
func TestScheduleAfterRecovery(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "again", Suite: "sid", Managers: 1, Workers: 1}), manager: "m1"}
	shared := s.sharedRepository("m1")
	s.declaresSchedule()
	s.does("apply", "-auto-approve")

	s.losesHosts(shared)
	s.prints(s.does("plan"), `m1 schedule backup "state"`)
	s.applies(0)
	s.timerStores()
	s.nothingToDo()

	s.losesHosts(shared)
	s.env = s.env[:len(s.env)-1]
	s.prints(s.does("plan"), "RQ270", "SITE")
	s.prints(s.applies(1), `The applications are back, but no scheduled backup runs for "state"`, "SITE is not set", "requeen apply")
	s.env = append(s.env, "SITE=lab")
	s.does("apply", "-auto-approve")

	s.losesHosts(shared)
	s.finishesWithoutServices()
}

// finishesWithoutServices kills a recovery that leaves the services' image out. The apply that finishes it fails
// for the services, and installs the schedule all the same.
func (s *shop) finishesWithoutServices() {
	s.t.Helper()
	s.edit("recovery {", "recovery {\n  service_timeout = \"15s\"")
	s.prints(s.runWith([]string{killVariable + "=12"}, "apply", "-auto-approve", "-approve=RQ125", "-exclude=image.*"), "killed after journal write")
	r := s.run("apply", "-auto-approve")
	s.prints(r, "Finishing the interrupted run", "RQ451")
	s.on("m1", "systemctl is-active "+s.scheduleUnit()+".timer")
	if r.status != 1 {
		s.t.Errorf("apply: exit %d, want 1", r.status)
	}
}

// declaresSchedule declares the applications, and a schedule that needs SITE, the last variable of the environment.
func (s *shop) declaresSchedule() {
	s.t.Helper()
	s.env = append(s.env, "SITE=lab")
	s.edit("backup \"state\" {\n", `recovery {
  allow = ["restore"]
}

backup "state" {
  applications {}
  schedule {
    every       = "10m"
    on          = "m1"
    authorize   = true
    environment = ["SITE"]
  }
`)
}

// losesHosts replaces both hosts by empty ones, between two runs of the timer. The new manager has
// the repository at the shared path again, as if it had mounted it.
func (s *shop) losesHosts(shared string) {
	s.t.Helper()
	s.timerRests()
	disk, kept := s.lab.Disk("m1", "repository"), filepath.Join(s.t.TempDir(), "repository")
	must(s.t, exec.Command("cp", "-a", disk, kept).Run())
	hosts := []string{"m1", "w1"}
	for _, node := range hosts {
		must(s.t, s.lab.Break(s.ctx, node, lab.Destroy, lab.BreakOptions{}))
	}
	s.atOnce(hosts, func(node string) error { return s.lab.Heal(s.ctx, node) })
	must(s.t, exec.Command("cp", "-aT", kept, disk).Run())
	s.on("m1", "ln -sfn /var/lib/docker/repository "+shared)
}

// timerRests waits until a run of the timer has ended.
func (s *shop) timerRests() {
	s.t.Helper()
	s.succeeds("m1", fmt.Sprintf("test -e /var/lib/requeen/schedules/*/last && test $(systemctl show -P ActiveState %s.service) = inactive", s.scheduleUnit()))
}

// timerStores removes the backups, which are fresh, and expects a new one from the timer.
func (s *shop) timerStores() {
	s.t.Helper()
	s.timerRests()
	s.outdated("m1")
	s.runEnds("m1")
	if list := s.backups(); len(list) != 1 || list[0].Verified == "" || list[0].Problem != nil {
		s.t.Errorf("the repository holds %+v", list)
	}
}
