//go:build slow

package host

import (
	"os"
	"strings"
	"testing"
	"time"
)

// TestANewTimeBeginsNoBackupAtOnce: systemd makes up for a run that was due since the last one. A schedule that was
// moved from Sunday to Tuesday on a Wednesday would begin then, and stop its services by day. What a run at work
// has noted for a power cut stays.
func TestANewTimeBeginsNoBackupAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		had, gets string
		atWork    bool
		fromNow   bool
	}{
		"another day":               {had: "Sun 03:10", gets: "Tue 03:10", fromNow: true},
		"the same time":             {had: "Sun 03:10", gets: "Sun 03:10"},
		"another day while it runs": {had: "Sun 03:10", gets: "Tue 03:10", atWork: true},
		"put there again":           {gets: "03:10", fromNow: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newScheduleHost(t)
			s := theSchedule()
			if s.Units.At = c.had; c.had != "" {
				f.scheduled(s)
			}
			const unit = "requeen-schedule-prod:state"
			stamp, last := f.path("stamps/stamp-"+unit+".timer"), time.Now().AddDate(0, 0, -3)
			write(t, stamp, "", 0o644)
			if err := os.Chtimes(stamp, last, last); err != nil {
				t.Fatal(err)
			}
			if c.atWork {
				write(t, f.path("units/"+unit+".service"), "activating\n", 0o644)
			}
			write(t, f.path("calls"), "", 0o644)
			s.Units.At = c.gets
			f.scheduled(s)
			info, err := os.Stat(stamp)
			if err != nil {
				t.Fatal(err)
			}
			if fromNow := info.ModTime().After(last.Add(time.Hour)); fromNow != c.fromNow {
				t.Errorf("the timer counts from %s", info.ModTime())
			}
			before, _, _ := strings.Cut(read(t, f.path("calls")), "systemctl daemon-reload")
			if stopped := strings.Contains(before, "systemctl stop "+unit+".timer\n"); stopped != c.fromNow {
				t.Errorf("before systemd reads the units the timer is stopped: %v", stopped)
			}
		})
	}
}

// TestANewTimeThatFailsLeavesTheTimerRunning: the disk with the units is full, and the nightly backups go on.
func TestANewTimeThatFailsLeavesTheTimerRunning(t *testing.T) {
	f, s := newScheduleHost(t), theSchedule()
	s.Units.At = "03:10"
	f.scheduled(s)
	const unit = "requeen-schedule-prod:state"
	if err := os.Symlink("/dev/full", f.path("etc/."+unit+".target.new")); err != nil {
		t.Fatal(err)
	}
	s.Units.At = "04:10"
	if err := f.host.PutSchedule(t.Context(), s); err == nil || !strings.Contains(err.Error(), "can't be written") {
		t.Fatalf("the schedule was put there: %v", err)
	}
	if is := read(t, f.path("units/"+unit+".timer")); is != "active\n" {
		t.Errorf("the timer is %s", is)
	}
}
