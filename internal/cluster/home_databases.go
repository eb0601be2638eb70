package cluster

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/internal/cluster/binding"
	"github.com/requeen/requeen/internal/state"
)

// NewestGoodCopyOn returns the newest good copy of a node's volume or directory, or else that of any node, or nil.
func (bh *BackupHistory) NewestGoodCopyOn(id string, n *Node) *BackupCopy {
	isOfNode := func(held *state.BackupData) bool { return isGoodCopy(held) && held.Node == n.Declared.Name }
	return cmp.Or(bh.NewestCopy(id, isOfNode), bh.NewestCopy(id, isGoodCopy))
}

// compareDatabase compares the listed files of a home's recorded directory with the database in its newest good backup.
func (f *homeFinder) compareDatabase(d serviceData, n *Node, files *state.DirectoryFiles) binding.DatabaseComparison {
	if IsRestorePending(f.Observed, d.sourceID) || f.Observed.Swarm.Move.IsOpen() { // they exchange the files themselves
		return binding.DatabaseComparison{}
	}
	isInAnyBackup := func(matches func(state.BackupData) bool) bool {
		return f.history.HasManifestOfSwarm(func(b *state.Backup) bool { return slices.ContainsFunc(b.Data, matches) })
	}
	hasInstance := func(held state.BackupData) bool {
		return slices.ContainsFunc(held.Instances, func(i state.Instance) bool { return slices.Contains(files.Instances, i.Mark) })
	}
	baseline := f.history.NewestGoodCopyOn(d.sourceID, n)
	if baseline == nil {
		return binding.DatabaseComparison{Presence: f.history.presenceOfBackedUpFiles(d.sourceID, files, nil)}
	}
	_, instances := filesAndDatabasesOfCopy(f.Declared, d.sourceID, baseline)
	// A member of a replicated database may have taken its identifier from a peer.
	if len(instances) == 0 || isInAnyBackup(func(held state.BackupData) bool { return hasInstance(held) && isGoodCopy(&held) }) {
		return binding.DatabaseComparison{Presence: state.Present}
	}
	return binding.DatabaseComparison{
		Presence:   f.history.presenceOfBackedUpFiles(d.sourceID, files, baseline),
		BackedUpAt: baseline.Data.TakenAt,
		MayBeRestored: isInAnyBackup(func(held state.BackupData) bool {
			return hasInstance(held) || held.Dump != nil && held.Dump.Service == d.service.Name
		}),
	}
}
