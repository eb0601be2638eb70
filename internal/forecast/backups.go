package forecast

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// backupCopy is the copy of a place in a backup.
type backupCopy struct {
	backup *state.Backup
	held   *state.BackupData
}

// newestCopy returns the newest copy of a place that was read on a node. For "" it is the copy that was in use. It is nil for none.
func (w *World) newestCopy(p place, nodeID string) *backupCopy {
	return w.newestCopyThat(p, nodeID, func(*state.BackupData) bool { return true })
}

func (w *World) newestCopyThat(p place, nodeID string, counts func(*state.BackupData) bool) *backupCopy {
	find := func(b *state.Backup) *state.BackupData {
		return lists.Pointer(b.Data, func(d *state.BackupData) bool {
			isThere := d.NodeID == nodeID || nodeID == "" && d.NodeID != "" && !strings.Contains(d.Name, "@")
			return isThere && !d.Missing && p.liesIn(d.Kind, w.subjectOf(d)) && counts(d)
		})
	}
	b := w.newestBackup(func(b *state.Backup) bool { return find(b) != nil })
	if b == nil {
		return nil
	}
	return &backupCopy{b, find(b)}
}

func (w *World) newestBackup(has func(*state.Backup) bool) *state.Backup {
	if w.backups == nil {
		w.backups = new(w.cluster.Selector(w.cluster.UsedRepositories(), w.cluster.Observed.ObservedAt).WithPartial())
	}
	if c := w.backups.Likeliest(has); c != nil {
		return c.Backup
	}
	return nil
}

// subjectOf returns the volume's name or the path of a backup's source. Only its block has that of a declared one.
func (w *World) subjectOf(d *state.BackupData) string {
	if d.Found {
		return state.SourceSubject(d.Name)
	}
	if s := lists.Find(w.cluster.Sources, func(s *cluster.Source) bool { return !s.Found && s.ID() == d.ID() }); s != nil {
		return cmp.Or(s.Volume, s.Path)
	}
	return ""
}

// nameAsBackedUp gives a node without a block the name that its block had. replaces goes by that name.
func (w *World) nameAsBackedUp(n *Node) {
	isIt := func(o state.BackupNode) bool { return o.NodeID == n.ID }
	if n.Declared != nil {
		return
	}
	if b := w.newestBackup(func(b *state.Backup) bool { return slices.ContainsFunc(b.Nodes, isIt) }); b != nil {
		w.former(lists.Find(b.Nodes, isIt))
	}
}

// isOn reports whether a node's host is the machine on which the copy was read, or has got it by a restore since.
func (c *backupCopy) isOn(n *cluster.Node) bool {
	since := c.backup.TakenAt.UTC().Truncate(time.Second).Format(state.IDTime)
	isRestored := func(r state.HostRestore) bool { return r.Phase == state.RestoreDone && r.ID >= since } // its ID begins with its time
	return c.held.Machine != "" && c.held.Machine == state.MachineMark(n.Host.MachineID) || slices.ContainsFunc(n.RestoresOf(c.held.ID()), isRestored)
}

// strayed returns the places of a running task whose newest good copy is from another node, where no service uses them now.
// The swarm has started the task without them.
func (s *service) strayed(t *task) (from *Node, places []place) {
	w := s.world
	if t.was == nil || t.was.Declared == nil || s.Mode == state.ModeGlobal {
		return nil, nil
	}
	for _, p := range s.places(t.slot, t.was) {
		isGood := func(d *state.BackupData) bool { return !d.IsSuspect() }
		c, own := w.newestCopyThat(p, "", isGood), w.newestCopyThat(p, t.was.ID, isGood)
		if isOneOfSeveral := len(s.tasks) > 1 && own != nil; isOneOfSeveral && (c == nil || own.backup.ID > c.backup.ID) {
			continue // each replica has data of its own now
		}
		here := &state.BackupData{Node: t.was.Name, NodeID: t.was.ID, Machine: state.MachineMark(t.was.Declared.Host.MachineID)}
		if c == nil || c.held.SamePlace(here) || c.held.Empty() || c.isOn(t.was.Declared) || !c.isOf(s.application()) {
			continue
		}
		old := w.former(state.BackupNode{Name: c.held.Node, NodeID: c.held.NodeID})
		isInUse := slices.ContainsFunc(w.services, func(o *service) bool { return o.uses(p) && slices.Contains(o.nodesBefore(), old) })
		if !isInUse && !w.cluster.Observed.Swarm.Move.HasCarried(c.held.ID(), c.held.Node, t.was.Name) {
			from, places = old, append(places, p)
		}
	}
	return from, places
}

// isOf reports whether the copy may be of an application's data.
func (c *backupCopy) isOf(application string) bool {
	return c.held.Application == "" || c.held.Application == application || slices.Contains(c.held.OtherApplications, application)
}
