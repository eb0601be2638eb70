package document

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// FollowingBackup is a backup that the same apply plans and makes after the plan's steps. It stops no manager, and
// deletes no other backup.
type FollowingBackup struct {
	Block string `json:"block"` // Block is the label of the backup block.
	// Only lists the applications of a quick backup, in the form application.shop. It is absent for a backup of the
	// whole block.
	Only []string `json:"only,omitempty"`
}

// FollowingBackups returns all backups that the same apply makes after the plan's steps.
func (p *Plan) FollowingBackups() []FollowingBackup {
	first := lists.Map(p.FirstBackups, func(block string) FollowingBackup { return FollowingBackup{Block: block} })
	return append(first, p.RestoreBackups...)
}

// RevertedBy returns the parts that plan p restores, and that a later recovery would take from a different backup.
// Until these parts are backed up again, such a recovery would undo the restore.
func RevertedBy(p *Plan, c *cluster.Cluster, now time.Time) (parts []state.RevertedPart) {
	if p.Move != nil {
		return nil
	}
	p = p.WithInterruptedRestore()
	forks := c.Forks(now)
	add := func(part state.RevertedPart, restored string) {
		// -as-of may hide newer backups. After a fork, the backup records that the host continues its history again.
		needsBackup := p.AsOf != "" || cluster.ForkOfSource(forks, part.ID) != nil
		if b := c.History.BackupThatRecoveryWouldUse(part.ID, now); b != nil && (b.ID != restored || needsBackup) {
			part.OutdatedAt = b.TakenAt
			parts = append(parts, part)
		}
	}
	if r := p.Rollback; r != nil {
		for _, id := range state.ApplicationIDs(r.Applications) {
			add(state.RevertedPart{ID: id, From: r.Backup}, r.Backup)
		}
	}
	inner := lists.Filter(c.Sources.All, func(s *cluster.Source) bool { return s.Layout != nil && s.Layout.Outer != "" })
	for _, s := range p.Steps {
		if s.Kind != RestoreVolume && s.Kind != RestoreFiles {
			continue
		}
		d := s.DataRestore
		if mayKeepData := p.Recovery != nil && !d.Replace && !d.Gone; mayKeepData {
			continue
		}
		if _, into := state.SplitSourceAndRestoreTarget(d.Name); into != "" { // No backup has this data under its new name.
			for _, target := range lists.Filter(c.Sources.All, s.restoresInto) {
				add(state.RevertedPart{ID: target.ID()}, "")
			}
			continue
		}
		for _, nested := range lists.Filter(inner, s.overwritesNestedSource) {
			add(state.RevertedPart{ID: nested.ID(), From: d.Backup}, d.Backup)
		}
		part := state.RevertedPart{ID: d.Kind + "." + d.Name}
		if d.Inside != nil {
			part.ID = d.Inside.OuterID()
		}
		if s.Kind == RestoreVolume {
			part.From = d.Backup
		}
		if id, node, hasNode := strings.Cut(part.ID, "@"); hasNode && s.restoresIntoCurrentCopy(c, id) {
			part.ID = id
			if part.From != "" {
				part.From += "@" + node
			}
			add(part, "") // Even the restored backup has other data under the name without a node.
			continue
		}
		if slices.ContainsFunc(c.Declared.Backups, s.restoresDatabaseOf(c)) {
			add(part, "") // The database continues on a new timeline, whose WAL needs a base backup.
			continue
		}
		isSamePart := func(earlier state.RevertedPart) bool { return earlier.ID == part.ID }
		mixesRestores := s.Kind == RestoreFiles && slices.ContainsFunc(c.Sources.RestoredPartsAwaitingBackup(now), isSamePart)
		if mixesRestores || s.targetsOtherNodeThanRecovery(c.Membership,
			c.History.BackupThatRecoveryWouldUse(part.ID, now), part.ID) {
			add(part, "") // Not even the restored backup has this state.
			continue
		}
		add(part, d.Backup)
	}
	return lists.Unique(parts)
}

