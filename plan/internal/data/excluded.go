package data

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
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
		n := p.cluster.Successor(e.Node, e.NodeID)
		if isInReach(n) && !state.NamedBy(p.in.Exclude, state.DataDirectory+"."+state.SourceName(e.Path, e.Node)) {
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
			p.plan.Hazards = append(p.plan.Hazards, document.Hazard{Code: diag.DataNotHeld, Node: n.Declared.Name,
				Text:   fmt.Sprintf("Backup %s excludes the %s %s. No empty file is made in its place.", r.From.Backup.ID, words.Plural(len(files), "file", "files"), words.List(files)),
				Remedy: fmt.Sprintf("A service that mounts a missing file does not start. Put the %s on %s yourself.", words.Plural(len(files), "file", "files"), n.Declared.Name)}.AsTask(document.TaskRequired))
		}
		if len(directories) > 0 {
			id := p.Step(n, document.MakeMounts, document.Safe, makeMountsTimeout, document.DataRestore{ID: r.ID, Backup: r.From.Backup.ID},
				"Makes the excluded %s %s on %s: empty, with the former owner and mode", words.Plural(len(paths), "directory", "directories"), words.Few(paths, 8), n.Declared.Name)
			p.plan.Steps[id-1].Excluded = directories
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
