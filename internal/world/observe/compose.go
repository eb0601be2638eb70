package observe

import (
	"context"
	"maps"
	"slices"

	"github.com/requeen/requeen/internal/application/compose"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// addComposeProjectFiles sets ProjectFiles and ProjectGaps for a host's containers. It reads each container's Compose
// files from the host, to find the other files that they refer to.
func (l *look) addComposeProjectFiles(ctx context.Context, m machine, containers []state.LocalContainer) {
	var asked []string
	for _, c := range containers {
		asked = lists.AppendIfAbsent(asked, c.ComposeFiles...)
	}
	if len(asked) == 0 {
		return
	}
	call, cancel := bounded(ctx, l.o.HostTimeout)
	defer cancel()
	contents := m.ReadFiles(call, asked)
	read := func(path string) ([]byte, bool) {
		if !slices.Contains(asked, path) {
			asked = append(asked, path)
			maps.Copy(contents, m.ReadFiles(call, []string{path}))
		}
		content, isKnown := contents[path]
		return content, isKnown
	}
	for i := range containers {
		c := &containers[i]
		paths, gaps := compose.ReferencedFiles(c.ProjectDirectory, c.ComposeFiles, read)
		c.ProjectFiles, c.ProjectGaps = lists.AppendIfAbsent(c.ProjectFiles, paths...), gaps
	}
}
