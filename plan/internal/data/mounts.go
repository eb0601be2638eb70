package data

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

const makeMountsTimeout = 15 * time.Minute

// mountWithoutData is a bind mount that was excluded from a backup or is given up, with the node on which it belongs now.
type mountWithoutData struct {
	state.ExcludedPath
	node      *cluster.Node
	isGivenUp bool
	parents   []state.Parent // the directories above it that root does not own
}

// mountsWithoutData returns the bind mounts that were excluded from the backup of r, whose nodes are reachable, and which
// -exclude does not name, followed by those that are given up.
func (p *Planner) mountsWithoutData(r Restore) (list []mountWithoutData) {
	for _, e := range r.From.Backup.Excluded {
		n := p.Cluster.Membership.Successor(e.Node, e.NodeID)
		if isReachableAndIdentified(n) &&
			!state.AnyPatternMatchesID(p.In.Exclude, state.DataDirectory+"."+state.DiscoveredSourceName(e.Path, e.Node)) {
			list = append(list, mountWithoutData{ExcludedPath: e, node: n})
		}
	}
	return append(list, p.givenUpMounts(r)...)
}

// isReachableAndIdentified reports whether n is not nil, its host answered, and its identity is not in doubt.
func isReachableAndIdentified(n *cluster.Node) bool {
	return n != nil && n.Doubt == nil && n.Host.Looked == state.Present
}

// mayBeMissing reports whether the path was observed to be missing, or was not observed and the node is a new machine.
func (e mountWithoutData) mayBeMissing() bool {
	content := e.node.ContentAt(&cluster.Source{Kind: state.DataDirectory, Path: e.Path})
	isNewHost := e.Machine != state.MachineMark(e.node.Host.MachineID)
	return content == cluster.ContentMissing || content == cluster.ContentUnknown && isNewHost
}

// mayBeInside reports whether the excluded path, or the target of its symbolic link, may be inside the restored source d.
func (e mountWithoutData) mayBeInside(d RestoredSource) bool {
	holds := func(dir string) bool {
		return dir != "" && (state.IsPathWithin(e.Path, dir) || state.IsPathWithin(e.RealPath(), dir))
	}
	return d.Node == e.node && (holds(d.Destination.Path) || holds(d.BackupRecord.RealPath()))
}

// addStepsCreatingMissingMounts adds steps that create the directories and volumes which applications mount but no restored data
// provides. It is called once with a nil after, before any source is restored, and then after each source. rest lists
// the sources that are restored later. No directory is created inside them yet, because they would then look as if they
// had data.
func (p *Planner) addStepsCreatingMissingMounts(r Restore, after *RestoredSource, rest []RestoredSource) {
	if after == nil {
		p.addStepsCreatingShareVolumes(r)
	}
	p.addStepsCreatingEmptyDirectories(r, func(e mountWithoutData) bool {
		switch {
		case slices.ContainsFunc(rest, e.mayBeInside):
			return false
		case after != nil:
			return e.mayBeInside(*after) && (r.ReplacesExistingData || e.mayBeMissing())
		}
		place := &cluster.Source{Kind: state.DataDirectory, Path: e.Path}
		isMounted := slices.ContainsFunc(r.Containers, func(c Container) bool {
			return c.Node == e.node && anyMountUses(c.BackupRecord.Mounts, place)
		})
		isMounted = isMounted || slices.ContainsFunc(r.Target.Services, func(a state.Application) bool {
			return slices.Contains(r.ExtraWorkloadsToAwait.Services, a.Name) && ServiceMountsAsData(&a, place)
		})
		isWholeSwarm := r.Purpose == PurposeRecovery || r.Purpose == PurposeContinuation
		return (isWholeSwarm || isMounted || e.isGivenUp) && e.mayBeMissing()
	})
}

