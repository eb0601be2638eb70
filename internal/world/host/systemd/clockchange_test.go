package systemd

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

func zoned(t *testing.T, name string) *time.Location {
	t.Helper()
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	return zone
}

// The nights on which the clocks go forward over a time of day are known for years; a time
// that always exists, and a zone whose clocks stay, have none.
func TestClocksThatGoForwardOverASchedule(t *testing.T) {
	from := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct{ at, zone, first string }{
		{"02:30", "Europe/Amsterdam", "2026-03-29 03:00:00"},
		{"02:00", "Europe/Amsterdam", "2026-03-29 03:00:00"},
		{"03:00", "Europe/Amsterdam", ""},
		{"01:59", "Europe/Amsterdam", ""},
		{"02:30", "America/New_York", "2026-03-08 03:00:00"},
		{"02:15", "Australia/Lord_Howe", "2026-10-04 02:30:00"},
		{"00:30", "Africa/Cairo", "2026-04-24 01:00:00"},
		{"02:30", "UTC", ""},
		{"Sat,Sun 02:30", "Europe/Amsterdam", "2026-03-29 03:00:00"},
		{"Mon,Thu 02:30", "Europe/Amsterdam", ""},
		{"Sun 00:30", "America/Santiago", "2026-09-06 01:00:00"},
		{"Sat 00:30", "America/Santiago", ""},
		{"02:30", "Asia/Tokyo", ""},
	} {
		list := PassedOver(c.at, zoned(t, c.zone), from)
		if c.first == "" && len(list) > 0 || c.first != "" && (len(list) < clockYears || list[0] != c.first) {
			t.Errorf("%s in %s: %q", c.at, c.zone, list)
		}
	}
}

// What the timer says is read by systemd itself where it is there: one run each night, the
// nights of both changes of the clocks among them.
func TestASystemdTimerLeavesNoNightOut(t *testing.T) {
	u := theUnits()
	u.At = "02:30"
	u.PassedOver = PassedOver(u.At, zoned(t, u.TimeZone), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	var lines []string
	for line := range strings.Lines(u.timer(theJob)) {
		if when, is := strings.CutPrefix(strings.TrimSpace(line), "OnCalendar="); is {
			lines = append(lines, when)
		}
	}
	if len(lines) < 2 || lines[0] != "*-*-* 02:30:00 Europe/Amsterdam" || lines[1] != "2026-03-29 03:00:00 Europe/Amsterdam" {
		t.Fatalf("the timer runs at %q", lines)
	}
	analyze, err := exec.LookPath("systemd-analyze")
	if err != nil {
		return // what it is to say is above
	}
	for after, want := range map[string][]string{
		"2026-03-27 12:00:00 UTC": {"2026-03-28 01:30:00", "2026-03-29 01:00:00", "2026-03-30 00:30:00"},
		"2026-10-23 12:00:00 UTC": {"2026-10-24 00:30:00", "2026-10-25 00:30:00", "2026-10-26 01:30:00"},
	} {
		var runs []string
		for _, line := range lines {
			cmd := exec.Command(analyze, "calendar", "--iterations=3", "--base-time="+after, line)
			cmd.Env = append(cmd.Environ(), "TZ=UTC", "LC_ALL=C")
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%s: %v\n%s", line, err, out)
			}
			for row := range strings.Lines(string(out)) {
				if at := strings.Index(row, " UTC"); at > 19 && !strings.Contains(row, "Normalized") && !strings.Contains(row, "Original") {
					runs = append(runs, row[at-19:at])
				}
			}
		}
		slices.Sort(runs)
		if runs = slices.Compact(runs); len(runs) < 3 || !slices.Equal(runs[:3], want) {
			t.Errorf("after %s it runs at %q, and not at %q", after, runs, want)
		}
	}
}
