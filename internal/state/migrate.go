package state

import (
	"cmp"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// This file converts what earlier releases have stored in a repository to today's form. Some facts were stored only as
// sentences, so the texts here are part of the stored format, and must never change.

// drillSuspicionPrefix and checkSuspicionPrefix are the prefixes of the reasons that Drill.Doubt returns. In a signed
// manifest, nothing else shows that a reason in Backup.Suspect comes from a drill or a check.
const drillSuspicionPrefix, checkSuspicionPrefix = "in a drill on ", "in a check on "

// Migrate converts a backup that has just been loaded to today's form. The result must never be stored as its manifest,
// whose signature covers the original bytes.
func (b *Backup) Migrate() {
	if b.Pinned != nil && b.Pinned.Undoes == "" {
		if id, isUndo := strings.CutPrefix(b.Pinned.Reason, "undoes the rollback "); isUndo {
			b.Pinned.Undoes = id
		}
	}
	for i := range b.Data {
		d := &b.Data[i]
		// A database in a source that is named like a log or a cache was only marked by withholding MayShrink.
		isNamedLikeLog := d.Found && d.Image == nil && IsLogOrCacheName(UnescapeSourceNameWithoutNode(d.Name))
		if isNamedLikeLog && d.Durability == Durable && d.Lasting != nil && !d.MayShrink {
			d.Durability = DurableStore
		}
	}
}

// Migrated returns a stored drill result in today's form.
func (p Proof) Migrated() Proof {
	p.Postponed = p.Postponed || p.Reason == "the day's time for drills was over"
	p.Incomplete = p.Incomplete || strings.HasPrefix(p.Reason, "the backup lacks ")
	return p
}

// NodeSetup returns the host settings that the backup has for a node. Without a record for its ID, it returns what
// the rest of the manifest shows of the named node. Fields that are unknown stay empty.
func (b *Backup) NodeSetup(name, id string) Setup {
	setup := lists.Find(b.Nodes, func(n BackupNode) bool { return n.NodeID == id }).Setup
	if setup.DataRoot != "" || name == "" {
		return setup
	}
	setup.DataRoot = b.DataRoots[name]
	setup.Machine = cmp.Or(lists.Find(b.Data, func(d BackupData) bool { return d.Node == name }).Machine,
		lists.Find(b.Containers, func(c BackupContainer) bool { return c.Node == name }).Machine)
	if b.Node == name {
		setup.Address = HostOf(b.Address)
	}
	return setup
}
