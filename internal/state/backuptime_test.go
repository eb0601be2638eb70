package state

import (
	"testing"
	"time"
)

func TestTimeNamed(t *testing.T) {
	now := time.Date(2026, 3, 12, 1, 30, 0, 0, time.FixedZone("east", 2*3600)) // in UTC it is still the 11th
	for typed, want := range map[string]string{
		"yesterday":                 "2026-03-11 22:00:00",
		"3d":                        "2026-03-08 23:30:00",
		"12h":                       "2026-03-11 11:30:00",
		"90m":                       "2026-03-11 22:00:00",
		"1w":                        "2026-03-04 23:30:00",
		"2026-03-10":                "2026-03-10 22:00:00",
		"2026-03-10 14:00":          "2026-03-10 12:00:00",
		"2026-03-10T14:00":          "2026-03-10 12:00:00",
		"2026-03-10 14:00:30 UTC":   "2026-03-10 14:00:30",
		"2026-03-10T14:00:00-01:00": "2026-03-10 15:00:00",
		"12345d":                    "",
		"20260310":                  "",
		"20260310T031000Z-0a1b2c":   "",
		"2026-02-30":                "",
		"latest":                    "",
	} {
		at, isTime := ParseBackupCutoffTime(typed, now)
		if isTime != (want != "") || isTime && at.UTC().Format(time.DateTime) != want {
			t.Errorf("%s is %s (%v), want %q", typed, at.UTC(), isTime, want)
		}
	}
}