// addStepsCreatingEmptyDirectories adds steps that create the chosen directories, empty. A file only gets
// a hazard, because an empty file could start its application without settings or passwords.
func (p *Planner) addStepsCreatingEmptyDirectories(r Restore, chosen func(mountWithoutData) bool) {
	list := lists.Filter(p.mountsWithoutData(r), chosen)
	for _, group := range words.GroupBy(list, func(e mountWithoutData) string {
		return fmt.Sprint(e.node.Declared.Name, e.isGivenUp)
	}) {
		n, lack := group[0].node, "Backup "+r.From.Backup.ID+" excludes"
		reason := "Creates the excluded %s %s on %s: empty, with the original owner and mode"
		if group[0].isGivenUp {
			lack, reason = "You gave up", "Creates the empty %s %s on %s. The owner is root, and the mode "+givenUpDirectoryMode
		}
		var directories []state.ExcludedPath
		var paths, files []string
		for _, e := range group {
			if e.File {
				files = append(files, e.Path)
			} else {
				for _, parent := range e.parents {
					directories = append(directories, state.ExcludedPath{Path: parent.Path, Owner: parent.Owner, Mode: parent.Mode})
				}
				directories = append(directories, e.ExcludedPath)
				paths = append(paths, e.Path)
			}
		}
		if len(files) > 0 {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{
				Code: diag.DataNotHeld,
				Node: n.Declared.Name,
				Text: fmt.Sprintf("%s the %s %s. No empty file is made in its place.",
					lack, words.Plural(len(files), "file", "files"), words.List(files)),
				Remedy: fmt.Sprintf("A service that mounts a missing file does not start. "+
					"Put the %s on %s yourself.", words.Plural(len(files), "file", "files"), n.Declared.Name),
			}.AsTask(document.TaskRequired))
		}
		if len(directories) > 0 {
			id := p.AddRestoreStep(n, document.MakeMounts, document.Safe, makeMountsTimeout,
				document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID},
				reason, words.Plural(len(paths), "directory", "directories"), words.Few(paths, 8), n.Declared.Name)
			p.Plan.Steps[id-1].Excluded = directories
		}
	}
}

// isRecreatedEmpty reports whether dir was excluded from the backup or is given up, so that a recovery recreates it empty.
func (p *Planner) isRecreatedEmpty(r Restore, dir string) bool {
	return slices.ContainsFunc(p.mountsWithoutData(r), func(e mountWithoutData) bool {
		return !e.File && state.MountSourceMatches(dir, e.Path)
	})
}

// isSeparateMountBelow reports whether the source inner is on another file system that is mounted below d. A restore of
// d does not move such a mount.
func (d RestoredSource) isSeparateMountBelow(inner *cluster.Source) bool {
	storage := d.Node.Host.Storage
	if storage == nil {
		return false
	}
	outer, below := storage.Path(d.Destination.Path), storage.Path(inner.Path)
	if outer == nil || below == nil {
		return false
	}
	return below.Mount != outer.Mount && state.IsPathWithin(below.Mount, outer.Real)
}

// hasDataAtSymlinkTarget reports whether there is data at the path to which the source's symbolic links pointed. A
// restore recreates those links.
func (d RestoredSource) hasDataAtSymlinkTarget() bool {
	return len(d.BackupRecord.Links()) > 0 &&
		d.Node.ContentAt(&cluster.Source{Kind: state.DataDirectory, Path: d.BackupRecord.RealPath()}) == cluster.ContentData
}

// nodesNeedingShare returns the node that restores d, followed by the new hosts of the other nodes that used d through
// a network share.
func (p *DestinationResolver) nodesNeedingShare(d RestoredSource) []*cluster.Node {
	return append([]*cluster.Node{d.Node},
		slices.DeleteFunc(p.newHostsNeedingShare(d.BackupRecord), func(n *cluster.Node) bool { return n == d.Node })...)
}

