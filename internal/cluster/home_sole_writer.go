package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/placement"
	"github.com/requeen/requeen/internal/state"
)

// The swarm removes a task's container when the service is removed or scaled down. Then nothing shows who has written
// to a host's directory. So each backup notes whether anything but the service has put files there, such as rsync.

// taskOverlap is how long a task usually goes on writing after its successor's container was created. Docker's default
// stop grace period is ten seconds.
const taskOverlap = 30 * time.Second

// SoleWriterAt returns the value of state.BackupData.SoleWriterAt for a new backup of a source.
func (c *Cluster) SoleWriterAt(d *Source) time.Time {
	if d.Path == "" {
		return time.Time{}
	}
	id := d.Kind + "." + state.SourceName(d.Path, "")
	homes := lists.Filter(c.Homes(), func(h Home) bool { return h.ID == id })
	isUnsettled := slices.ContainsFunc(homes, func(h Home) bool { return h.IsUndecided })
	for _, n := range c.Nodes {
		isExplained := func(h Home) bool { return c.hasWrittenCopy(h, n) }
		switch {
		case n.HasNoCopy(id), slices.ContainsFunc(homes, isExplained):
		case n.Content(PlaceNamed(id)) == ContentUnknown:
			isUnsettled = true
		default:
			return time.Time{}
		}
	}
	if isUnsettled {
		return c.newestCopyOfDirectory(id).Held.SoleWriterAt
	}
	return c.Observed.ObservedAt.UTC()
}

// hasWrittenCopy reports whether a node's copy is the work of a home's service: the service uses that copy, or the
// copy has not changed since the service left.
func (c *Cluster) hasWrittenCopy(h Home, n *Node) bool {
	changedAt := cmp.Or(n.Host.Storage.Copy(h.ID), &state.LocalCopy{}).ChangedAt
	isUnchanged := !changedAt.Add(-n.Host.ClockSkew).After(h.ReviewedAt)
	return c.isAmong(n, slices.Concat(h.KnownWriters(), h.Away)) || c.isAmong(n, h.Others) && isUnchanged
}

// newestCopyOfDirectory returns a directory in the newest backup that has it as a source, or an empty copy.
func (c *Cluster) newestCopyOfDirectory(id string) *BackupCopy {
	path := PlaceNamed(id).Path
	newest := c.NewestCopy(id, func(held *state.BackupData) bool { return c.subjectOf(held) == path })
	return cmp.Or(newest, &BackupCopy{Backup: &state.Backup{}, Held: &state.BackupData{}})
}

// isSoleWriter reports whether only the service had written to a node's directory before a time, and may have been on
// that node at that time.
func (f *homeFinder) isSoleWriter(d serviceData, n *Node, writtenAt time.Time) bool {
	newest := f.newestCopyOfDirectory(d.id)
	isNode := func(o state.BackupNode) bool { return o.Name == n.Declared.Name }
	wasSoleWriter := !newest.Held.SoleWriterAt.IsZero() && slices.ContainsFunc(newest.Backup.Nodes, isNode)
	hasStayedOn := func(other *Node) bool {
		return slices.ContainsFunc(other.containersMounting(PlaceNamed(d.id)), func(o state.LocalContainer) bool {
			predecessorEndedBy := o.CreatedAt.Add(taskOverlap - other.Host.ClockSkew)
			return o.Service == d.service.Name && o.Running && predecessorEndedBy.Before(writtenAt)
		})
	}
	isFirstWrite := wasSoleWriter && writtenAt.After(newest.Held.SoleWriterAt)
	return isFirstWrite && !f.wasKeptFrom(d, n, writtenAt) && !slices.ContainsFunc(f.Nodes, hasStayedOn)
}

// wasKeptFrom reports whether the constraints of a service have kept it from a node since a time. An update or a
// recovery may have changed them. Constraints on labels count only if the node has not been updated either.
func (f *homeFinder) wasKeptFrom(d serviceData, n *Node, since time.Time) bool {
	if n.Entry == nil {
		return false
	}
	stoppedAt := since.Add(-shutdownTime)
	hasSameLabels := !n.Entry.ChangedAt.IsZero() && n.Entry.ChangedAt.Before(stoppedAt)
	isLasting := func(constraint string) bool { return hasSameLabels || placement.Parse(constraint).Label() == "" }
	isExcluded := slices.ContainsFunc(placement.Unfulfilled(n.Entry, d.service.Constraints), isLasting)
	isUpdated := d.service.UpdatedAt.After(stoppedAt)
	isRecovered := f.Observed.Swarm.Epoch > since.UTC().Format(state.IDTime) // an epoch's name begins with its time
	return isExcluded && !isUpdated && !isRecovered
}
