//go:build slow

package host

import (
	"os"
	"strings"
	"testing"
)

// TestScheduleWaitsForItsDisks: before a run the file systems are mounted that it writes to;
// where one can't be, the run begins all the same and tells so.
func TestScheduleWaitsForItsDisks(t *testing.T) {
	f := newScheduleHost(t)
	s := theSchedule()
	s.Units.Paths = []string{"/mnt/usb stick/100%", "/var/lib/node-exporter/requeen.prom"}
	if have := f.scheduled(s); have.Damage != "" {
		t.Error(have.Damage)
	}
	target := read(t, f.path("etc/requeen-schedule-prod:state.target"))
	for _, want := range []string{"RequiresMountsFor=\"/mnt/usb stick/100%%\"\n", "RequiresMountsFor=\"/var/lib/node-exporter/requeen.prom\"\n", "StopWhenUnneeded=yes\n"} {
		if !strings.Contains(target, want) {
			t.Errorf("the target lacks %q:\n%s", want, target)
		}
	}
	service := read(t, f.path("etc/requeen-schedule-prod:state.service"))
	for _, dependency := range []string{"After", "Wants"} {
		if !strings.Contains(service, "\n"+dependency+"=network-online.target") || !strings.Contains(service, " requeen-schedule-prod:state.target\n") {
			t.Errorf("the service does not wait for it:\n%s", service)
		}
	}
	if strings.Contains(service, "Requires") {
		t.Errorf("a run does not begin where a disk is missing, and tells nobody:\n%s", service)
	}
	if err := os.Remove(f.path("etc/requeen-schedule-prod:state.target")); err != nil {
		t.Fatal(err)
	}
	if list := f.schedules(); len(list) != 1 || list[0].Damage == "" {
		t.Errorf("without its target the host tells %+v", list)
	}
	if err := f.host.TakeSchedule(t.Context(), "prod", "state", "machine1", 8); err != nil {
		t.Fatal(err)
	}
	if left, _ := os.ReadDir(f.path("etc")); len(left) > 0 {
		t.Errorf("left of its units: %v", left)
	}
}

// TestScheduleTellsWhatItHasSeen: a look from another machine learns in which directories
// the runs of a schedule keep backups.
func TestScheduleTellsWhatItHasSeen(t *testing.T) {
	f := newScheduleHost(t)
	f.scheduled(theSchedule())
	seen := f.path("state/schedules/prod:state/journal/.repositories")
	if err := os.MkdirAll(seen, 0o700); err != nil {
		t.Fatal(err)
	}
	write(t, seen+"/0a1b", "/mnt/usb/swarm-backups\n/mnt/usb\n", 0o600)
	if list := f.schedules(); len(list) != 1 || len(list[0].Seen) != 1 || list[0].Seen[0] != "/mnt/usb/swarm-backups" {
		t.Errorf("%+v", list)
	}
}

// TestScheduleTakesItsMetricsAlong: a file that nobody writes any more would hide newer
// values of the same series. One that another schedule writes stays.
func TestScheduleTakesItsMetricsAlong(t *testing.T) {
	f := newScheduleHost(t)
	mine, shared := f.path("mine.prom"), f.path("shared.prom")
	put := func(backup, file string) {
		t.Helper()
		s := theSchedule()
		s.Backup, s.Units.Flags.Textfile = backup, file
		if err := f.host.PutSchedule(t.Context(), s); err != nil {
			t.Fatal(err)
		}
		write(t, file, "requeen_attention 0\n", 0o644)
	}
	put("state", mine)
	put("state", shared)
	if exists(mine) || !exists(shared) {
		t.Error("the file of before is there, or the new one is not")
	}
	put("other", shared)
	for i, backup := range []string{"state", "other"} {
		if err := f.host.TakeSchedule(t.Context(), "prod", backup, "machine1", 8); err != nil {
			t.Fatal(err)
		}
		if last := i == 1; exists(shared) == last {
			t.Errorf("after %s was taken away the file that both write is there: %v", backup, !last)
		}
	}
}
