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

// excluded is a bind mount that a backup leaves out, with the node that it belongs on now.
type excluded struct {
	state.ExcludedPath
	node *cluster.Node
}

// excludedOf returns those of a restore's backup whose nodes can be reached.
func (p *Planner) excludedOf(r Restore) (list []excluded) {
	for _, e := range r.From.Backup.Excluded {
		n := p.Cluster.Membership.Successor(e.Node, e.NodeID)
		if isInReach(n) && !state.NamedBy(p.In.Exclude, state.DataDirectory+"."+state.SourceName(e.Path, e.Node)) {
			list = append(list, excluded{e, n})
		}
	}
	return list
}

func isInReach(n *cluster.Node) bool {
	return n != nil && n.Doubt == nil && n.Host.Looked == state.Present
}

// mayBeMissing reports whether the node is seen to lack the path, or is a new host of which that is not known.
func (e excluded) mayBeMissing() bool {
	content := e.node.Content(&cluster.Source{Kind: state.DataDirectory, Path: e.Path})
	isNewHost := e.Machine != state.MachineMark(e.node.Host.MachineID)
	return content == cluster.ContentMissing || content == cluster.ContentUnknown && isNewHost
}

// liesIn reports whether the path, or a link to it, may lie in restored data.
func (e excluded) liesIn(d Restored) bool {
	holds := func(dir string) bool {
		return dir != "" && (state.Within(e.Path, dir) || state.Within(e.RealPath(), dir))
	}
	return d.Node == e.node && (holds(d.Place.Path) || holds(d.Held.RealPath()))
}

// mountSteps make what applications mount and no data fill. They come after the restore of one source, or
// with nil before all. rest are the sources that follow, which a directory made in them would make look filled.
func (p *Planner) mountSteps(r Restore, after *Restored, rest []Restored) {
	if after == nil {
		p.sharedVolumeSteps(r)
	}
	p.excludedSteps(r, func(e excluded) bool {
		switch {
		case slices.ContainsFunc(rest, e.liesIn):
			return false
		case after != nil:
			return e.liesIn(*after) && (r.Replace || e.mayBeMissing())
		}
		place := &cluster.Source{Kind: state.DataDirectory, Path: e.Path}
		isMounted := slices.ContainsFunc(r.Containers, func(c Container) bool { return c.Node == e.node && mounts(c.Held.Mounts, place) })
		isMounted = isMounted || slices.ContainsFunc(r.To.Services, func(a state.Application) bool {
			return slices.Contains(r.Wait.Services, a.Name) && UsesAsData(&a, place)
		})
		return (r.Purpose == Recovery || r.Purpose == Continuation || isMounted) && e.mayBeMissing()
	})
}

// excludedSteps make the chosen directories, empty. A file is only named: an empty one could start its
// application with no settings or no passwords.
func (p *Planner) excludedSteps(r Restore, chosen func(excluded) bool) {
	for _, group := range words.Alike(lists.Filter(p.excludedOf(r), chosen), func(e excluded) string { return e.node.Declared.Name }) {
		n := group[0].node
		var directories []state.ExcludedPath
		var paths, files []string
		for _, e := range group {
			if e.File {
				files = append(files, e.Path)
			} else {
				directories, paths = append(directories, e.ExcludedPath), append(paths, e.Path)
			}
		}
		if len(files) > 0 {
			p.Plan.Hazards = append(p.Plan.Hazards, document.Hazard{Code: diag.DataNotHeld, Node: n.Declared.Name,
				Text:   fmt.Sprintf("Backup %s excludes the %s %s. No empty file is made in its place.", r.From.Backup.ID, words.Plural(len(files), "file", "files"), words.List(files)),
				Remedy: fmt.Sprintf("A service that mounts a missing file does not start. Put the %s on %s yourself.", words.Plural(len(files), "file", "files"), n.Declared.Name)}.AsTask(document.TaskRequired))
		}
		if len(directories) > 0 {
			id := p.Step(n, document.MakeMounts, document.Safe, makeMountsTimeout, document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID},
				"Makes the excluded %s %s on %s: empty, with the former owner and mode", words.Plural(len(paths), "directory", "directories"), words.Few(paths, 8), n.Declared.Name)
			p.Plan.Steps[id-1].Excluded = directories
		}
	}
}

