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
	doc: "Tests backups by starting them. With `time_per_day` the schedule starts applications from its new backup, in isolation. With `every` and `on` the swarm is tested: if its last successful drill is older than `every`, the next new backup is tested before it is stored.",
	effect: "With `every`, a second Docker starts on the host. It has no network and no images, and writes only to memory. It makes a cluster from the backup, and every service, secret, config, network and node has to be there. The data of volumes and directories is unpacked below /var/tmp, and the commands in their own drill blocks check it. If there is not enough space, the data is only read. This needs the repository's identity.\n\n" +
		"If something is missing, the backup is stored as suspect, and satisfies no max_age. If the drill can't run, because the host is down for example, the backup is stored all the same, and `status` says so. To run a drill by hand, type `requeen backup drill`.",
	attrs: []attrSpec{
		{name: "time_per_day", typ: "duration", doc: "How long the schedule may drill applications in a calendar day. One drill may take a week's time and gigabytes, which the next days then lack. The schedule drills after the backup is stored, the longest unproved first, and needs no identity.",
			misuse: []string{"less than a minute, or more than 6 hours"}},
		{name: "gigabytes_per_day", typ: "number", def: fmt.Sprint(DefaultDrillGigabytes), doc: "How much data and images those drills may restore in a day.",
			misuse: []string{"less than 1, or without time_per_day"}},
		{name: "repeat_after", typ: "duration", def: `"7d"`, doc: "The time after which a proved application is drilled again, unless its image or definition has changed before.",
			misuse: []string{"less than a day, or without time_per_day"}},
		{name: "exclude", typ: "list of strings", doc: "The names of applications that can't run in isolation. The schedule does not drill them, and their failed drills are no alarm."},
		{name: "every", typ: "duration", doc: "The time between two drills: " + durationForm + ".",
			misuse: []string{"no duration, or less than an hour", "without on"}},
		{name: "on", typ: "a node's name", doc: "The host that runs the drill. It needs Docker, systemd, and about 300 MB of free memory.",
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
	d := &Drill{Range: toRange(c.def), Every: l.atLeast(c, "every", minDrills, "a drill takes memory and time of a host")}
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
		l.err(at, what+" on a host that can't be reached", fmt.Sprintf("%q has connection { none = true }, so nothing can be put there.", name), "Give it a connection, or name another node.")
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
