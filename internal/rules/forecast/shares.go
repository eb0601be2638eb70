package forecast

import (
	"slices"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// WithUnmountedShareProblems returns the forecasts in sorted order, and adds a problem to each service that would start on a
// node where its network share is not mounted.
func (w *World) WithUnmountedShareProblems(forecasts []document.Forecast) []document.Forecast {
	return SortWorstOutcomeFirst(lists.Map(forecasts, w.withUnmountedShareProblem))
}

func (w *World) withUnmountedShareProblem(f document.Forecast) document.Forecast {
	s := w.serviceByName(f.Name)
	if s == nil || f.Container || f.Refused || f.Outcome.IsTrouble() || s.definitionBackupID != "" {
		return f
	}
	var data []string
	var lacking []*Node
	takers := lists.Filter(s.possibleCurrentNodes(), s.mayHaveBindPathsAndImage)
	isRestored := f.Outcome == document.Restored
	restores := s.ownRestoreSteps()
	for _, h := range s.dataHomes() {
		filled := lists.Map(restoreStepsFor(restores, h.ID), func(r restoreStep) *cluster.Node {
			return w.cluster.Membership.Node(r.nodeName)
		})
		for _, n := range takers {
			startsThere := isRestored || !slices.Contains(f.Before, n.Name)
			if startsThere && w.cluster.Homes.WouldLackShare(h, n.Declared, filled) {
				data = lists.AppendIfAbsent(data, h.ID)
				lacking = lists.AppendIfAbsent(lacking, n)
			}
		}
	}
	for _, r := range restores {
		id := r.step.DataRestore.Kind + "." + r.step.DataRestore.Name
		if unfilled := w.nodesWithoutLostShare(id, r.nodeName, takers); len(unfilled) > 0 {
			data = lists.AppendIfAbsent(data, id)
			lacking = lists.AppendIfAbsent(lacking, unfilled...)
		}
	}
	if len(lacking) == 0 {
		return f
	}
	nodes := words.Some(nodeNames(lacking))
	f.Outcome, f.Data = document.WithoutData, data
	f.MayKeepData = s.Mode != state.ModeGlobal && len(lacking) < len(takers)
	if !isRestored {
		f.Text = "starts on " + s.formatNodeNames(f.After) + "."
	}
	f.Text += " It " + cluster.DescribeDirectoryFault(state.DirectoryNotMounted, words.Some(data), nodes) + "."
	f.Remedy = "Mount the share on " + nodes + ", and plan again."
	return f
}

// nodesWithoutLostShare returns those of nodes that lack a source after a recovery has restored it from a lost network
// share onto the local disk of the node named target. The other nodes' local directories are not filled.
func (w *World) nodesWithoutLostShare(id, target string, nodes []*Node) []*Node {
	if !w.isRecovery() {
		return nil
	}
	backedUp := w.newestBackupOf(locationFromSourceID(id), "")
	if backedUp == nil || !backedUp.Data.Shared {
		return nil
	}
	hasLocalDirectory := func(n *cluster.Node) bool {
		if n == nil || n.Host.Storage == nil {
			return false
		}
		directory := n.Host.Storage.Path(backedUp.Data.RealPath())
		return directory != nil && directory.Kind != "" && directory.Server == ""
	}
	filled := w.cluster.Membership.Node(target)
	if !hasLocalDirectory(filled) {
		return nil
	}
	return lists.Filter(nodes, func(n *Node) bool { return n.Declared != filled && hasLocalDirectory(n.Declared) })
}
