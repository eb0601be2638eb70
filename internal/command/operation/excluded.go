package operation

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
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// ExcludedFrom returns the patterns of the files that backups leave out of the place from which data were set aside.
// The place may be a source, a folder in one, or no longer in use.
func ExcludedFrom(c *cluster.Cluster, a restore.Aside) (patterns []string) {
	isKnown := false
	for _, s := range c.Sources.All {
		top := cmp.Or(state.BackupData{Layout: s.Layout}.RealPath(), s.Path)
		isVolume := s.Volume != "" && s.Node == a.Node && strings.HasSuffix(a.Place, "/"+s.Volume+"/_data") // also if it was filled from another
		switch {
		case isVolume || strings.HasSuffix(a.Restore, "."+state.SourceKey(s.ID())):
			isKnown, patterns = true, append(patterns, s.Exclude...)
		case top != "" && (s.Node == a.Node || s.Shared) && state.Within(a.Place, top):
			isKnown, patterns = true, append(patterns, host.PatternsBelow(s.Exclude, strings.TrimPrefix(a.Place, top))...)
		}
	}
	for _, b := range c.Declared.Backups {
		if !isKnown && b.Applications != nil {
			patterns = append(patterns, b.Applications.ExcludeFiles...)
		}
	}
	return patterns
}

// reportExcludedAsides adds a task for the files that a run has set aside, and that no undo brings back: they are
// excluded now, and were not in the restored backup's patterns.
func (s *Session) reportExcludedAsides(ctx context.Context, world *effects.World) {
	if len(world.Restores.Asides()) == 0 || s.seen == nil {
		return
	}
	c := cluster.Join(s.cfg, s.seen)
	for _, a := range world.Restores.Asides() {
		added := slices.DeleteFunc(ExcludedFrom(c, a), func(pattern string) bool { return slices.Contains(a.Exclude, pattern) })
		if file, _ := world.Restores.ExcludedFileIn(ctx, a, added); file != "" { // after a failure the clean-up still keeps them
			s.AddTasks(plan.Hazard{Code: diag.DataReplaced, Node: a.Node,
				Text:   fmt.Sprintf("The restore has set aside files that your backups now leave out, such as %q. No undo brings them back.", file),
				Remedy: fmt.Sprintf("On %s, move those that you need from %s to %s.", a.Node, a.Path, a.Place)}.AsTask(document.TaskRequired))
		}
	}
}