// newHostsNeedingShare returns the reachable new hosts that replace the nodes which used held through a network share.
func (p *DestinationResolver) newHostsNeedingShare(held state.BackupData) (nodes []*cluster.Node) {
	if held.Layout == nil {
		return nil
	}
	for _, name := range held.Layout.Nodes {
		if n := p.Cluster.Membership.Successor(name, ""); isReachableAndIdentified(n) && n.Fresh() {
			nodes = lists.AppendIfAbsent(nodes, n)
		}
	}
	return nodes
}

// unmountedShareRefusals returns a refusal for each source in list whose network share is not mounted on a host that
// needs it. The data would land on a local disk, and each node's applications would work with a separate, outdated
// copy.
func (p *DestinationResolver) unmountedShareRefusals(list []RestoredSource) (refusals []sourceRefusal) {
	for _, d := range list {
		refusals = append(refusals, unmountedShareRefusal(d.BackupRecord, p.nodesNeedingShare(d))...)
	}
	return refusals
}

// RefuseUnmountedShares returns a refusal if any of hosts has not mounted the network share of a wanted source that its
// predecessor used. Otherwise it returns nil.
func (p *DestinationResolver) RefuseUnmountedShares(
	b *state.Backup, wanted func(id string) bool, hosts []*cluster.Node,
) *cluster.Unmet {
	var refusals []sourceRefusal
	for _, held := range b.Data {
		if wanted(held.ID()) {
			refusals = append(refusals, unmountedShareRefusal(held, p.newHostsNeedingShareAmong(held, hosts))...)
		}
	}
	if len(refusals) == 0 {
		return nil
	}
	return p.mergeRefusals(b, refusals)
}

func (p *DestinationResolver) newHostsNeedingShareAmong(held state.BackupData, hosts []*cluster.Node) []*cluster.Node {
	return lists.Filter(p.newHostsNeedingShare(held), func(n *cluster.Node) bool { return slices.Contains(hosts, n) })
}

// unmountedShareRefusal returns one refusal if held was on a network share that some of the nodes have not mounted, and
// otherwise nil.
func unmountedShareRefusal(held state.BackupData, nodes []*cluster.Node) []sourceRefusal {
	dir := held.RealPath()
	if !held.Shared || dir == "" {
		return nil
	}
	share, point := describeShare(held)
	lacking := lists.Filter(nodes, func(n *cluster.Node) bool { return isShareUnmounted(n, dir, point) })
	if len(lacking) == 0 {
		return nil
	}
	names := cluster.Names(lacking)
	link, local := "", point
	if !state.IsPathWithin(dir, point) { // The backup records only symbolic links that root owns.
		link, local = ", and recreate the symbolic link through which "+dir+" pointed into the share", dir
	}
	return []sourceRefusal{{
		sourceID: held.ID(),
		code:     diag.DataUnfit,
		node:     lacking[0].Declared.Name,
		reason:   fmt.Sprintf("%s was on a network share that is not mounted on %s", held.ID(), names),
		remedy: fmt.Sprintf("Mount %s at %s on %s%s. If the share is lost for good, use the local disk instead. "+
			"On that host: mkdir -p %[5]s && mount --bind %[5]s %[5]s.",
			share, point, names, link, words.Argument(local)),
	}}
}

// describeShare returns a description of the network share that held was on, and its mount point. If they are
// unknown, it returns "a share" and the source's own directory.
func describeShare(held state.BackupData) (share, point string) {
	if held.Layout == nil && held.File {
		return "a share", path.Dir(held.RealPath())
	}
	if held.Layout == nil {
		return "a share", held.RealPath()
	}
	kind, rest, _ := strings.Cut(held.Layout.Server, " ")
	source, directory, _ := strings.Cut(rest, " /")
	share = "the " + strings.TrimPrefix(kind, "fuse.") + " share " + source
	if directory != "" {
		share += " (its directory /" + directory + ")"
	}
	return share, cmp.Or(held.Layout.Mount, held.RealPath())
}

