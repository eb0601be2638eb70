package schema

import (
	"cmp"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
)

// DefaultDrillGigabytes is the default of the drill block's attribute gigabytes_per_day.
const DefaultDrillGigabytes = 10

// DrillBudget limits how much time and data a schedule may spend per day on drills, which are test restores of
// applications.
type DrillBudget struct {
	Time        time.Duration // the total time per day
	Gigabytes   int64         // the total amount of restored data per day
	RepeatAfter time.Duration // when an unchanged application is drilled again; 0 for the default
}

// Interval returns the time after which an unchanged application is drilled again: RepeatAfter, or a week by default.
func (d DrillBudget) Interval() time.Duration { return cmp.Or(d.RepeatAfter, 7*24*time.Hour) }

// Expectation is an expect block: a web page that an application must serve to pass its drill.
type Expectation struct {
	Application string // the application's name
	Path        string // the URL path that is requested
	Text        string // a text that the response must contain; "" for any response
}

// Expectation returns the expect block for the named application, or the zero value if there is none. b may be nil.
func (b *Backup) Expectation(application string) Expectation {
	if b != nil {
		for _, e := range b.Expect {
			if e.Application == application {
				return e
			}
		}
	}
	return Expectation{}
}

var expectSpec = &blockSpec{
	name: "expect", label: "the application's name", count: "any number", many: true,
	doc: "A page that an application must serve in its drill. An empty installation also responds, so choose text " +
		"that comes from your data.",
	misuse: []string{"two blocks for one application"},
	attrs: []attrSpec{
		{name: "path", typ: "string", def: `"/"`, doc: "The path to request over HTTP.",
			misuse: []string{"a path that does not begin with /"}},
		{name: "text", typ: "string", doc: "Text that the response must contain."},
	},
}

// readDrillBudget sets b.DrillBudget from a drill block's attributes. It leaves it nil if time_per_day is not set.
func (l *loader) readDrillBudget(c *content, b *Backup) {
	limit := l.atLeast(c, "time_per_day", time.Minute, "an application needs time to start")
	size := l.whole(c, "gigabytes_per_day", 1, 1<<20)
	repeat := l.atLeast(c, "repeat_after", 24*time.Hour, "an application is drilled once a day at most")
	switch {
	case c.attrs["time_per_day"] == nil && (size.ok || repeat > 0):
		l.missing(c, *drillSpec.attr("time_per_day"), c.def)
	case limit > maxDrillTime:
		l.err(c.attrs["time_per_day"].Expr.Range(), "Duration out of bounds",
			"time_per_day must be at most "+FormatDuration(maxDrillTime)+".", `Write, for example, "30m".`)
	case limit > 0:
		b.DrillBudget = &DrillBudget{Time: limit, Gigabytes: cmp.Or(size.val, DefaultDrillGigabytes), RepeatAfter: repeat}
	}
}

func (l *loader) readExpectations(c *content) (list []Expectation) {
	first := map[string]hcl.Range{}
	for _, b := range c.blocks[expectSpec.name] {
		in := l.read(expectSpec, b)
		in.name = strings.TrimPrefix(in.name, "application.")
		if in.name == "" || !l.once(first, in) {
			continue
		}
		path := l.str(in, "path", scope{})
		if _, err := url.ParseRequestURI(path.val); path.ok && (err != nil || path.val[0] != '/') {
			l.err(path.at, "Invalid path", fmt.Sprintf("%q is not the path of a page.", path.val),
				`Write it without a host, such as "/products".`)
		}
		text := l.str(in, "text", scope{})
		list = append(list, Expectation{Application: in.name, Path: cmp.Or(path.val, "/"), Text: text.val})
	}
	return list
}
