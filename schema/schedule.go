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
	doc:    "A systemd timer on one of the hosts makes the backup. Nobody has to run requeen.",
	effect: "[Schedules](../how-to/schedules.md) says what a run does, and what requeen puts on that host.",
	misuse: []string{"both of at and every, or neither"},
	attrs: []attrSpec{
		{name: "at", typ: `"HH:MM"`, doc: "The time of day, on all days or on some: `\"Sun 03:10\"`, `\"Mon,Thu 03:10\"`. If the host was down at that time, the run starts when it is up again.",
			misuse: []string{"no time of day"}},
		{name: "every", typ: "duration", doc: "The time between two runs: " + durationForm + ". The first run starts a few seconds after the timer.",
			misuse: []string{"no duration, or less than a minute"}},
		{name: "time_zone", typ: "a zone of the IANA database", def: "the host's", doc: "The time zone of at, such as \"Europe/Amsterdam\".",
			misuse: []string{"a zone that is not known", "\"Local\"", "with every"}},
		{name: "on", typ: "a node's name", required: true, doc: "The host with the timer, a manager or a worker. If it is the manager that `swarm { from }` names, it needs no ssh to the others.",
			misuse: []string{"a node that is not declared, or has no connection"}},
		{name: "authorize", typ: "bool", def: "false", doc: "Gives the schedule an ssh key of its own. `apply` adds it to authorized_keys on the nodes that the runs need, valid only from the address of the schedule's host. It also adds it to your login's authorized_keys on the server of an sftp:// repository. Root on that host can then log in there as you do."},
		{name: "environment", typ: "list of strings", def: "none", doc: "More environment variables that the runs need, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. `apply` copies their values to the host. Those that `env()` names are copied anyway. Without credentials here, the runs look for them in the usual places on that host.",
			misuse: []string{"what can't be such a name", "a name that stands twice"}},
		{name: "textfile", typ: "path", def: "none", doc: "A file for node_exporter's textfile collector on that host. Each run writes the metrics of `requeen status -textfile FILE` to it. If several schedules on one host have different files, each writes the metrics of its own backup. The one that runs most often also writes those of the cluster.",
			misuse: []string{"a path that is not absolute, or does not end in .prom"}},
		{name: "html", typ: "path", def: "none", doc: "A file on that host, for any web server. Each run writes the overview of `requeen status -html FILE` to it. Its directory has to exist.",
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
	s.Every = l.atLeast(c, "every", MinEvery, "a backup stops a manager")
	day := l.str(c, "at", scope{})
	if s.At = day.val; day.ok && !timeOfDay.MatchString(day.val) {
		l.err(day.at, "Not a time of day", fmt.Sprintf("%q is no hour and minute.", day.val), `Write "03:10", from "00:00" to "23:59". For some days of the week alone, write "Sun 03:10" or "Mon,Thu 03:10".`)
	}
	if day.present == every.present {
		l.err(c.def, "Schedule without one time", "A schedule says either at what time of day its backup is made, or how often.", `Write at = "03:10", or every = "6h".`)
	}
	if f := l.str(c, "time_zone", scope{}); f.ok {
		s.TimeZone = f.val
		l.checkZone(f.val, f.at)
		if every.present {
			l.err(f.at, "time_zone without at", "From one run to the next the time is the same in every zone.", "Leave time_zone out.")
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
			l.err(itemRange(c.attrs["environment"].Expr, i, len(names.val)), "Not an environment variable's name", fmt.Sprintf("%q is none; the value is not written here.", name), "Write the name alone.")
		}
	}
	s.Environment = slices.Sorted(slices.Values(names.val))
	if f := l.str(c, "textfile", scope{}); f.ok {
		s.Textfile = f.val
		if !path.IsAbs(f.val) || !strings.HasSuffix(f.val, ".prom") || path.Clean(f.val) != f.val || strings.ContainsAny(f.val, "\x00\r\n") {
			l.err(f.at, "Not a path for metrics", fmt.Sprintf("%q is not the absolute path of a .prom file.", f.val), `Write for instance "/var/lib/prometheus/node-exporter/requeen.prom".`)
		}
	}
	if f := l.str(c, "html", scope{}); f.ok {
		s.HTML = f.val
		if !path.IsAbs(f.val) || !strings.HasSuffix(f.val, ".html") {
			l.err(f.at, "Not a path for the overview", fmt.Sprintf("%q is not the absolute path of an .html file.", f.val), `Write for instance "/var/www/html/backups.html".`)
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
		l.warn(at.on, "Schedule that is rarer than max_age", fmt.Sprintf("The backup is made %s, and is due after %s: between its runs it is overdue.", s.Words(), FormatDuration(b.MaxAge)), remedy)
	default:
		l.warn(at.on, "Schedule that max_age leaves no time", fmt.Sprintf("The backup is made %s, and is due after %s: while each run is at work it is overdue, and whoever watches is called.", s.Words(), FormatDuration(b.MaxAge)), remedy)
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