// isMadeEmpty reports whether a recovery makes a directory again, without its content.
func (p *Planner) isMadeEmpty(r Restore, dir string) bool {
	return slices.ContainsFunc(p.excludedOf(r), func(e excluded) bool { return !e.File && state.SourceMatches(dir, e.Path) })
}

// leavesMounted reports whether another source is a file system below this one, which a restore does not move.
func (d Restored) leavesMounted(inner *cluster.Source) bool {
	storage := d.Node.Host.Storage
	if storage == nil {
		return false
	}
	outer, below := storage.Path(d.Place.Path), storage.Path(inner.Path)
	return outer != nil && below != nil && below.Mount != outer.Mount && state.Within(below.Mount, outer.Real)
}

// hasDataAtTarget reports whether something lies where a source's links led, which a restore makes again.
func (d Restored) hasDataAtTarget() bool {
	return len(d.Held.Links()) > 0 && d.Node.Content(&cluster.Source{Kind: state.DataDirectory, Path: d.Held.RealPath()}) == cluster.ContentData
}

// sharers returns the node that restores a source on a share, and the new hosts of the other nodes that used it.
func (p *Places) sharers(d Restored) []*cluster.Node {
	return append([]*cluster.Node{d.Node}, slices.DeleteFunc(p.newSharers(d.Held), func(n *cluster.Node) bool { return n == d.Node })...)
}

// newSharers returns the new hosts of the nodes that used a source on a share.
func (p *Places) newSharers(held state.BackupData) (nodes []*cluster.Node) {
	if held.Layout == nil {
		return nil
	}
	for _, name := range held.Layout.Nodes {
		if n := p.Cluster.Membership.Successor(name, ""); isInReach(n) && n.Fresh() {
			nodes = lists.AppendNew(nodes, n)
		}
	}
	return nodes
}

// shareRefusals name the shares that hosts have not mounted. Their data would land on a local disk, where the
// applications would work with an old copy, each node with its own.
func (p *Places) shareRefusals(list []Restored) (refusals []dataRefusal) {
	for _, d := range list {
		refusals = append(refusals, shareRefusal(d.Held, p.sharers(d))...)
	}
	return refusals
}

// UnmountedShares names the shares of the wanted sources that some of the hosts used and have not mounted, nil for none.
func (p *Places) UnmountedShares(b *state.Backup, wanted func(id string) bool, hosts []*cluster.Node) *cluster.Unmet {
	var refusals []dataRefusal
	for _, held := range b.Data {
		if wanted(held.ID()) {
			refusals = append(refusals, shareRefusal(held, p.sharersAmong(held, hosts))...)
		}
	}
	if len(refusals) == 0 {
		return nil
	}
	return p.refusedData(b, refusals)
}

func (p *Places) sharersAmong(held state.BackupData, hosts []*cluster.Node) []*cluster.Node {
	return lists.Filter(p.newSharers(held), func(n *cluster.Node) bool { return slices.Contains(hosts, n) })
}

// shareRefusal returns one refusal if a source lay on a share that some of the nodes have not mounted, else none.
func shareRefusal(held state.BackupData, nodes []*cluster.Node) []dataRefusal {
	dir := held.RealPath()
	if !held.Shared || dir == "" {
		return nil
	}
	share, point := shareOf(held)
	lacking := lists.Filter(nodes, func(n *cluster.Node) bool { return lacksShare(n, dir, point) })
	if len(lacking) == 0 {
		return nil
	}
	names, link, local := cluster.Names(lacking), "", point
	if !state.Within(dir, point) { // the backup records only root's links
		link, local = ", and make the link by which "+dir+" led into it", dir
	}
	return []dataRefusal{{id: held.ID(), code: diag.DataUnfit, node: lacking[0].Declared.Name,
		reason: fmt.Sprintf("%s lay on a share that is not mounted on %s", held.ID(), names),
		remedy: fmt.Sprintf("Mount %s at %s on %s%s. If it is lost for good, type there to use the local disk: mkdir -p %[5]s && mount --bind %[5]s %[5]s.",
			share, point, names, link, words.Argument(local))}}
}

