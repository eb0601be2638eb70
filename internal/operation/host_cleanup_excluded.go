package operation

import (
	"cmp"
	"strings"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/host"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/status"
)

// excludedFrom returns the patterns of the files that backups leave out of the place from which data were set aside.
// The place may be a source, a folder in one, or no longer in use.
func excludedFrom(c *cluster.Cluster, a status.Aside) (patterns []string) {
	if a.DataOf == "" || !a.Superseded {
		return nil
	}
	isKnown := false
	for _, s := range c.Sources {
		top := cmp.Or(state.BackupData{Layout: s.Layout}.RealPath(), s.Path)
		switch {
		case strings.HasSuffix(a.Restore, "."+state.SourceKey(s.ID())):
			isKnown, patterns = true, append(patterns, s.Exclude...)
		case top != "" && (s.Node == a.Node || s.Shared) && state.Within(a.DataOf, top):
			isKnown, patterns = true, append(patterns, host.PatternsBelow(s.Exclude, strings.TrimPrefix(a.DataOf, top))...)
		}
	}
	for _, b := range c.Declared.Backups {
		if !isKnown && b.Applications != nil {
			patterns = append(patterns, b.Applications.ExcludeFiles...)
		}
	}
	return patterns
}
