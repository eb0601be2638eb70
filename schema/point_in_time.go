package schema

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/hcl/v2"
)

// These are the defaults of a point_in_time block.
const (
	DefaultWALInterval = 5 * time.Minute
	DefaultWALKeep     = 7 * 24 * time.Hour
)

const (
	minWALInterval    = 10 * time.Second
	maxWALInterval    = 24 * time.Hour
	walDatabasePrefix = "database."
)

// PointInTime is a point_in_time block: the PostgreSQL databases whose WAL the backup's schedule stores.
type PointInTime struct {
	Databases []string      // the names of their services or standalone containers
	Every     time.Duration // the time between two runs
	Keep      time.Duration // how far back a database can be restored to any second
}

// MaxLag returns the age from which the stored WAL is an alarm.
func (p *PointInTime) MaxLag() time.Duration { return 3 * p.Every }

// WALDatabases returns the names in the backup's point_in_time block, or nil if it has none.
func (b *Backup) WALDatabases() []string {
	if b.PointInTime == nil {
		return nil
	}
	return b.PointInTime.Databases
}

// WALBackup returns the backup block that stores the WAL of a service or standalone container, or nil if none does.
func (c *Config) WALBackup(database string) *Backup {
	for i := range c.Backups {
		if slices.Contains(c.Backups[i].WALDatabases(), database) {
			return &c.Backups[i]
		}
	}
	return nil
}

// StoresWALIn reports whether any backup block stores WAL in a repository. The original of a copy may do so.
func (c *Config) StoresWALIn(repository string) bool {
	if c.IsCopy() {
		return true
	}
	return slices.ContainsFunc(c.Backups, func(b Backup) bool { return b.PointInTime != nil && b.HasPlace(repository) })
}

var pointInTimeSpec = &blockSpec{
	name: "point_in_time", count: "at most one",
	doc: "Stores the WAL of PostgreSQL databases between backups, so that they can be restored to any second, and a " +
		"lost host costs only the last minutes. The backup's schedule does the work. Each server needs version 13 or " +
		"later and max_slot_wal_keep_size.",
	misuse: []string{
		"in a backup without a schedule, or without an applications block",
		"with copies in repositories that have different recipients",
	},
	attrs: []attrSpec{
		{name: "databases", typ: "list of strings", required: true,
			doc:    "The databases, each as database.NAME with the name of its service or standalone container.",
			misuse: []string{"an empty list, a pattern, or a name without database.", "a database that is listed twice, also by two backups"}},
		{name: "every", typ: "duration", def: `"5m"`,
			doc:    "How often the new WAL is stored. WAL that is three times as old is an alarm.",
			misuse: []string{"less than 10s, or more than 1d"}},
		{name: "keep", typ: "duration", def: `"7d"`,
			doc: "How far back the databases can be restored to any second. The base backup that this needs stays, " +
				"whatever the keep block says.",
			misuse: []string{"less than 1h"}},
	},
	example: `point_in_time {
  databases = ["database.shop_db"]
  every     = "5m"
  keep      = "7d"
}`,
}

func (l *loader) readPointInTime(c *content) *PointInTime {
	p := &PointInTime{
		Every: cmp.Or(l.atLeast(c, "every", minWALInterval, "each run finishes a WAL segment"), DefaultWALInterval),
		Keep:  cmp.Or(l.atLeast(c, "keep", time.Hour, "a saved plan may restore from that WAL"), DefaultWALKeep),
	}
	if p.Every > maxWALInterval {
		l.err(c.attrs["every"].Expr.Range(), "Duration out of bounds",
			"every must be at most "+FormatDuration(maxWALInterval)+".", `Write, for example, "5m".`)
	}
	names := l.strs(c, "databases", scope{})
	if names.ok && len(names.val) == 0 {
		l.err(names.at, "No databases", "The list databases is empty.", `Name at least one, such as "database.shop_db".`)
	}
	for i, id := range names.val {
		at := itemRange(c.attrs["databases"].Expr, i, len(names.val))
		name, hasPrefix := strings.CutPrefix(id, walDatabasePrefix)
		switch {
		case !hasPrefix || !isContainerName(name):
			l.err(at, "Invalid database", fmt.Sprintf("%q is not the name of one database.", id),
				`Write database. and the name of its service or standalone container, such as "database.shop_db".`)
		case slices.Contains(p.Databases, name) || l.cfg.WALBackup(name) != nil:
			l.err(at, "Duplicate database", fmt.Sprintf("The WAL of %s is already stored by a point_in_time block.", name),
				"Remove one of the two. To store it in several repositories, give its backup copies.")
		default:
			p.Databases = append(p.Databases, name)
		}
	}
	return p
}

// isContainerName reports whether Docker accepts a name for a service or a container.
func isContainerName(name string) bool {
	const alphanumeric = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
	return name != "" && strings.Contains(alphanumeric, name[:1]) && strings.Trim(name, alphanumeric+"_.-") == ""
}

// checkPointInTime reports what the backup of a point_in_time block lacks.
func (l *loader) checkPointInTime(b Backup, at hcl.Range) {
	if b.PointInTime == nil {
		return
	}
	if b.Schedule == nil {
		l.err(at, "point_in_time needs a schedule", fmt.Sprintf("Backup %q has no schedule, so nothing would store the WAL.", b.Name),
			`Add a block such as schedule { at = "03:10" }, with the node that runs it in on.`)
	}
	if b.Applications == nil {
		l.err(at, "point_in_time needs an applications block",
			fmt.Sprintf("The WAL is replayed on an online copy of the database, which backup %q makes only with that block.", b.Name),
			"Add: applications {}")
	}
	first := l.cfg.Repository(b.Repository)
	for _, name := range b.Copies {
		if r := l.cfg.Repository(name); first != nil && r != nil && first.stores() && r.stores() && !sameForm(first, r) {
			l.err(at, "The WAL can't be copied",
				fmt.Sprintf("Repositories %q and %q have different recipients, and a schedule can't encrypt anything again.", first.Name, name),
				"Name the same recipients in both repositories.")
		}
	}
}

func (w *sourceWriter) pointInTime(p *PointInTime) {
	if p == nil {
		return
	}
	ids := slices.Clone(p.Databases)
	for i, name := range ids {
		ids[i] = walDatabasePrefix + name
	}
	w.begin(pointInTimeSpec.name, "")
	w.texts("databases", ids)
	w.duration("every", p.Every)
	w.duration("keep", p.Keep)
	w.end()
}
