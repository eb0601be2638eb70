package schema

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
)

// MinEvery is the least that Schedule.Every may be.
const MinEvery = time.Minute

// Schedule is the schedule block of a backup: a timer on a host makes it. Exactly one
// of At and Every is set.
type Schedule struct {
	At          string        // HH:MM, with days of the week before it or without: Mon,Thu 03:10
	Every       time.Duration // counted from one run to the next
	TimeZone    string        // of At, of the IANA database; "" = the host's
	On          string        // the name of a declared node
	Environment []string      // names of environment variables that its runs need beside those of env(), sorted
	Textfile    string        // absolute; where a run leaves its metrics, "" = nowhere
	HTML        string        `json:",omitempty"` // absolute; where a run leaves the overview, "" = nowhere
	Authorize   bool          `json:",omitempty"` // the schedule has an ssh key of its own, which the nodes that it needs accept
	Range       diag.Range
}

// Period is the time from one run to the next, the longest one where it differs.
func (s *Schedule) Period() time.Duration {
	if s.Every > 0 {
		return s.Every
	}
	days, _ := s.days()
	if len(days) == 0 {
		return 24 * time.Hour
	}
	longest := 7 - int(days[len(days)-1]-days[0])
	for i := range days[1:] {
		longest = max(longest, int(days[i+1]-days[i]))
	}
	return time.Duration(longest) * 24 * time.Hour
}

// days are the days of the week of At, none for all, and its time of day.
func (s *Schedule) days() (days []time.Weekday, clock string) {
	names, clock, some := strings.Cut(s.At, " ")
	if !some {
		return nil, s.At
	}
	for day := time.Sunday; day <= time.Saturday; day++ {
		if strings.Contains(names, day.String()[:3]) {
			days = append(days, day)
		}
	}
	return days, clock
}

// Words say when a schedule's runs are, as a sentence has it.
func (s *Schedule) Words() string {
	if s.Every > 0 {
		return "every " + FormatDuration(s.Every)
	}
	zone := cmp.Or(s.TimeZone, "the host's time")
	names, clock := []string{"day"}, s.At
	if days, of := s.days(); len(days) > 0 {
		names, clock = nil, of
		for _, day := range days {
			names = append(names, day.String())
		}
	}
	return fmt.Sprintf("every %s at %s (%s)", words.List(names), clock, zone)
}

var scheduleSpec = &blockSpec{
	name: "schedule", count: "at most one",
	doc:    "Makes the backup automatically, with a systemd timer on one of the hosts.",
	effect: "[Schedules](../how-to/schedules.md) explains what a run does, and what requeen installs on that host.",
	misuse: []string{"both at and every, or neither"},
	attrs: []attrSpec{
		{name: "at", typ: `"HH:MM"`, doc: "The time of day, on all days or on some: `\"Sun 03:10\"`, `\"Mon,Thu 03:10\"`. If the host was down at that time, the run starts when it is up again.",
			misuse: []string{"an invalid time of day"}},
		{name: "every", typ: "duration", doc: "The time between two runs: " + durationForm + ". The first run starts a few seconds after the timer is started.",
			misuse: []string{"an invalid duration, or less than a minute"}},
		{name: "time_zone", typ: "IANA time zone", def: "the host's", doc: "The time zone for `at`, such as \"Europe/Amsterdam\".",
			misuse: []string{"an unknown time zone", "\"Local\"", "with every"}},
		{name: "on", typ: "node name", required: true, doc: "The node that runs the timer, a manager or a worker. If it is the manager that `swarm { from }` names, it needs no ssh access to the other managers.",
			misuse: []string{"a node that is not declared, or has no connection"}},
		{name: "authorize", typ: "bool", def: "false", doc: "Gives the schedule an ssh key of its own. `apply` adds it to authorized_keys on the nodes that the runs need, valid only from the address of the schedule's host. It also adds it to your login's authorized_keys on the server of an sftp:// repository. Root on that host can then log in there as you do."},
		{name: "environment", typ: "list of strings", def: "none", doc: "Additional environment variables that the runs need, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. `apply` copies their values to the host. Installed storage credentials change only with `-replace-credentials`. Variables that the configuration reads with `env()` are always copied. Without credentials here, the runs look for them in the usual places on that host.",
			misuse: []string{"an invalid variable name", "a duplicate name"}},
		{name: "textfile", typ: "path", def: "none", doc: "A file for node_exporter's textfile collector on that host. Each run writes the metrics of `requeen status -textfile FILE` to it. If several schedules on one host have different files, each writes the metrics of its own backup. The one that runs most often also writes those of the cluster.",
			misuse: []string{"a path that is not absolute, or does not end in .prom"}},
		{name: "html", typ: "path", def: "none", doc: "An HTML file on that host, which any web server can serve. Each run writes the overview of `requeen status -html FILE` to it. Its directory has to exist.",
			misuse: []string{"a path that is not absolute, or does not end in .html"}},
	},
}

