package state

import (
	"regexp"
	"strconv"
	"strings"
	"time"
)

// relativeTimePattern matches a relative time such as 3d. It allows at most three digits, so that it never matches a
// backup's short ID.
var relativeTimePattern = regexp.MustCompile(`^([0-9]{1,3})([mhdw])$`)

var relativeTimeUnits = map[string]time.Duration{
	"m": time.Minute,
	"h": time.Hour,
	"d": 24 * time.Hour,
	"w": 7 * 24 * time.Hour,
}

// ParseBackupCutoffTime parses a time by which a user selects a backup, such as yesterday, 3d, 2026-03-10 or
// "2026-03-10 14:00". It returns the time before which the backup must have been taken; a date means the end of that
// day. Dates and clock times are in the time zone of now, unless they name another.
func ParseBackupCutoffTime(text string, now time.Time) (before time.Time, isTime bool) {
	if text == "yesterday" {
		year, month, day := now.Date()
		return time.Date(year, month, day, 0, 0, 0, 0, now.Location()), true
	}
	if parts := relativeTimePattern.FindStringSubmatch(text); parts != nil {
		count, _ := strconv.Atoi(parts[1])
		return now.Add(-time.Duration(count) * relativeTimeUnits[parts[2]]), true
	}
	zone := now.Location()
	if rest, isUTC := strings.CutSuffix(text, " UTC"); isUTC {
		text, zone = rest, time.UTC
	}
	if day, err := time.ParseInLocation(time.DateOnly, text, zone); err == nil {
		return day.AddDate(0, 0, 1), true
	}
	for _, layout := range []string{"2006-01-02 15:04", time.DateTime, "2006-01-02 15:04:05Z07:00"} {
		if at, err := time.ParseInLocation(layout, strings.Replace(text, "T", " ", 1), zone); err == nil {
			return at, true
		}
	}
	return time.Time{}, false
}

// ReplayTarget returns the target of a replay for a time that was parsed from text. It has a fraction of a second only if
// the text names one.
func ReplayTarget(text string, parsed time.Time) time.Time {
	if strings.ContainsAny(text, ".,") {
		return parsed.Truncate(time.Microsecond)
	}
	return parsed.Truncate(time.Second)
}

// TimeArgument returns a time as a value of -restore that needs no quotes, and means the same in every time zone. It keeps
// the microseconds, by which PostgreSQL's commits differ.
func TimeArgument(at time.Time) string { return at.UTC().Format("2006-01-02T15:04:05.999999Z07:00") }
