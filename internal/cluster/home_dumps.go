package cluster

import (
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
	"github.com/requeen/requeen/internal/state"
)

// A database may be backed up only as a dump. No backup then has files to compare with a new directory, so the dump
// shows that the former directory had data.

// DumpOfFormerDirectory returns the newest good dump of the database that a service keeps in a volume or directory, from
// before the node's current directory was created. It returns nil if there is none. n may be nil.
func (dh *DataHomes) DumpOfFormerDirectory(service, id string, n *Node) *BackupCopy {
	if n == nil || !dh.holdsDatabaseOf(service, id, n) {
		return nil
	}
	bornAt := n.directoryCreatedAt(id)
	find := func(b *state.Backup) *state.BackupData {
		return lists.FindPointer(b.Data, func(held *state.BackupData) bool {
			isOfService := held.Dump != nil && held.Dump.Service == service && !held.Missing
			return isOfService && isGoodCopy(held) && held.TakenAt.Before(bornAt)
		})
	}
	point := dh.history.Choose(restorepoint.Of(restorepoint.Source{CopyIn: find}, restorepoint.Newest))
	if point.Backup == nil {
		return nil
	}
	return &BackupCopy{point.Backup, point.Copy}
}

// holdsDatabaseOf reports whether a volume or directory on a node is the only one of a service, or is seen to have the
// files of a database.
func (dh *DataHomes) holdsDatabaseOf(service, id string, n *Node) bool {
	if d := n.Host.Storage.Directory(id); d != nil && d.Files != nil && len(d.Files.Instances) > 0 {
		return true
	}
	a := dh.workloads.ServiceByName(service)
	return a != nil && lists.Count(a.Mounts, MayHoldNodeLocalData) == 1
}

// isNewlyFilled reports whether a directory is known to be no copy of an earlier one. files is nil if it was not listed.
func isNewlyFilled(files *state.DirectoryFiles) bool {
	return files != nil && !files.IsCopied && !files.IsPartial
}
