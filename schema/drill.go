package schema

import (
	"fmt"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
)

// minDrills is the least time between two drills.
const minDrills = time.Hour

// Drill is the drill block of a backup: how often one is booted, and where.
type Drill struct {
	Every time.Duration
	On    string // the name of a declared node
	Range diag.Range
}

var drillSpec = &blockSpec{
	name: "drill", count: "at most one",
	doc: "Tests backups by starting them. If the last successful drill is older than `every`, the next new backup is tested before it is stored.",
	effect: "A second Docker starts on the host. It has no network and no images, and writes only to memory. It makes a cluster from the backup, and every service, secret, config, network and node has to be there. The data of volumes and directories is unpacked below /var/tmp, and the commands in their own drill blocks check it. If there is not enough space, the data is only read. This needs the repository's identity.\n\n" +
		"If something is missing, the backup is stored as suspect, and satisfies no max_age. If the drill can't run, because the host is down for example, the backup is stored all the same, and `status` says so. To run a drill by hand, type `requeen backup drill`.",
	attrs: []attrSpec{
		{name: "every", typ: "duration", required: true, doc: "The time between two drills: " + durationForm + ".",
			misuse: []string{"no duration, or less than an hour"}},
		{name: "on", typ: "a node's name", required: true, doc: "The host that runs the drill. It needs Docker, systemd, and about 300 MB of free memory.",
			misuse: []string{"a node that is not declared, or has no connection"}},
	},
	example: `drill {
  every = "7d"
  on    = "w1"
}`,
}

// readDrill reads how often a backup is booted; nil where that was not said as it is to be.
func (l *loader) readDrill(c *content, on *hcl.Range) *Drill {
	before := len(l.diags)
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

func (w *sourceWriter) drill(d *Drill) {
	if d == nil {
		return
	}
	in := &sourceWriter{}
	in.duration("every", d.Every)
	in.text("on", d.On)
	w.nested("drill", in)
}
