//go:build lab && torture

package scenario

import (
	"os"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/lab"
)

// TestSchedule has a timer of systemd make a backup on a manager itself, and takes it
// away again.
func TestSchedule(t *testing.T) {
	s := newSwarm(t, lab.Options{Name: "s6", Suite: "sid", Managers: 1, Workers: 1})
	shared := s.sharedRepository("m1")
	s.env = append(s.env, "RQ_HOOK_DIR="+s.dir)
	s.zoneIsMissing("m1")
	s.edit("backup \"state\" {\n", "backup \"state\" {\n"+scheduleHook+"\n"+scheduleBlock("m1"))
	s.does("apply", "-auto-approve") // with the backup that is due
	s.allBack()
	if out := s.on("m1", "systemctl show -P RequiresMountsFor "+s.scheduleUnit()+".target"); !strings.Contains(out, shared) {
		t.Errorf("a run does not wait for its repository to be mounted, but for %q", out)
	}
	if torture() {
		s.nothingToDo()
		s.timerMakesNone("m1")
	}
	s.timerMakes("m1")
	if torture() {
		s.scheduledRunIsKilled("m1")
	}
	s.backupsVanish("m1", shared)
	s.retentionShrinks("m1")
	s.on("w1", readOnlyUnits)
	s.reachesOthers("w1")
	must(t, os.Rename(s.lab.Disk("m1", "repository"), s.lab.Disk("w1", "repository")))
	s.shareRepository("w1")
	s.edit(scheduleBlock("m1"), scheduleBlock("w1"))
	s.does("apply", "-auto-approve")
	s.noSchedule("m1")
	if out := s.on("w1", "systemctl is-active "+s.scheduleUnit()+".timer; stat -c %a /var/lib/requeen/schedules/*/"); out != "active\n700" {
		t.Errorf("w1 has:\n%s", out)
	}
	s.edit(scheduleBlock("w1"), "")
	s.planSays([]string{"schedule = every 10m -> none"})
	s.does("apply", "-auto-approve")
	s.noSchedule("w1")
	s.protectionIsUnchanged()
	s.retentionShrinksWithoutSchedule()
	s.allBack()
	s.nothingLeft()
}
