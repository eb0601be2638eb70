package retention

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"
	_ "time/tzdata" // every machine knows the zones, and so judges alike

	"github.com/requeen/requeen/internal/base/words"
)

// QuickKept is how long a quick backup stays. It is measured up to the newest regular backup, so none goes while those fail.
const QuickKept = 14 * 24 * time.Hour

// KeepRules say how many backups stay. Each rule keeps by itself: what one of them keeps
// stays, whatever the others say.
type KeepRules struct {
	Last    int `json:"last,omitempty"`    // the newest so many
	Hourly  int `json:"hourly,omitempty"`  // the newest of each of so many hours
	Daily   int `json:"daily,omitempty"`   // the newest of each of so many days
	Weekly  int `json:"weekly,omitempty"`  // the newest of each of so many weeks
	Monthly int `json:"monthly,omitempty"` // the newest of each of so many months
	Yearly  int `json:"yearly,omitempty"`  // the newest of each of so many years
	// WithinSeconds keeps all that are younger than the newest by less.
	WithinSeconds int64  `json:"within_seconds,omitempty"`
	TimeZone      string `json:"time_zone"` // where days, weeks, months and years begin
	// Forget are sources of data, such as volume.pgdata, of which the newest backup that
	// holds them need not stay.
	Forget []string `json:"forget,omitempty"`
}

func (r KeepRules) within() time.Duration { return time.Duration(r.WithinSeconds) * time.Second }

// Check refuses rules that mean nothing, or that would keep nothing.
func (r KeepRules) Check() error {
	_, err := r.location()
	if err != nil {
		return err
	}
	some := r.within() > 0
	for _, p := range r.counts() {
		if p.n < 0 {
			return fmt.Errorf("%s is %d, but a number of backups can't be negative", p.name, p.n)
		}
		some = some || p.n > 0
	}
	switch {
	case r.within() < 0:
		return fmt.Errorf("within is %s, but a duration can't be negative", r.within())
	case !some:
		return errors.New("no rule keeps any backup, so all backups would be deleted")
	}
	return nil
}

// location is the zone; the machine's own would make each machine judge otherwise.
func (r KeepRules) location() (*time.Location, error) {
	if r.TimeZone == "Local" {
		return nil, errors.New(`"Local" means a different time zone on each machine`)
	}
	return time.LoadLocation(r.TimeZone)
}

// counted is a rule that has a number.
type counted struct {
	name string
	n    int
}

// String writes the rules in one line, as "last 7, daily 30, in UTC".
func (r KeepRules) String() string {
	var list []string
	for _, c := range r.counts() {
		if c.n > 0 {
			list = append(list, fmt.Sprintf("%s %d", c.name, c.n))
		}
	}
	if r.within() > 0 {
		list = append(list, "within "+words.Span(r.within()))
	}
	if r.Hourly+r.Daily+r.Weekly+r.Monthly+r.Yearly > 0 {
		list = append(list, "in "+cmp.Or(r.TimeZone, "UTC"))
	}
	return strings.Join(list, ", ")
}

func (r KeepRules) counts() []counted {
	return []counted{{"last", r.Last}, {"hourly", r.Hourly}, {"daily", r.Daily}, {"weekly", r.Weekly}, {"monthly", r.Monthly}, {"yearly", r.Yearly}}
}

// period is a rule that keeps the newest of each of some spans of the calendar.
type period struct {
	name string // of the rule
	n    int
	of   func(time.Time) (key, text string)
}

// periods are the rules of the calendar. An hour that the clocks go through twice is
// two: its key has the distance to UTC.
func (r KeepRules) periods() []period {
	same := func(unit, layout string) func(time.Time) (string, string) {
		return func(t time.Time) (string, string) { s := t.Format(layout); return s, unit + " " + s }
	}
	return []period{
		{"hourly", r.Hourly, func(t time.Time) (string, string) {
			return t.Format("2006-01-02 15 -07:00"), "hour " + t.Format("2006-01-02 15:00 MST")
		}},
		{"daily", r.Daily, same("day", "2006-01-02")},
		{"weekly", r.Weekly, func(t time.Time) (string, string) {
			year, week := t.ISOWeek()
			s := fmt.Sprintf("%04d-W%02d", year, week)
			return s, "week " + s
		}},
		{"monthly", r.Monthly, same("month", "2006-01")},
		{"yearly", r.Yearly, same("year", "2006")},
	}
}
