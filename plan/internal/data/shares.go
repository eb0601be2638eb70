package data

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan/document"
)

// sharers returns the node that restores a source on a share, and the new hosts of the other nodes that used it.
func (p *Planner) sharers(d Restored) []*cluster.Node {
	nodes := []*cluster.Node{d.Node}
	if d.Held.Layout == nil {
		return nodes
	}
	for _, name := range d.Held.Layout.Nodes {
		if n := p.cluster.Successor(name, ""); isInReach(n) && n.Fresh() && !slices.Contains(nodes, n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// shareRefusals name the shares that hosts have not mounted. Their data would land on a local disk, where the
// applications would work with an old copy, each node with its own.
func (p *Planner) shareRefusals(list []Restored) (refusals []dataRefusal) {
	for _, d := range list {
		if !d.Held.Shared || d.Held.RealPath() == "" {
			continue
		}
		share, point := shareOf(d.Held)
		lacking := slices.DeleteFunc(p.sharers(d), func(n *cluster.Node) bool { return !lacksShare(n, d.Held.RealPath(), point) })
		if len(lacking) == 0 {
			continue
		}
		names, at := cluster.Names(lacking), words.Argument(point)
		refusals = append(refusals, dataRefusal{id: d.Held.ID(), code: diag.DataUnfit, node: lacking[0].Declared.Name,
			reason: fmt.Sprintf("%s lay on a share that is not mounted on %s", d.Held.ID(), names),
			remedy: fmt.Sprintf("Mount %s at %s on %s. If it is lost for good, type there to use the local disk: mkdir -p %[4]s && mount --bind %[4]s %[4]s.", share, point, names, at)})
	}
	return refusals
}

// shareOf returns the words for a source's share, and its mount point. Older backups record neither.
func shareOf(held state.BackupData) (share, point string) {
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
		if d.Place.Volume == "" || !d.Held.Shared {
			continue
		}
		for _, n := range p.sharers(d)[1:] {
			if n.Content(&d.Place) == cluster.ContentData {
				continue
			}
			id := p.Step(n, document.MakeMounts, document.Safe, makeMountsTimeout, document.DataRestore{ID: r.ID, Backup: holderOf(r.From.Backup, d.Held).ID},
				"Makes volume %q on %s, which shares its data with %s", d.Place.Volume, n.Declared.Name, d.Place.Node)
			p.plan.Steps[id-1].Repository, p.plan.Steps[id-1].SharedVolume = r.From.Repository, d.Held.ID()
		}
	}
}
