package forecast

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
)

// newestBackupOf returns the newest backup of a volume or directory that was read on the given node while it was in
// use. An empty nodeID matches any node, provided that the backup holds the data of only one node. It returns nil if no
// backup matches.
func (w *World) newestBackupOf(p dataLocation, nodeID string) *cluster.BackupCopy {
	return w.cluster.History.NewestCopy(p.sourceID(), func(d *state.BackupData) bool {
		if d.IsLeftBehind {
			return false
		}
		isOnlyCopy := d.NodeID != "" && !strings.Contains(d.Name, "@")
		return d.NodeID == nodeID || nodeID == "" && isOnlyCopy
	})
}

// backupToRestore returns the backup from which to restore the data that the home node had in p, or nil if there is
// none. If that node is lost, the last good backup is preferred to a newer suspect one, as with -restore=latest. An
// intact copy is preferred to a damaged one.
func (w *World) backupToRestore(p dataLocation, home *Node) *cluster.BackupCopy {
	readOn := home.ID
	if strings.HasPrefix(readOn, emptiedHomePlaceholderPrefix) {
		readOn = ""
	}
	newest := w.newestBackupOf(p, readOn)
	if newest == nil {
		newest = w.backupMadeOnPreviousHome(p, home)
	}
	if newest == nil {
		return nil
	}
	isSameSource := func(d *state.BackupData) bool { return !d.IsLeftBehind && d.ID() == newest.Data.ID() }
	if home.wasLostBeforeChanges && newest.Data.IsSuspect() {
		if good := w.cluster.History.BestCopy(p.sourceID(), restorepoint.UndoLoss, isSameSource); !good.Data.IsSuspect() {
			return good
		}
	}
	if newest.Backup.IsDamaged(newest.Data.ID()) {
		return w.cluster.History.BestCopy(p.sourceID(), restorepoint.Recovery, isSameSource)
	}
	return newest
}

// backupMadeWhileMisplaced returns the newest backup of a volume or directory if its service was running on another
// node when that backup was made. It returns nil otherwise, and always outside a recovery.
func (w *World) backupMadeWhileMisplaced(p dataLocation) *cluster.BackupCopy {
	if !w.isRecovery() {
		return nil
	}
	if c := w.newestBackupOf(p, ""); c != nil && c.Data.AwayOn != "" {
		return c
	}
	return nil
}

// backupMadeOnPreviousHome returns the newest backup of a volume or directory whose recorded home node is not the node
// that was backed up. That happens after a restore onto the home node, or after its node ID has changed. It returns nil
// if home is not the only recorded home, if no backup matches, and during a recovery.
func (w *World) backupMadeOnPreviousHome(p dataLocation, home *Node) *cluster.BackupCopy {
	isHome := func(h cluster.Home) bool {
		return len(h.Hosts) == 1 && h.Hosts[0].NodeID == home.ID && !h.IsAccepted
	}
	if w.isRecovery() || !slices.ContainsFunc(w.cluster.Homes.OfSource(p.sourceID()), isHome) {
		return nil
	}
	return w.newestBackupOf(p, "")
}

// adoptNameFromBackup renames an undeclared node to the name that its node block had in the newest backup. The replaces
// attribute refers to the node by that name.
func (w *World) adoptNameFromBackup(n *Node) {
	if n.Declared != nil {
		return
	}
	isSameNode := func(o state.BackupNode) bool { return o.NodeID == n.ID }
	listsNode := func(b *state.Backup) bool { return slices.ContainsFunc(b.Nodes, isSameNode) }
	if b := w.cluster.History.NewestUsableBackup(listsNode); b != nil {
		w.findOrAddFormerNode(lists.Find(b.Nodes, isSameNode))
	}
}

// hostHasBackedUpData reports whether a node's host has the backed-up data: either the backup was read on that machine,
// or the data has been restored to it since the backup.
func hostHasBackedUpData(c *cluster.BackupCopy, n *cluster.Node) bool {
	if c.Data.Machine != "" && c.Data.Machine == state.MachineMark(n.Host.MachineID) {
		return true
	}
	// The ID of a restore begins with its time.
	since := c.Backup.TakenAt.UTC().Truncate(time.Second).Format(state.IDTime)
	isRestored := func(r state.HostRestore) bool { return r.Phase == state.RestoreDone && r.ID >= since }
	return slices.ContainsFunc(n.RestoresOf(c.Data.ID()), isRestored)
}
