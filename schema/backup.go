package schema

import (
	"fmt"
	"time"

	"github.com/hashicorp/hcl/v2"

	"github.com/requeen/requeen/internal/base/words"
)

var swarmSpec = &blockSpec{
	name: "swarm", count: "exactly one", required: true,
	doc: "Backs up the swarm's state: its raft log, certificates and keys.",
	attrs: []attrSpec{
		{name: "from", typ: `"follower" or a node's name`, def: `"follower"`, doc: "The manager whose state is copied.",
			misuse: []string{"a node that is not declared, is a worker, or has no connection"}},
		{name: "consistency", typ: `"stopped" or "live"`, def: `"stopped"`, doc: "How the state is copied. `live`: Docker keeps running, and containers are not affected. requeen verifies that the copy contains every change that the swarm had confirmed, and copies again if it does not. `stopped`: Docker is stopped during the copy, which stops the containers on that manager.",
			misuse: []string{"anything else"}},
	},
}

var backupSpec = &blockSpec{
	name: "backup", label: "the backup's name, under which its age is tracked", count: "any number",
	doc: "Declares that the repository must always have a verified backup of the cluster that is younger than max_age.",
	misuse: []string{
		"two backups with the same name",
	},
	attrs: []attrSpec{
		{name: "repository", typ: "repository name", doc: "The repository that keeps the backup. Give either repository or copies.",
			misuse: []string{"a repository that is not declared", "neither repository nor copies, or both"}},
		copiesAttr,
		{name: "max_age", typ: "duration", required: true, doc: "The age at which a new backup is due: " + durationForm + ".",
			misuse: []string{"an invalid duration, or 0"}},
		{name: "unlock_key_escrow", typ: "bool", def: "false", doc: "Stores the unlock key of an auto-locked swarm with each backup, encrypted for the recipients. The identity alone is then enough for a restore. Otherwise you must keep the unlock key that was valid when the backup was made. The manifest records its fingerprint.",
			misuse: []string{"with a repository that has plaintext = true"}},
		incrementalAttrs[0], incrementalAttrs[1],
		hookAttrs[0], hookAttrs[1],
	},
	blocks: []*blockSpec{swarmSpec, applicationsSpec, volumeSpec, directorySpec, databaseSpec, keepSpec, scheduleSpec, pointInTimeSpec, drillSpec, notifySpec},
	example: `backup "state" {
  repository = "offsite"
  max_age    = "24h"
  swarm { from = "follower" }
  applications {}
  keep {
    last    = 7
    daily   = 30
    monthly = 12
  }
}`,
}

// backupPlaces are what the checks over all blocks point at.
type backupPlaces struct {
	repository, from, escrow hcl.Range
	direct, pointInTime      hcl.Range
	copies                   []hcl.Range
	schedule                 schedulePlaces
	drill                    hcl.Range    // of its on
	data                     []dataPlaces // of Data
}

func (l *loader) readBackups() {
	first := map[string]hcl.Range{}
	for _, b := range l.blocks["backup"] {
		c := l.read(backupSpec, b)
		if c.name == "" || !l.goodName(c.name, c.label) || !l.once(first, c) {
			continue
		}
		out := Backup{Name: c.name, From: FromFollower, Consistency: ConsistencyStopped, Range: toRange(c.def)}
		var at backupPlaces
		if f := l.str(c, "repository", scope{}); f.ok {
			out.Repository, at.repository = f.val, f.at
		}
		l.readCopies(c, &out, &at)
		if f := l.str(c, "max_age", scope{}); f.ok {
			d, ok := l.duration(f, "max_age")
			if ok && d <= 0 {
				l.err(f.at, "Duration out of bounds", "max_age must be greater than 0.", "Write "+durationForm+".")
			} else if ok && d < shortAge {
				l.warn(f.at, "Very short max_age", fmt.Sprintf("A new backup is due %s after the last one, and may stop a manager each time.", words.Span(d)), `m stands for minutes. For a month, write "30d".`)
			}
			out.MaxAge = d
		}
		escrow := l.bool(c, "unlock_key_escrow", scope{})
		out.KeyEscrow, at.escrow = escrow.val, escrow.at
		l.readIncremental(c, &out, &at)
		if s := c.blocks["swarm"]; len(s) > 0 {
			l.readSwarm(l.read(swarmSpec, s[0]), &out, &at)
		}
		out.Data, at.data = l.readData(c)
		if a := c.blocks["applications"]; len(a) > 0 {
			out.Applications = l.readApplications(l.read(applicationsSpec, a[0]))
		}
		if k := c.blocks["keep"]; len(k) > 0 {
			out.Keep = l.readKeep(l.read(keepSpec, k[0]))
		}
		if s := c.blocks["schedule"]; len(s) > 0 {
			out.Schedule = l.readSchedule(l.read(scheduleSpec, s[0]), &at.schedule)
		}
		if p := c.blocks[pointInTimeSpec.name]; len(p) > 0 {
			out.PointInTime, at.pointInTime = l.readPointInTime(l.read(pointInTimeSpec, p[0])), p[0].DefRange()
		}
		if d := c.blocks["drill"]; len(d) > 0 {
			in := l.read(drillSpec, d[0])
			out.Drill, out.Expect = l.readDrill(in, &at.drill), l.readExpectations(in)
			l.readDrillBudget(in, &out)
			out.DrillExclude = l.strs(in, "exclude", scope{}).val
		}
		if n := c.blocks["notify"]; len(n) > 0 {
			out.Notify = l.readNotify(l.read(notifySpec, n[0]))
		}
		out.OnSuccess, out.OnFailure = l.hook(c, "on_success"), l.hook(c, "on_failure")
		l.cfg.Backups = append(l.cfg.Backups, out)
		l.backupAt[out.Name] = at
	}
}

// shortAge is the max_age below which somebody may have meant months.
const shortAge = 10 * time.Minute

func (l *loader) readSwarm(c *content, out *Backup, at *backupPlaces) {
	if f := l.str(c, "from", scope{}); f.ok {
		out.From, at.from = f.val, f.at
	}
	if f := l.str(c, "consistency", scope{}); f.ok {
		if f.val != ConsistencyStopped && f.val != ConsistencyLive {
			l.err(f.at, "Unknown consistency", fmt.Sprintf("%q is not a valid consistency. Docker either keeps running while its state is copied (%q), or is stopped (%q).", f.val, ConsistencyLive, ConsistencyStopped),
				fmt.Sprintf("Write consistency = %q.", ConsistencyLive))
			return
		}
		out.Consistency = f.val
	}
}
