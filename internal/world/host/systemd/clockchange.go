package systemd

import (
	"slices"
	"sort"
	"strings"
	"time"
)

// clockYears is for how many years the changes of the clocks are put into a timer. Each
// new version of requeen puts it there again.
const clockYears = 20

// PassedOver are the moments at which the clocks of a zone go forward over a time of day
// (HH:MM, or Sun 03:10), as systemd writes them: systemd leaves out a day on which the time does not
// exist. Where clocks go back it starts the first of the two.
func PassedOver(at string, zone *time.Location, from time.Time) []string {
	days, clock := daysAndClock(at)
	due, err := time.Parse("15:04", clock)
	if err != nil {
		return nil
	}
	var list []string
	for day := range clockYears * 366 {
		t := time.Date(from.Year(), from.Month(), from.Day()+day, due.Hour(), due.Minute(), 0, 0, zone)
		if t.Hour() == due.Hour() && t.Minute() == due.Minute() {
			continue
		}
		// Shortly after midnight t may be of the evening before.
		weekday := time.Date(from.Year(), from.Month(), from.Day()+day, 0, 0, 0, 0, time.UTC).Format("Mon")
		if days != "" && !strings.Contains(days, weekday) {
			continue
		}
		// The clocks change at a full minute, within hours of the time that there is not.
		_, before := t.Add(-6 * time.Hour).Zone()
		minutes := sort.Search(12*60, func(m int) bool {
			_, offset := t.Add(time.Duration(m)*time.Minute - 6*time.Hour).Zone()
			return offset != before
		})
		list = append(list, t.Add(time.Duration(minutes)*time.Minute-6*time.Hour).Format(time.DateTime))
	}
	return list
}

// SkippedDay returns the first date within a year on which a timer would not run, because the clocks of the host's zone
// go forward over its time and the timer was made for another zone. calendar holds the timer's OnCalendar values. It
// returns "" if there is no such date, or if the timer names its own zone.
func SkippedDay(calendar []string, hostZone *time.Location, now time.Time) string {
	if len(calendar) == 0 {
		return ""
	}
	days, clock, _ := strings.Cut(calendar[0], "*-*-* ")
	clock, usesHostZone := strings.CutSuffix(clock, ":00")
	if !usesHostZone {
		return ""
	}
	now = now.In(hostZone)
	// The extra week is needed because the clocks change on a day of the week, not on a date.
	first, last := now.Format(time.DateTime), now.AddDate(1, 0, 7).Format(time.DateTime)
	for _, moment := range PassedOver(days+clock, hostZone, now) {
		if first < moment && moment < last && !slices.Contains(calendar, moment) {
			day, _, _ := strings.Cut(moment, " ")
			return day
		}
	}
	return ""
}
