package schema

import (
	"fmt"
	"math"
	"strings"
	"time"
	_ "time/tzdata" // the zones are known on every machine

	"github.com/hashicorp/hcl/v2"
)

// DefaultTimeZone is where days, weeks, months and years begin without time_zone.
const DefaultTimeZone = "UTC"

func keepCount(name, doc string) attrSpec {
	return attrSpec{name: name, typ: "whole number", def: "0", doc: doc, misuse: []string{"less than 0"}}
}

var keepSpec = &blockSpec{
	name: "keep", count: "at most one",
	doc:    "Which of this block's backups are kept. A backup is deleted only if no rule keeps it. Without this block nothing is ever deleted.",
	effect: "After each new backup the plan has a `prune` step, which lists the backups that are deleted and kept. [Retention](retention.md) lists the backups that are kept regardless of these rules.",
	misuse: []string{"no rule above 0"},
	attrs: []attrSpec{
		keepCount("last", "Keeps this many of the newest backups."),
		keepCount("hourly", "Keeps the newest backup of each hour, for this many hours that have a backup. When the clocks go back, the repeated hour counts as two."),
		keepCount("daily", "Like `hourly`, for days."),
		keepCount("weekly", "Like `hourly`, for weeks. Weeks begin on Monday."),
		keepCount("monthly", "Like `hourly`, for months."),
		keepCount("yearly", "Like `hourly`, for years."),
		{name: "within", typ: "duration", def: "none", doc: "Keeps all backups that were made within this time before the newest one: " + durationForm + ". The period is not measured from the current time, so nothing is deleted while no new backups are made.",
			misuse: []string{"an invalid duration, or less than an hour"}},
		{name: "time_zone", typ: "IANA time zone", def: `"` + DefaultTimeZone + `"`, doc: "The time zone in which days, weeks, months and years begin, such as \"Europe/Amsterdam\".",
			misuse: []string{"an unknown time zone", "\"Local\", which differs between machines"}},
		{name: "forget", typ: "list of sources", def: "none", doc: "Volumes and directories, such as `\"volume.pgdata\"`, whose last backup may be deleted by the rules. Name data here that you no longer need.",
			misuse: []string{"anything but volume.NAME or directory.NAME, or a duplicate"}},
	},
}

// keepRule is a rule that has a number: which attribute it is, and where it is kept.
type keepRule struct {
	name  string
	count *int
}

func (k *Keep) rules() []keepRule {
	return []keepRule{{"last", &k.Last}, {"hourly", &k.Hourly}, {"daily", &k.Daily}, {"weekly", &k.Weekly}, {"monthly", &k.Monthly}, {"yearly", &k.Yearly}}
}

// readKeep reads how many backups stay; nil where that was not said as it is to be.
func (l *loader) readKeep(c *content) *Keep {
	before := len(l.diags)
	k := &Keep{TimeZone: DefaultTimeZone, Range: toRange(c.def)}
	given := false
	for _, rule := range k.rules() {
		f := l.whole(c, rule.name, 0, math.MaxInt32)
		*rule.count = int(f.val)
		given = given || f.val > 0 || f.present && !f.ok
	}
	k.Within = l.atLeast(c, "within", time.Hour, "a shorter period would keep almost nothing")
	if f := l.str(c, "time_zone", scope{}); f.ok {
		k.TimeZone = f.val
		l.checkZone(f.val, f.at)
	}
	k.Forget = l.readForget(c)
	if len(l.diags) > before {
		return nil
	}
	if !given && k.Within == 0 {
		l.err(c.def, "Nothing would be kept", "No rule in this keep block is above 0, so it would keep no backups.", "Add rules such as last = 7 and daily = 30, or remove the block to keep all backups.")
		return nil
	}
	return k
}

// readForget reads which data may be lost from the backups. Whether a backup holds it can't
// be said here: it need not be declared any more.
func (l *loader) readForget(c *content) []string {
	f := l.strs(c, "forget", scope{})
	if !f.ok {
		return nil
	}
	l.onceEach(c, "forget", f)
	for i, s := range f.val {
		kind, name, _ := strings.Cut(s, ".")
		isKind := kind == DataVolume || kind == DataDirectory || kind == DataDatabase
		isName := namePattern.MatchString(name) || strings.ContainsAny(name, "/@")
		if !isKind || !isName {
			l.err(itemRange(c.attrs["forget"].Expr, i, len(f.val)), "Invalid source name", fmt.Sprintf("%q is neither a volume nor a directory of a backup.", s), `Use the kind and label of its block, such as "volume.pgdata".`)
		}
	}
	return f.val
}

func (l *loader) checkZone(name string, at hcl.Range) {
	_, err := time.LoadLocation(name)
	if err == nil && name != "" && name != "Local" {
		return
	}
	detail := fmt.Sprintf("%q is not a time zone in the IANA database.", name)
	if name == "Local" {
		detail = `"Local" differs between machines, so each machine would keep different backups.`
	}
	l.err(at, "Unknown time zone", detail, `Write a name such as "Europe/Amsterdam", or "UTC".`)
}
