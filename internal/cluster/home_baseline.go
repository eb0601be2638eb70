package cluster

import (
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster/binding"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

// minBytesIndicatingLoss is the number of bytes that a directory must have lost before its size alone counts as a sign of
// lost data.
const minBytesIndicatingLoss = 1 << 20

func isGoodCopy(held *state.BackupData) bool { return !held.IsSuspect() && !held.IsLeftBehind }

// directoryCreatedAt returns when a volume or directory was created on the node, by this machine's clock, or the zero
// time if that is unknown.
func (n *Node) directoryCreatedAt(id string) time.Time {
	if d := n.Host.Storage.Directory(id); d != nil && !d.Identity.BornAt.IsZero() {
		return d.Identity.BornAt.Add(-n.Host.ClockSkew)
	}
	return time.Time{}
}

// CopyWithExpectedFiles returns the backed-up copy whose files the node's volume or directory is expected to have, or nil. A
// backup of that very directory proves nothing, so a copy from before the directory was created is preferred, unless an
// operator has accepted the loss.
func (bh *BackupHistory) CopyWithExpectedFiles(id string, n *Node) *BackupCopy {
	bornAt := n.directoryCreatedAt(id)
	isOfNode := func(held *state.BackupData) bool { return held.Node == n.Declared.Name || held.Shared }
	isOnlyCopy := func(held *state.BackupData) bool { return !strings.Contains(held.Name, "@") }
	for _, fits := range []func(*state.BackupData) bool{isOfNode, isOnlyCopy} {
		earlier := bh.NewestCopy(id, func(held *state.BackupData) bool {
			isBaseline := held.TakenAt.Before(bornAt) || !held.AcceptedAt.Before(bornAt)
			return isGoodCopy(held) && fits(held) && isBaseline
		})
		if earlier != nil {
			return earlier
		}
		newest := bh.NewestCopy(id, func(held *state.BackupData) bool { return isGoodCopy(held) && fits(held) })
		if newest != nil {
			return newest
		}
	}
	return nil
}

// presenceOfBackedUpFiles reports whether a directory has most of the files in a backed-up copy. It returns Present if no such
// copy exists. files is nil if the directory was not listed.
func (bh *BackupHistory) presenceOfBackedUpFiles(id string, files *state.DirectoryFiles, baseline *BackupCopy) state.Presence {
	isUnread := func(r state.Repository) bool { return r.Looked != state.Present }
	if baseline == nil && (len(bh.Observed.Repositories) == 0 || slices.ContainsFunc(bh.Observed.Repositories, isUnread)) {
		return state.Unknown
	}
	was, instances := filesAndDatabasesOfCopy(bh.Declared, id, baseline)
	switch {
	case was.Files == 0:
		return state.Present
	case files == nil:
		return state.Unknown
	case files.IsPartial: // the next backup notices a loss in a directory of this size
		return state.Present
	case files.IsBeforeBackups: // the copy was made of these files
		return state.Present
	}
	isBackedUp := func(i state.Instance) bool { return slices.Contains(files.Instances, i.Mark) }
	hasOtherDatabase := len(instances) > 0 && len(files.Instances) > 0 && !slices.ContainsFunc(instances, isBackedUp)
	lacksFiles := files.Count*2 < was.Files || files.Sample.Lacking(was.Sample)*2 > was.Sample.Len()
	lacksBytes := files.Bytes*2 < was.Bytes && was.Bytes-files.Bytes >= minBytesIndicatingLoss
	if hasOtherDatabase || lacksFiles || lacksBytes {
		return state.Absent
	}
	return state.Present
}

// filesAndDatabasesOfCopy returns the files and database instances that a backed-up copy has of the data with an ID, which may be
// a directory inside the copy. held may be nil.
func filesAndDatabasesOfCopy(cfg *schema.Config, id string, held *BackupCopy) (state.Lasting, []state.Instance) {
	if held == nil {
		return state.Lasting{}, nil
	}
	measured, instances := held.Data.Lasting, held.Data.Instances
	if inner, isInner := strings.CutPrefix(SourceFromID(id).Path, volumeOrPathOf(cfg, held.Data)+"/"); isInner {
		measured = lists.Find(held.Data.Owned, func(o state.OwnedPath) bool { return o.Path == inner }).Lasting
		instances = lists.Filter(instances, func(i state.Instance) bool { return state.IsPathWithin(i.Directory, "./"+inner) })
	}
	if measured == nil {
		return state.Lasting{}, nil
	}
	return *measured, instances
}

// IsCopiedByHand reports whether the volume or directory on n looks like a manual copy of the one on its data home,
// made after the last write to the home.
func (bh *BackupHistory) IsCopiedByHand(id string, home, n *Node) bool {
	if home == nil || n == nil || home.Host.Storage == nil {
		return false
	}
	here, left := n.Host.Storage.Directory(id), home.Host.Storage.Copy(id)
	if here == nil || here.Files == nil || !here.Files.IsCopied {
		return false
	}
	isCurrent := home.IsSeenWithoutFiles(id)
	if left != nil && !left.ChangedAt.IsZero() {
		isCurrent = here.Files.Bytes >= left.Bytes &&
			!left.ChangedAt.Add(-home.Host.ClockSkew).After(n.directoryCreatedAt(id))
	}
	return isCurrent && bh.presenceOfBackedUpFiles(id, here.Files, bh.NewestCopy(id, isGoodCopy)) == state.Present
}

// mayBeCopiedByHand is like IsCopiedByHand, but may also report true if the backups or the data home could not be
// compared.
func (bh *BackupHistory) mayBeCopiedByHand(id string, home, n *Node) bool {
	switch {
	case n == nil:
		return false
	case bh.repositoryOfUnlistableBlock() != "" && bh.NewestCopy(id, isGoodCopy) == nil:
		return true
	case home == nil || home.Host.Storage == nil:
		here := n.Host.Storage.Directory(id)
		return here != nil && here.Files != nil && here.Files.IsCopied
	}
	return bh.IsCopiedByHand(id, home, n)
}

// compareWithBackups compares a node's volume or directory with the backups. isRestored is true after a restore, which
// may have brought the node another node's copy.
func (f *homeFinder) compareWithBackups(d serviceData, n *Node, isRestored bool) binding.Comparison {
	files, baseline := &state.DirectoryFiles{}, f.history.CopyWithExpectedFiles(d.sourceID, n)
	if directory := n.Host.Storage.Directory(d.sourceID); directory != nil {
		files = directory.Files
	} else if n.ContentAt(SourceFromID(d.sourceID)) != ContentMissing {
		return binding.Comparison{}
	}
	c := binding.Comparison{
		BackedUpFiles:      f.history.presenceOfBackedUpFiles(d.sourceID, files, baseline),
		HadNoBackedUpFiles: backsUpFilesWithoutDump(f.Declared, d.service),
		AreBackupsUnlisted: f.history.repositoryOfUnlistableBlock() != "" && f.history.NewestCopy(d.sourceID, isGoodCopy) == nil,
	}
	if baseline == nil && isNewlyFilled(files) {
		if dump := f.DumpOfFormerDirectory(d.service.Name, d.sourceID, n); dump != nil {
			c.BackedUpFiles, c.BackedUpAt = state.Absent, dump.Data.TakenAt
		}
	}
	isOfFormerDirectory := baseline != nil && baseline.Data.TakenAt.Before(n.directoryCreatedAt(d.sourceID))
	if isOfFormerDirectory {
		c.HadNoBackedUpFiles = baseline.Data.Empty()
	}
	isLocal := func(held *state.BackupData) bool { return isGoodCopy(held) && !held.Shared }
	c.IsShareWithHomeFiles = n.networkShareOf(d.sourceID) != "" &&
		f.history.presenceOfBackedUpFiles(d.sourceID, files, f.history.NewestCopy(d.sourceID, isLocal)) == state.Present
	isOfNode := func(held *state.BackupData) bool { return isGoodCopy(held) && held.Node == n.Declared.Name }
	if newest := f.history.NewestCopy(d.sourceID, isOfNode); newest != nil {
		c.BackedUpAt = newest.Data.TakenAt
		c.MatchesLastGoodBackup = f.history.presenceOfBackedUpFiles(d.sourceID, files, newest) == state.Present
	} else if isRestored && baseline != nil {
		c.BackedUpAt = baseline.Data.TakenAt
	}
	return c
}

// haveNeverHadFiles reports whether the copies on the hosts are empty, and no backup shows that they ever had files.
// This must hold for all volumes and directories of the same tasks, since they stay on one node together.
func (f *homeFinder) haveNeverHadFiles(d serviceData, hosts []state.HomeHost) bool {
	hasFiles := func(held *state.BackupData) bool { return !held.Empty() && !held.IsLeftBehind }
	all := f.dataEligibleForHome(d.service)
	own := lists.Find(all, func(o serviceData) bool { return o.sourceID == d.sourceID })
	return !slices.ContainsFunc(all, func(o serviceData) bool {
		mayHaveFiles := func(host state.HomeHost) bool {
			n := f.membership.NodeOfHost(host)
			return n == nil || !state.IsCopyKnownEmpty(n.Host.Storage, o.sourceID)
		}
		if !slices.Equal(o.assignedHosts, own.assignedHosts) {
			return false
		}
		return slices.ContainsFunc(hosts, mayHaveFiles) || f.history.NewestCopy(o.sourceID, hasFiles) != nil
	})
}
