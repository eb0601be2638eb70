package status

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Applications lists the volumes, files and images that lack a backup or are no longer used, and the services that
// can't start.
type Applications struct {
	// Unprotected lists the sources that no backup block includes.
	Unprotected []document.UnprotectedSource `json:"unprotected,omitempty"`
	// Pending lists the sources that a backup block includes, but that are in no backup yet.
	Pending []document.UnprotectedSource `json:"pending,omitempty"`
	// NotChecked lists the nodes whose volumes, files and images could not be observed.
	NotChecked []string `json:"not_checked,omitempty"`
	// Unused lists the sources in each block's newest backup that no longer exist, or that no application uses any
	// more.
	Unused []UnusedSource `json:"unused,omitempty"`
	// Blocked lists the services that have no running task because an image, a path or a suitable node is missing.
	Blocked []BlockedService `json:"blocked_services,omitempty"`
}

// UnusedSource is a volume or directory that is in a backup, but that no application uses any more.
type UnusedSource struct {
	Source   string `json:"source"`    // the ID of the source, such as volume.shop_pgdata
	Node     string `json:"node"`      // the node from which it was backed up
	Bytes    int64  `json:"bytes"`     // its uncompressed size in the backup
	BackupID string `json:"backup_id"` // the backup that contains it
}

// SourcesBeforeFirstBackup returns the sources that the applications use, for a configuration that has no backups yet. The
// result is nil if the swarm does not answer, or if nothing is known about its applications.
func SourcesBeforeFirstBackup(cfg *schema.Config, st *state.State, now time.Time) *Applications {
	c := cluster.Join(cfg, st)
	return findUnprotectedSources(c, c.DueBackups.Needs(now, nil), nil)
}

// findUnprotectedSources returns the sources in use that no backup contains, or nil if nothing is known about the
// applications. unknown names the backup blocks whose backups could not be read; their sources are not listed as
// pending.
func findUnprotectedSources(c *cluster.Cluster, needs []*cluster.Need, unknown []string) *Applications {
	hasStorage := slices.ContainsFunc(c.Membership.Nodes, func(n *cluster.Node) bool { return n.Host.Storage != nil })
	if !c.Quorum.IsSwarmUsable() {
		return nil
	}
	if !hasStorage && len(c.Observed.Swarm.Applications) == 0 {
		return nil
	}
	a := &Applications{NotChecked: c.Sources.Inventory().UnobservedNodes}
	for _, p := range c.Sources.Protections(needs) {
		source := document.UnprotectedSource{
			Source: p.ID(), Node: p.ReadFromNodeName, Bytes: p.Bytes, Services: p.Services, Containers: p.Containers,
		}
		switch {
		case p.IsUnprotected() && p.UnreadableReason == "":
			a.Unprotected = append(a.Unprotected, source)
		case p.BackupBlockName == "" || slices.Contains(unknown, p.BackupBlockName):
		case !p.IsInBackup, p.NewestBackup != nil && hasImageChangedSinceBackup(p):
			a.Pending = append(a.Pending, source)
		}
	}
	return a
}

// hasImageChangedSinceBackup reports whether an image's tag now points to a different image than in the newest backup.
func hasImageChangedSinceBackup(p cluster.Protection) bool {
	held := p.NewestBackup.Source(p.IDInBlock).Image
	return held != nil && p.ImageID != "" && held.ID != p.ImageID
}

// findUnusedSources returns the sources in a block's newest backup that no application uses any more. Sources on
// unchecked nodes are not returned, because they stay in the inventory. Neither are those of a host that has yet to
// rejoin, or that a restore still owes: their containers were lost, not removed.
func findUnusedSources(c *cluster.Cluster, n *cluster.Need) (list []UnusedSource) {
	if n.Newest == nil {
		return nil
	}
	for _, d := range n.Newest.Data {
		if d.Missing || d.Kind == state.DataImage || c.Durability.IsDisposableInBackup(d) {
			continue
		}
		if node := c.Membership.Successor(d.Node, d.NodeID); node != nil && node.Fresh() ||
			cluster.IsRestorePending(c.Observed, d.ID()) {
			continue
		}
		if isEmptiedIdleVolume(c.Membership, d) {
			continue
		}
		if d.Found && !isInUse(c.Sources.Inventory(), d) || !d.Found && isDeclaredVolumeGone(c.Membership, n, d) {
			list = append(list, UnusedSource{Source: d.ID(), Node: d.Node, Bytes: d.Bytes, BackupID: n.Newest.ID})
		}
	}
	return list
}

// isEmptiedIdleVolume reports whether a volume that nothing mounted at a backup still exists, and has no files now.
func isEmptiedIdleVolume(membership *cluster.Membership, d state.BackupData) bool {
	n := membership.Node(d.Node)
	if !d.IsIdleVolume() || n == nil || n.Host.Storage == nil {
		return false
	}
	v := n.Host.Storage.Volume(d.Subject())
	return v != nil && v.IsEmpty
}

// isInUse reports whether an application on any node still uses a source that a backup had discovered.
func isInUse(inventory *applications.Inventory, d state.BackupData) bool {
	owner, subject, restoredSubject := state.UnescapeSourceNameWithoutNode(d.Name), d.Subject(), d.RestoredSubject()
	return lists.FindPointer(inventory.Sources, func(s *applications.Source) bool {
		if s.IsIdle && !d.Unused { // its users were removed after the backup
			return false
		}
		hasSameOwner := s.AnonymousVolumeOwner != "" && s.AnonymousVolumeOwner == owner
		return s.Kind == d.Kind && (s.VolumePathOrImageReference == subject ||
			s.VolumePathOrImageReference == restoredSubject || hasSameOwner)
	}) != nil
}

// isDeclaredVolumeGone reports whether a backed-up source is a declared volume that Docker on its node no longer has.
func isDeclaredVolumeGone(membership *cluster.Membership, n *cluster.Need, held state.BackupData) bool {
	return slices.ContainsFunc(n.Sources, func(s *cluster.Source) bool {
		isDeclaredVolume := s.ID() == held.ID() && !s.IsDiscovered && s.Kind == state.DataVolume
		return isDeclaredVolume && membership.Node(s.Node) != nil &&
			membership.Node(s.Node).ContentAt(s) == cluster.ContentMissing
	})
}

// TotalKnownBytes returns the total size of the sources in bytes. A source of unknown size counts as 0.
func TotalKnownBytes(list []document.UnprotectedSource) (bytes int64) {
	for _, s := range list {
		bytes += s.Bytes
	}
	return bytes
}