// restoresDatabaseOf returns a function that reports whether the step restores the source of a database whose WAL a
// backup block stores.
func (s Step) restoresDatabaseOf(c *cluster.Cluster) func(schema.Backup) bool {
	return func(block schema.Backup) bool {
		if block.PointInTime == nil || s.Kind != RestoreVolume {
			return false
		}
		id := s.DataRestore.Kind + "." + s.DataRestore.Name
		if _, elsewhere := state.SplitSourceAndRestoreTarget(id); s.DataRestore.Inside != nil && elsewhere == "" {
			id = s.DataRestore.Inside.OuterID()
		}
		isStored := func(db state.Database) bool { return slices.Contains(block.PointInTime.Databases, db.Name) }
		return c.History.HasManifestOfSwarm(func(b *state.Backup) bool {
			return b.Holds(id) && slices.ContainsFunc(b.Source(id).Databases, isStored)
		})
	}
}

// targetsOtherNodeThanRecovery reports whether the step restores the source id to a different node than a recovery from
// backup b would. b may be nil.
func (s Step) targetsOtherNodeThanRecovery(membership *cluster.Membership, b *state.Backup, id string) bool {
	if b == nil || s.Kind != RestoreVolume {
		return false
	}
	held := b.Source(id)
	if !held.Found || held.Shared || held.Dump != nil {
		return false
	}
	return membership.Successor(held.Node, held.NodeID) != membership.Node(s.Node)
}

// overwritesNestedSource reports whether the step overwrites the nested source as a part of an enclosing directory,
// because the restored backup stores it inside that directory.
func (s Step) overwritesNestedSource(source *cluster.Source) bool {
	d := s.DataRestore
	if s.Kind != RestoreVolume || d.Path == "" {
		return false
	}
	isOwnCopy := d.Inside == nil && d.Path == source.Path
	return !isOwnCopy && state.IsPathWithin(source.Path, d.Path) && !state.IsPathWithinAny(source.Path, d.Nested)
}

// restoresIntoCurrentCopy reports whether the step restores into the copy that holds the current data of the source id
// afterwards, and so is named without a node. If a service runs on another node than its data, a complete restore to
// that node makes it the new home of the data.
func (s Step) restoresIntoCurrentCopy(c *cluster.Cluster, id string) bool {
	away := c.Homes.OnlyMisplacedNode(id)
	movesHome := s.Kind == RestoreVolume && away != nil && away.Declared.Name == s.Node
	isHome := func(source *cluster.Source) bool { return source.ID() == id && s.restoresInto(source) }
	return movesHome || slices.ContainsFunc(c.Sources.All, isHome)
}

// restoresInto reports whether the step writes data into the volume or directory of source.
func (s Step) restoresInto(source *cluster.Source) bool {
	isVolume := source.Volume != "" && source.Volume == s.DataRestore.Volume
	isDirectory := source.Path != "" && s.DataRestore.Path != "" && state.IsPathWithin(s.DataRestore.Path, source.Path)
	return source.Node == s.Node && (isVolume || isDirectory)
}

// CompletelyRestored returns the applications and sources that the plan restores in full, in the notation of -only.
func (p *Plan) CompletelyRestored() (parts []string) {
	p = p.WithInterruptedRestore()
	isExclusion := func(flag string) bool { return strings.HasPrefix(flag, "-exclude") }
	if r := p.Rollback; r != nil && !slices.ContainsFunc(r.Parts, isExclusion) {
		parts = state.ApplicationIDs(r.Applications)
	}
	for _, s := range p.Steps {
		if s.Kind != RestoreVolume {
			continue
		}
		name, into := state.SplitSourceAndRestoreTarget(s.DataRestore.Name)
		parts = append(parts, s.DataRestore.Kind+"."+cmp.Or(into, name))
	}
	return lists.SortedUnique(parts)
}
