package schema

import (
	"fmt"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
)

// minDrills is the least time between two drills.
const minDrills = time.Hour

// maxDrillTime bounds time_per_day.
const maxDrillTime = 6 * time.Hour

// Drill is the drill block of a backup: how often one is booted, and where.
type Drill struct {
	Every time.Duration
	On    string // the name of a declared node
	Range diag.Range
}

var drillSpec = &blockSpec{
	name: "drill", count: "at most one",
	doc:    "Tests backups by restoring them in isolation. With `time_per_day`, the schedule starts applications from its new backup. With `every` and `on`, requeen tests the swarm's state: if the last successful drill is older than `every`, the next new backup is tested before it is stored.",
	effect: "[Drills](drills.md) describes both kinds. To run one by hand, type `requeen backup drill`.",
	attrs: []attrSpec{
		{name: "time_per_day", typ: "duration", doc: "How long the schedule may spend on application drills per calendar day. A single drill may use up to a week's budget of time and gigabytes, which is deducted from the following days. Drills run after the backup is stored, starting with the application that has gone longest without passing one. They need no identity.",
			misuse: []string{"less than a minute, or more than 6 hours"}},
		{name: "gigabytes_per_day", typ: "number", def: fmt.Sprint(DefaultDrillGigabytes), doc: "How many gigabytes of data and images those drills may restore per day.",
			misuse: []string{"less than 1, or without time_per_day"}},
		{name: "repeat_after", typ: "duration", def: `"7d"`, doc: "How long after a successful drill an application is drilled again. It is drilled sooner if its image or definition changes.",
			misuse: []string{"less than a day, or without time_per_day"}},
		{name: "exclude", typ: "list of strings", doc: "The names of applications that can't run in isolation. The schedule does not drill them, and their failed drills raise no alarm."},
		{name: "every", typ: "duration", doc: "The time between two drills: " + durationForm + ".",
			misuse: []string{"an invalid duration, or less than an hour", "without on"}},
		{name: "on", typ: "node name", doc: "The host that runs the drill. It needs Docker, systemd, and about 300 MB of free memory.",
			misuse: []string{"a node that is not declared, or has no connection", "without every"}},
	},
	blocks: []*blockSpec{expectSpec},
	example: `drill {
  time_per_day = "5m"
  expect "shop" {
    path = "/products"
    text = "Blue teapot"
  }
}`,
}

// readDrill reads how often a backup is booted; nil where that was not said as it is to be.
func (l *loader) readDrill(c *content, on *hcl.Range) *Drill {
	isOfApplications := len(c.attrs)+len(c.blocks[expectSpec.name]) > 0
	if isOfApplications && c.attrs["every"] == nil && c.attrs["on"] == nil {
		return nil
	}
	before := len(l.diags)
	for _, name := range []string{"every", "on"} {
		if c.attrs[name] == nil {
			l.missing(c, *drillSpec.attr(name), c.def)
		}
	}
	d := &Drill{Range: toRange(c.def), Every: l.atLeast(c, "every", minDrills, "each drill uses a host's memory and time")}
	if f := l.str(c, "on", scope{}); f.ok {
		d.On, *on = f.val, f.at
	}
	if len(l.diags) > before {
		return nil
	}
	return d
}

// reachable tells of a node that a block names and that is not declared, or can't be reached; what is the
// block with a capital.
func (l *loader) reachable(name string, at hcl.Range, what string) bool {
	n := l.cfg.Node(name)
	switch {
	case n == nil && !l.broken && !l.nodesUnknown:
		names := lists.Map(l.nodes, func(d declared) string { return d.Name })
		l.err(at, "Unknown node", fmt.Sprintf("No node %q is declared.", name), suggest(name, names))
		return false
	case n != nil && n.Connection.None:
		l.err(at, what+" on a node without a connection", fmt.Sprintf("Node %q has connection { none = true }, so requeen can't install anything on it.", name), "Give it a connection, or name another node.")
		return false
	}
	return true
}

func (w *sourceWriter) drill(b *Backup) {
	in := &sourceWriter{}
	if d := b.Drill; d != nil {
		in.duration("every", d.Every)
		in.text("on", d.On)
	}
	if d := b.DrillBudget; d != nil {
		in.duration("time_per_day", d.Time)
		in.number("gigabytes_per_day", d.Gigabytes)
		in.duration("repeat_after", d.RepeatAfter)
	}
	in.texts("exclude", b.DrillExclude)
	for _, e := range b.Expect {
		page := &sourceWriter{}
		page.text("path", e.Path)
		page.text("text", e.Text)
		in.nested("expect "+in.quote(e.Application), page)
	}
	w.nested("drill", in)
}