// sharedCopiesAtSamePath returns the sources of b that other nodes had on a network share at the same path as held. It
// returns nil unless held is a discovered source from a host's local disk.
func sharedCopiesAtSamePath(b *state.Backup, held state.BackupData) []state.BackupData {
	if held.Shared || !held.Found || held.RealPath() == "" {
		return nil
	}
	return lists.Filter(b.Data, func(other state.BackupData) bool {
		return other.Shared && !other.Missing && other.RealPath() == held.RealPath()
	})
}

// shareServerAt returns the server of the network share that holds path on node n now, or "" if none is known. n may be
// nil.
func shareServerAt(n *cluster.Node, path string) string {
	if n == nil {
		return ""
	}
	return state.ObservedShareServer(n.Host.Storage, path)
}

// wouldRestoreLocalCopyOntoShare reports whether held, a copy from a host's local disk, would be restored onto a network share of
// which the backup has a separate copy.
func (p *DestinationResolver) wouldRestoreLocalCopyOntoShare(b *state.Backup, held state.BackupData) bool {
	return slices.ContainsFunc(sharedCopiesAtSamePath(b, held), func(share state.BackupData) bool {
		wasNamedAlone := cluster.IsRestorePending(p.Cluster.Observed, held.ID()) &&
			!cluster.IsRestorePending(p.Cluster.Observed, share.ID())
		if wasNamedAlone || !p.IsSourceSelectable(b, share) {
			return false
		}
		place, _ := p.Cluster.Locator.CurrentLocationOf(b, held)
		server := shareServerAt(p.Cluster.Membership.Node(place.Node), held.RealPath())
		return server != "" && (share.Layout == nil || share.Layout.Server == server)
	})
}

// pathIfShareMountIsMissing returns the path of d if other nodes had a network share mounted at that path, and the node of d has
// none there now. Otherwise it returns "".
func pathIfShareMountIsMissing(b *state.Backup, d RestoredSource) string {
	if len(sharedCopiesAtSamePath(b, d.BackupRecord)) == 0 || shareServerAt(d.Node, d.BackupRecord.RealPath()) != "" {
		return ""
	}
	return d.BackupRecord.RealPath()
}

// isShareUnmounted reports whether node n was observed to have no network share at dir, and no other file system
// mounted in its place at point.
func isShareUnmounted(n *cluster.Node, dir, point string) bool {
	if n.Host.Storage == nil || n.Host.Storage.Path(dir) == nil {
		return false
	}
	at := n.Host.Storage.Path(dir)
	isMounted := at.Mount != "" && (state.IsPathWithin(at.Mount, point) || at.Mount == at.Real)
	return at.Server == "" && !isMounted
}

// addStepsCreatingShareVolumes adds steps that create the volumes which refer to a network share on the other nodes that used
// them. Docker would otherwise create an empty local volume of that name.
func (p *Planner) addStepsCreatingShareVolumes(r Restore) {
	for _, d := range r.Sources {
		p.addSharedVolumeSteps(r, d.BackupRecord, &d.Destination, p.Places.nodesNeedingShare(d)[1:])
	}
}

func (p *Planner) addSharedVolumeSteps(r Restore, held state.BackupData, place *cluster.Source, nodes []*cluster.Node) {
	for _, n := range nodes {
		if !held.Shared || place.Volume == "" || n.ContentAt(place) == cluster.ContentData {
			continue
		}
		payload := document.DataRestore{
			ID:     r.ID,
			Backup: backupActuallyStoringSource(r.From.Backup, held).ID,
		}
		id := p.AddRestoreStep(n, document.MakeMounts, document.Safe, makeMountsTimeout, payload,
			"Creates volume %q on %s. Its data is on a network share", place.Volume, n.Declared.Name)
		p.Plan.Steps[id-1].Repository, p.Plan.Steps[id-1].SharedVolume = p.Places.LendingBackupByID(r.From,
			held.Earlier).Repository, held.ID()
	}
}
