package forecast

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// newestCopy returns the newest live copy of a place that was read on a node. For "" it is the only live copy. It is nil for none.
func (w *World) newestCopy(p place, nodeID string) *cluster.BackupCopy {
	return w.cluster.History.NewestCopy(p.id(), func(d *state.BackupData) bool {
		return !d.IsLeftBehind && (d.NodeID == nodeID || nodeID == "" && d.NodeID != "" && !strings.Contains(d.Name, "@"))
	})
}

// copyToRestore returns the copy by which a service gets a place of its home back, or nil. Once the home is lost, the
// last good copy comes before a newer suspect one, as it does for -restore=latest.
func (w *World) copyToRestore(p place, home *Node) *cluster.BackupCopy {
	readOn := home.ID
	if strings.HasPrefix(readOn, emptiedID) {
		readOn = ""
	}
	newest := cmp.Or(w.newestCopy(p, readOn), w.formerCopy(p, home))
	if newest == nil || !home.isLost || !newest.Held.IsSuspect() {
		return newest
	}
	isGood := func(d *state.BackupData) bool {
		return !d.IsSuspect() && !d.IsLeftBehind && d.ID() == newest.Held.ID()
	}
	return cmp.Or(w.cluster.History.NewestCopy(p.id(), isGood), newest)
}

// deserted returns, in a recovery, the newest copy of a place if its service was away from it then. It is nil otherwise.
func (w *World) deserted(p place) *cluster.BackupCopy {
	if w.isSpared == nil {
		return nil
	}
	if c := w.newestCopy(p, ""); c != nil && c.Held.AwayOn != "" {
		return c
	}
	return nil
}

// formerCopy returns the newest copy of a place whose home has got it by a restore, or has another ID since. It is nil for none.
func (w *World) formerCopy(p place, home *Node) *cluster.BackupCopy {
	isHome := func(h cluster.Home) bool {
		return h.ID == p.id() && len(h.Hosts) == 1 && h.Hosts[0].NodeID == home.ID && !h.IsAccepted
	}
	if w.isSpared != nil || !slices.ContainsFunc(w.cluster.Homes.All(), isHome) {
		return nil
	}
	return w.newestCopy(p, "")
}

// nameAsBackedUp gives a node without a block the name that its block had. replaces goes by that name.
func (w *World) nameAsBackedUp(n *Node) {
	isIt := func(o state.BackupNode) bool { return o.NodeID == n.ID }
	if n.Declared != nil {
		return
	}
	if b := w.cluster.History.NewestBackup(func(b *state.Backup) bool { return slices.ContainsFunc(b.Nodes, isIt) }); b != nil {
		w.former(lists.Find(b.Nodes, isIt))
	}
}

// isOn reports whether a node's host is the machine on which the copy was read, or has got it by a restore since.
func isOn(c *cluster.BackupCopy, n *cluster.Node) bool {
	since := c.Backup.TakenAt.UTC().Truncate(time.Second).Format(state.IDTime)
	isRestored := func(r state.HostRestore) bool { return r.Phase == state.RestoreDone && r.ID >= since } // its ID begins with its time
	return c.Held.Machine != "" && c.Held.Machine == state.MachineMark(n.Host.MachineID) || slices.ContainsFunc(n.RestoresOf(c.Held.ID()), isRestored)
}