// shareOf returns the words for a source's share, and its mount point. Older backups record neither.
func shareOf(held state.BackupData) (share, point string) {
	if held.Layout == nil && held.File {
		return "a share", path.Dir(held.RealPath())
	}
	if held.Layout == nil {
		return "a share", held.RealPath()
	}
	kind, rest, _ := strings.Cut(held.Layout.Server, " ")
	source, directory, _ := strings.Cut(rest, " /")
	if share = "the " + strings.TrimPrefix(kind, "fuse.") + " share " + source; directory != "" {
		share += " (its directory /" + directory + ")"
	}
	return share, cmp.Or(held.Layout.Mount, held.RealPath())
}

// sharesAt returns the shares that other nodes had mounted at the path of a copy from a host's own disk.
func sharesAt(b *state.Backup, held state.BackupData) []state.BackupData {
	if held.Shared || !held.Found || held.RealPath() == "" {
		return nil
	}
	return lists.Filter(b.Data, func(other state.BackupData) bool {
		return other.Shared && !other.Missing && other.RealPath() == held.RealPath()
	})
}

// shareUnder returns the share on which a path of a node lies now, "" if none is known.
func shareUnder(n *cluster.Node, path string) string {
	if n == nil || n.Host.Storage == nil {
		return ""
	}
	return cmp.Or(n.Host.Storage.Path(path), &state.LocalPath{}).Server
}

// wouldReplaceShare reports whether a copy from a host's own disk would land on a share that the backup has a copy of, too.
func (p *Places) wouldReplaceShare(b *state.Backup, held state.BackupData) bool {
	return slices.ContainsFunc(sharesAt(b, held), func(share state.BackupData) bool {
		wasNamedAlone := cluster.IsRestorePending(p.Cluster.Observed, held.ID()) && !cluster.IsRestorePending(p.Cluster.Observed, share.ID())
		if wasNamedAlone || !p.IsSelectable(b, share) {
			return false
		}
		place, _ := p.Cluster.Locator.PlaceOf(b, held)
		server := shareUnder(p.Cluster.Membership.Node(place.Node), held.RealPath())
		return server != "" && (share.Layout == nil || share.Layout.Server == server)
	})
}

// bareMountPoint returns the path of a copy if that is where other nodes had a share, and its node has none now.
func bareMountPoint(b *state.Backup, d Restored) string {
	if len(sharesAt(b, d.Held)) == 0 || shareUnder(d.Node, d.Held.RealPath()) != "" {
		return ""
	}
	return d.Held.RealPath()
}

// lacksShare reports whether a host is seen to have neither a share at a path, nor anything else mounted in its place.
func lacksShare(n *cluster.Node, dir, point string) bool {
	if n.Host.Storage == nil || n.Host.Storage.Path(dir) == nil {
		return false
	}
	at := n.Host.Storage.Path(dir)
	isMounted := at.Mount != "" && (state.Within(at.Mount, point) || at.Mount == at.Real)
	return at.Server == "" && !isMounted
}

// sharedVolumeSteps make the volumes that stand for a directory of a share on the other nodes that used them. An
// engine would make an empty local volume of that name.
func (p *Planner) sharedVolumeSteps(r Restore) {
	for _, d := range r.List {
		p.makeSharedVolume(r, d.Held, &d.Place, p.Places.sharers(d)[1:])
	}
}

func (p *Planner) makeSharedVolume(r Restore, held state.BackupData, place *cluster.Source, nodes []*cluster.Node) {
	for _, n := range nodes {
		if !held.Shared || place.Volume == "" || n.Content(place) == cluster.ContentData {
			continue
		}
		id := p.Step(n, document.MakeMounts, document.Safe, makeMountsTimeout, document.DataRestore{ID: r.ID, Backup: holderOf(r.From.Backup, held).ID},
			"Makes volume %q on %s, whose data lie on a share", place.Volume, n.Declared.Name)
		p.Plan.Steps[id-1].Repository, p.Plan.Steps[id-1].SharedVolume = p.Places.Holder(r.From, held.Earlier).Repository, held.ID()
	}
}
