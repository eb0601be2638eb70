package status

import (
	"slices"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Applications is how services stand, and the volumes, files and images that they and containers use.
type Applications struct {
	// Unprotected are the sources that no backup block takes.
	Unprotected []plan.UnprotectedSource `json:"unprotected,omitempty"`
	// Pending are the sources that a block takes, and that no backup holds yet.
	Pending []plan.UnprotectedSource `json:"pending,omitempty"`
	// NotChecked are the nodes of which it is not known what they keep.
	NotChecked []string `json:"not_checked,omitempty"`
	// Unused are the sources of a newest backup that are gone, or that no application uses any more.
	Unused []UnusedSource `json:"unused,omitempty"`
	// Blocked are the services that have no running task, because they lack something.
	Blocked []BlockedService `json:"blocked_services,omitempty"`
}

// UnusedSource is a volume or a directory that is only in a backup now, as far as applications go.
type UnusedSource struct {
	Source   string `json:"source"`    // such as volume.shop_pgdata
	Node     string `json:"node"`      // on which it was read
	Bytes    int64  `json:"bytes"`     // of its copy, before that was compressed
	BackupID string `json:"backup_id"` // that holds it
}

// Used returns what the applications use, for a configuration that has no backups yet. It is nil
// unless the swarm answers.
func Used(cfg *schema.Config, st *state.State, now time.Time) *Applications {
	c := cluster.Join(cfg, st)
	return used(c, c.DueBackups.Needs(now, nil), nil)
}

// used is Used where it is not known what the backups of the unknown blocks hold.
func used(c *cluster.Cluster, needs []*cluster.Need, unknown []string) *Applications {
	hasStorage := slices.ContainsFunc(c.Membership.Nodes, func(n *cluster.Node) bool { return n.Host.Storage != nil })
	if !c.Quorum.IsSwarmUsable() || !hasStorage && len(c.Observed.Swarm.Applications) == 0 {
		return nil
	}
	a := &Applications{NotChecked: c.Sources.Inventory().Unchecked}
	for _, p := range c.Sources.Protections(needs) {
		source := plan.UnprotectedSource{Source: p.ID(), Node: p.Node, Bytes: p.Bytes, Services: p.Services, Containers: p.Containers}
		switch {
		case p.IsUnprotected() && p.Unreadable == "":
			a.Unprotected = append(a.Unprotected, source)
		case p.Block == "" || slices.Contains(unknown, p.Block):
		case !p.IsHeld, p.Newest != nil && isRebuilt(p):
			a.Pending = append(a.Pending, source)
		}
	}
	return a
}

// isRebuilt reports whether the newest backup holds another image under the same tag.
func isRebuilt(p cluster.Protection) bool {
	held := p.Newest.Source(p.As).Image
	return held != nil && p.ImageID != "" && held.ID != p.ImageID
}

// unused returns the data of a block's newest backup that no application uses any more. What a node that
// was not checked may still use stays in the inventory.
func unused(c *cluster.Cluster, n *cluster.Need) (list []UnusedSource) {
	if n.Newest == nil {
		return nil
	}
	for _, d := range n.Newest.Data {
		if d.Missing || d.Kind == state.DataImage || c.Durability.IsDisposableCopy(d) {
			continue
		}
		if d.Found && !isInUse(c.Sources.Inventory(), d) || !d.Found && isGone(c.Membership, n, d) {
			list = append(list, UnusedSource{Source: d.ID(), Node: d.Node, Bytes: d.Bytes, BackupID: n.Newest.ID})
		}
	}
	return list
}

// isInUse reports whether applications use a found source, on whichever node.
func isInUse(inventory *applications.Inventory, d state.BackupData) bool {
	return slices.ContainsFunc(inventory.Sources, func(s applications.Source) bool {
		hasSameOwner := s.Owner != "" && s.Owner == state.SourceSubject(d.Name)
		return s.Kind == d.Kind && (s.Subject == d.Subject() || s.Subject == d.RestoredSubject() || hasSameOwner)
	})
}

// isGone reports whether the engine of its node says that it has no such declared volume.
func isGone(membership *cluster.Membership, n *cluster.Need, held state.BackupData) bool {
	return slices.ContainsFunc(n.Sources, func(s *cluster.Source) bool {
		isDeclaredVolume := s.ID() == held.ID() && !s.Found && s.Kind == state.DataVolume
		return isDeclaredVolume && membership.Node(s.Node) != nil && membership.Node(s.Node).Content(s) == cluster.ContentMissing
	})
}

// SizeOf returns the sum of the sizes that are known.
func SizeOf(list []plan.UnprotectedSource) (bytes int64) {
	for _, s := range list {
		bytes += s.Bytes
	}
	return bytes
}
