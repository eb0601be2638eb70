package execution

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/effects/restore"
	"github.com/requeen/requeen/internal/world/host"
	"github.com/requeen/requeen/plan/document"
)

// ExcludedPatterns returns the patterns of the files that backups leave out of the place from which data were set aside.
// The place may be a source, a folder in one, or no longer in use.
func ExcludedPatterns(c *cluster.Cluster, aside restore.Aside) (patterns []string) {
	isInUse := false
	for _, s := range c.Sources.All {
		top := cmp.Or(state.BackupData{Layout: s.Layout}.RealPath(), s.Path)
		isOnNode := s.Node == aside.Node
		// The path also identifies a volume that was filled from another one.
		isVolume := s.Volume != "" && isOnNode && strings.HasSuffix(aside.Place, "/"+s.Volume+"/_data")
		switch {
		case isVolume || strings.HasSuffix(aside.Restore, "."+state.SourceKeyOnHost(s.ID())):
			isInUse = true
			patterns = append(patterns, s.Exclude...)
		case top != "" && (isOnNode || s.IsShared) && state.IsPathWithin(aside.Place, top):
			isInUse = true
			patterns = append(patterns, host.ExcludePatternsForSubdirectory(s.Exclude, strings.TrimPrefix(aside.Place, top))...)
		}
	}
	if isInUse {
		return patterns
	}
	for _, b := range c.Declared.Backups {
		if b.Applications != nil {
			patterns = append(patterns, b.Applications.ExcludeFiles...)
		}
	}
	return patterns
}

// tasksForExcludedSetAsideFiles returns a task for each place where the run has set aside files that no undo brings back: backups
// exclude them now, and the restored backup did not.
func (a *activeRun) tasksForExcludedSetAsideFiles(ctx context.Context, world *effects.World) (tasks []document.Hazard) {
	if len(world.Restores.Asides()) == 0 || a.tracker.Latest == nil {
		return nil
	}
	c := cluster.Join(a.ws.Config(), a.tracker.Latest)
	for _, aside := range world.Restores.Asides() {
		added := slices.DeleteFunc(ExcludedPatterns(c, aside), func(pattern string) bool {
			return slices.Contains(aside.Exclude, pattern)
		})
		file, _ := world.Restores.ExcludedFileIn(ctx, aside, added) // after a failure, host cleanup still keeps them
		if file == "" {
			continue
		}
		tasks = append(tasks, document.Hazard{Code: diag.DataReplaced, Node: aside.Node,
			Text: fmt.Sprintf("The restore has set aside files that your backups now exclude, such as %q. "+
				"Undoing the restore does not bring them back.", file),
			Remedy: fmt.Sprintf("On %s, move the files that you need from %s to %s.", aside.Node, aside.Path, aside.Place),
		}.AsTask(document.TaskRequired))
	}
	return tasks
}
