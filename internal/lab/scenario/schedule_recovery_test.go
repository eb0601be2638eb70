//go:build lab && torture

package scenario

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestScheduleAfterRecovery destroys all hosts of a swarm with a schedule. After one plan and one apply the
// timer makes backups again.
func TestScheduleAfterRecovery(t *testing.T) {
	s := &shop{swarm: newSwarm(t, lab.Options{Name: "again", Suite: "sid", Managers: 1}), manager: "m1"}
	s.schedulesIntoBucket()
	s.does("apply", "-auto-approve")

	s.losesManager()
	s.prints(s.does("plan"), `Then the same apply schedules backup "state" on m1`)
	s.prints(s.applies(0), "the timer of state runs on m1")
	s.timerStores()
	s.nothingToDo()

	s.losesManager()
	s.env = s.env[:len(s.env)-1]
	s.prints(s.applies(1), `The applications are back, but no scheduled backup runs for "state"`, "SITE is not set", "requeen apply")
}

// schedulesIntoBucket declares a repository that outlives the hosts, the applications, and a schedule that
// needs SITE, the last variable of the environment.
func (s *shop) schedulesIntoBucket() {
	s.t.Helper()
	address := s.address("m1")
	url, dir := s.bucketAt(address[:strings.LastIndex(address, ".")] + ".1") // this machine, as the nodes see it
	s.edit("file://"+s.repository(), url)
	must(s.t, os.Symlink(dir, s.repository()))
	s.env = append(s.env, "SITE=lab")
	s.edit("backup \"state\" {\n", `recovery {
  allow = ["restore"]
}

backup "state" {
  applications {}
  schedule {
    every       = "10m"
    on          = "m1"
    environment = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_EC2_METADATA_DISABLED", "SITE"]
  }
`)
}

// losesManager replaces the only host by an empty one, between two runs of its timer.
func (s *shop) losesManager() {
	s.t.Helper()
	s.timerRests()
	must(s.t, s.lab.Break(s.ctx, "m1", lab.Destroy, lab.BreakOptions{}))
	must(s.t, s.lab.Heal(s.ctx, "m1"))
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
	s.oneVerifiedBackup()
}
