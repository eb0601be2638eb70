package document

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// FollowingBackup is a backup that the same apply plans and makes after the steps. It stops no manager, and deletes
// no other backup.
type FollowingBackup struct {
	Block string `json:"block"` // the backup block's label
	// Only are the applications of a quick backup, as application.shop. It is absent for a backup of the whole block.
	Only []string `json:"only,omitempty"`
}

// FollowingBackups returns all backups that follow the steps.
func (p *Plan) FollowingBackups() []FollowingBackup {
	first := lists.Map(p.FirstBackups, func(block string) FollowingBackup { return FollowingBackup{Block: block} })
	return append(first, p.RestoreBackups...)
}

// RevertedBy returns the parts that a plan restores, and that a later recovery would take from another backup.
func RevertedBy(p *Plan, c *cluster.Cluster, now time.Time) (parts []state.RevertedPart) {
	if p.Move != nil {
		return nil
	}
	add := func(part state.RevertedPart, restored string) {
		mayHideNewer := p.AsOf != ""
		if b := c.History.RecoveryBackupOf(part.ID, now); b != nil && (b.ID != restored || mayHideNewer) {
			part.OutdatedAt = b.TakenAt
			parts = lists.AppendNew(parts, part)
		}
	}
	if r := p.Rollback; r != nil {
		for _, id := range state.ApplicationParts(r.Applications) {
			add(state.RevertedPart{ID: id, From: r.Backup}, r.Backup)
		}
	}
	for _, s := range p.Steps {
		if s.Kind != RestoreVolume && s.Kind != RestoreFiles {
			continue
		}
		d := s.DataRestore
		if mayKeepData := p.Recovery != nil && !d.Replace && !d.Gone; mayKeepData {
			continue
		}
		if _, into := state.SplitRenamed(d.Name); into != "" { // no backup has these data in their new place
			for _, target := range lists.Filter(c.Sources.All, s.restoresInto) {
				add(state.RevertedPart{ID: target.ID()}, "")
			}
			continue
		}
		for _, nested := range lists.Filter(c.Sources.All, s.replacesNested) {
			add(state.RevertedPart{ID: nested.ID(), From: d.Backup}, d.Backup)
		}
		part := state.RevertedPart{ID: d.Kind + "." + d.Name}
		if d.Inside != nil {
			part.ID = d.Inside.OuterID()
		}
		if s.Kind == RestoreVolume {
			part.From = d.Backup
		}
		if id, node, hasNode := strings.Cut(part.ID, "@"); hasNode && s.fillsHome(c, id) {
			if part.ID = id; part.From != "" {
				part.From += "@" + node
			}
			add(part, "") // even the restored backup has other data under the home's name
			continue
		}
		isSamePart := func(earlier state.RevertedPart) bool { return earlier.ID == part.ID }
		mixesRestores := s.Kind == RestoreFiles && slices.ContainsFunc(c.Sources.RevertedParts(now), isSamePart)
		if mixesRestores || s.changesNode(c.Membership, c.History.RecoveryBackupOf(part.ID, now), part.ID) {
			add(part, "") // not even the restored backup has this state
			continue
		}
		add(part, d.Backup)
	}
	return parts
}

// changesNode reports whether a step restores a source on another node than a recovery from a backup would. b may be nil.
func (s Step) changesNode(membership *cluster.Membership, b *state.Backup, id string) bool {
	if b == nil || s.Kind != RestoreVolume {
		return false
	}
	held := b.Source(id)
	return held.Found && !held.Shared && held.Dump == nil && membership.Successor(held.Node, held.NodeID) != membership.Node(s.Node)
}

// replacesNested reports whether a step restores a nested source from a backup that has it inside another source.
func (s Step) replacesNested(source *cluster.Source) bool {
	d := s.DataRestore
	if s.Kind != RestoreVolume || d.Path == "" || source.Layout == nil || source.Layout.Outer == "" {
		return false
	}
	isOwnCopy := d.Inside == nil && d.Path == source.Path
	return !isOwnCopy && state.Within(source.Path, d.Path) && !state.WithinAny(source.Path, d.Nested)
}

// fillsHome reports whether a step restores into the copy that has a plain name afterwards. A complete restore makes
// the node of a service that is away the home of its data.
func (s Step) fillsHome(c *cluster.Cluster, id string) bool {
	away := c.Homes.MisplacedOn(id)
	movesHome := s.Kind == RestoreVolume && away != nil && away.Declared.Name == s.Node
	isHome := func(source *cluster.Source) bool { return source.ID() == id && s.restoresInto(source) }
	return movesHome || slices.ContainsFunc(c.Sources.All, isHome)
}

// restoresInto reports whether a step puts data into a source's volume or directory.
func (s Step) restoresInto(source *cluster.Source) bool {
	isVolume := source.Volume != "" && source.Volume == s.DataRestore.Volume
	isDirectory := source.Path != "" && s.DataRestore.Path != "" && state.Within(s.DataRestore.Path, source.Path)
	return source.Node == s.Node && (isVolume || isDirectory)
}

// CompletelyRestored returns the applications and sources that a plan restores as a whole, as -only names them.
func (p *Plan) CompletelyRestored() (parts []string) {
	isExclusion := func(flag string) bool { return strings.HasPrefix(flag, "-exclude") }
	if r := p.Rollback; r != nil && !slices.ContainsFunc(r.Parts, isExclusion) {
		parts = state.ApplicationParts(r.Applications)
	}
	for _, s := range p.Steps {
		if s.Kind != RestoreVolume {
			continue
		}
		name, into := state.SplitRenamed(s.DataRestore.Name)
		parts = append(parts, s.DataRestore.Kind+"."+cmp.Or(into, name))
	}
	return lists.Set(parts)
}
