package schema

import (
	"fmt"
	"strings"
	"time"
)

// ConsistencyPaused is the value of an applications block's attribute consistency that pauses a source's containers
// while its last changes are read.
const ConsistencyPaused = "paused"

// DefaultPauseMax is how long containers may be paused if pause_max is not set.
const DefaultPauseMax = 30 * time.Second

var incrementalAttrs = []attrSpec{
	{name: "incremental", typ: "bool", def: "false",
		doc: "Stores volumes, directories, databases and images with restic, so that each backup adds only what has " +
			"changed. The hosts and the machine where requeen runs need restic 0.14 or later. The swarm's state is " +
			"still stored as a full archive. See [Incremental " +
			"backups](../how-to/repositories.md#incremental-backups)."},
	{name: "direct", typ: "bool", def: "false",
		doc: "Lets the hosts write incremental data directly to the storage, using its credentials. Otherwise a " +
			"backup passes through the machine where requeen runs.",
		misuse: []string{"without incremental", "with a `file://` repository"}},
}

var pauseAttrs = []attrSpec{
	{name: "consistency", typ: `"paused" or "live"`, def: `"paused"`,
		doc: "How to copy a volume or directory that changes while it is read. `paused`: the changed files are read " +
			"again while the containers that mount it are paused, which gives a point-in-time copy. `live`: it is " +
			"read once, and nothing is paused.",
		misuse: []string{"anything else"}},
	{name: "pause_max", typ: "duration", def: `"30s"`,
		doc: "How long the containers of a source may be paused. A copy that takes longer is still stored, but is " +
			"marked as not being a point-in-time copy.",
		misuse: []string{"less than a second, or more than an hour", "with consistency set to `live`"}},
}

// readIncremental reads a backup block's attributes incremental and direct into out, and the position of direct into
// at.
func (l *loader) readIncremental(c *content, out *Backup, at *backupPlaces) {
	out.Incremental = l.bool(c, "incremental", scope{}).val
	direct := l.bool(c, "direct", scope{})
	out.Direct = direct.val
	at.direct = direct.at
	if out.Direct && !out.Incremental {
		l.err(direct.at, "direct without incremental",
			"Hosts write to the storage themselves only in an incremental backup.",
			"Add incremental = true to the backup block, or remove this line.")
	}
}

// rejectDirectToFileRepositories reports an error for each file:// repository of a backup with direct = true, because the
// hosts can't write to such a repository themselves.
func (l *loader) rejectDirectToFileRepositories(b Backup, at backupPlaces) {
	if !b.Direct {
		return
	}
	for _, name := range b.Places() {
		if r := l.cfg.Repository(name); r != nil && strings.HasPrefix(strings.ToLower(r.URL), "file:") {
			l.err(at.direct, "direct with a local repository",
				fmt.Sprintf("Repository %q is a directory on the machine where requeen runs, so the hosts can't "+
					"write to it themselves.", name),
				"Remove direct = true.")
		}
	}
}

// readPauseSettings sets a.PauseMax from the attributes consistency and pause_max, and reports invalid combinations.
func (l *loader) readPauseSettings(c *content, a *Applications) {
	consistency := l.choice(c, "consistency", "consistency", []string{ConsistencyPaused, ConsistencyLive}, scope{})
	limit := l.str(c, "pause_max", scope{})
	switch {
	case limit.ok && consistency == ConsistencyLive:
		l.err(limit.at, "pause_max without a pause", `Nothing is paused with consistency = "live".`,
			"Remove one of the two lines.")
	case limit.ok:
		d, ok := l.duration(limit, "pause_max")
		if ok && (d < time.Second || d > time.Hour) {
			l.err(limit.at, "Duration out of bounds",
				fmt.Sprintf("pause_max must be between a second and an hour, but is %s.", limit.val),
				`Write a duration such as "30s".`)
		}
		a.PauseMax = d
	case consistency != ConsistencyLive:
		a.PauseMax = DefaultPauseMax
	}
}

func (w *sourceWriter) writeIncrementalAttributes(b *Backup) {
	if b.Incremental {
		w.line("incremental", "true")
	}
	if b.Direct {
		w.line("direct", "true")
	}
}

// writePauseAttributes writes the attribute consistency or pause_max, unless the default applies.
func (w *sourceWriter) writePauseAttributes(a *Applications) {
	switch a.PauseMax {
	case 0:
		w.text("consistency", ConsistencyLive)
	case DefaultPauseMax:
	default:
		w.duration("pause_max", a.PauseMax)
	}
}