// schedulePlaces are what the checks over all blocks point at.
type schedulePlaces struct{ on hcl.Range }

var (
	timeOfDay       = regexp.MustCompile(`^((Mon|Tue|Wed|Thu|Fri|Sat|Sun)(,(Mon|Tue|Wed|Thu|Fri|Sat|Sun))* )?([01][0-9]|2[0-3]):[0-5][0-9]$`)
	environmentName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
)

// readSchedule reads when a backup is made; nil where that was not said as it is to be.
func (l *loader) readSchedule(c *content, at *schedulePlaces) *Schedule {
	before := len(l.diags)
	s := &Schedule{Range: toRange(c.def)}
	every := l.str(c, "every", scope{})
	s.Every = l.atLeast(c, "every", MinEvery, "a backup may stop a manager")
	day := l.str(c, "at", scope{})
	if s.At = day.val; day.ok && !timeOfDay.MatchString(day.val) {
		l.err(day.at, "Invalid time of day", fmt.Sprintf("%q is not a time in the form HH:MM.", day.val), `Write "03:10", from "00:00" to "23:59". For specific days of the week, write "Sun 03:10" or "Mon,Thu 03:10".`)
	}
	if day.present == every.present {
		l.err(c.def, "Schedule needs either at or every", "A schedule must set either a time of day or an interval, but not both.", `Write at = "03:10", or every = "6h".`)
	}
	if f := l.str(c, "time_zone", scope{}); f.ok {
		s.TimeZone = f.val
		l.checkZone(f.val, f.at)
		if every.present {
			l.err(f.at, "time_zone without at", "An interval does not depend on the time zone.", "Leave time_zone out.")
		}
	}
	if f := l.str(c, "on", scope{}); f.ok {
		s.On, at.on = f.val, f.at
	}
	s.Authorize = l.bool(c, "authorize", scope{}).val
	names := l.strs(c, "environment", scope{})
	l.onceEach(c, "environment", names)
	for i, name := range names.val {
		if !environmentName.MatchString(name) {
			l.err(itemRange(c.attrs["environment"].Expr, i, len(names.val)), "Invalid environment variable name", fmt.Sprintf("%q is not a variable name. List only names here, not values.", name), "Write the name alone.")
		}
	}
	s.Environment = slices.Sorted(slices.Values(names.val))
	if f := l.str(c, "textfile", scope{}); f.ok {
		s.Textfile = f.val
		if !path.IsAbs(f.val) || !strings.HasSuffix(f.val, ".prom") || path.Clean(f.val) != f.val || strings.ContainsAny(f.val, "\x00\r\n") {
			l.err(f.at, "Invalid path for metrics", fmt.Sprintf("%q is not the absolute path of a .prom file.", f.val), `Write, for example, "/var/lib/prometheus/node-exporter/requeen.prom".`)
		}
	}
	if f := l.str(c, "html", scope{}); f.ok {
		s.HTML = f.val
		if !path.IsAbs(f.val) || !strings.HasSuffix(f.val, ".html") {
			l.err(f.at, "Invalid path for the overview", fmt.Sprintf("%q is not the absolute path of an .html file.", f.val), `Write, for example, "/var/www/html/backups.html".`)
		}
	}
	if len(l.diags) > before {
		return nil
	}
	return s
}

// checkSchedule tells of schedules on nodes that can't have one, and of those that are
// too rare for max_age.
func (l *loader) checkSchedule(b Backup, at schedulePlaces) {
	s := b.Schedule
	if s == nil || at.on == (hcl.Range{}) {
		return
	}
	if !l.reachable(s.On, at.on, "Schedule") {
		return
	}
	period := s.Period()
	remedy := fmt.Sprintf("Write max_age = %q or more, or let the schedule run more often.", FormatDuration(period+2*time.Hour))
	switch {
	case b.MaxAge <= 0 || period < b.MaxAge:
	case period > b.MaxAge:
		l.warn(at.on, "Schedule runs less often than max_age requires", fmt.Sprintf("The backup is made %s, but is due after %s, so it will be overdue between runs.", s.Words(), FormatDuration(b.MaxAge)), remedy)
	default:
		l.warn(at.on, "max_age leaves no time for the scheduled run", fmt.Sprintf("The backup is made %s, and is due after %s, so it will be overdue during each run, which triggers your monitoring.", s.Words(), FormatDuration(b.MaxAge)), remedy)
	}
}

func (w *sourceWriter) schedule(s *Schedule) {
	if s == nil {
		return
	}
	in := &sourceWriter{}
	in.text("at", s.At)
	in.duration("every", s.Every)
	in.text("time_zone", s.TimeZone)
	in.text("on", s.On)
	if s.Authorize {
		in.boolean("authorize", &s.Authorize)
	}
	in.texts("environment", s.Environment)
	in.text("textfile", s.Textfile)
	in.text("html", s.HTML)
	w.nested("schedule", in)
}
