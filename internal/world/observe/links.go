package observe

import (
	"context"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// links asks the hosts through which symbolic links a restore would write, if a plan may restore data. It needs no engine.
func (l *look) links(ctx context.Context, rows []row, s *state.State) {
	mayRestoreUnasked := l.o.Storage && (s.Swarm == nil || len(s.Swarm.Restores) > 0 || slices.ContainsFunc(rows, mayLackData))
	if !l.o.Links && !mayRestoreUnasked {
		return
	}
	common := l.restoredPaths(s.Repositories)
	var wg sync.WaitGroup
	defer wg.Wait()
	for i := range rows {
		h := &rows[i].host
		paths := lists.Set(append(ownPaths(h), common...))
		if m, reached := l.ports.machine(h.Name); reached && h.Looked == state.Present && len(paths) > 0 {
			wg.Go(func() { h.LinkedPaths = l.probePaths(ctx, m, paths).Linked })
		}
	}
}

// mayLackData reports whether a plan without -restore may fill a host: it is outside the swarm, or a link leads to nothing.
func mayLackData(r row) bool {
	h := r.host
	if h.Looked != state.Present {
		return false
	}
	return h.NodeID() == "" || h.Storage != nil && slices.ContainsFunc(h.Storage.Paths, func(p state.LocalPath) bool {
		return len(h.Storage.Links[p.Path]) > 0 && (p.Kind == state.PathMissing || p.Kind == state.PathEmpty)
	})
}

// restoredPaths returns the paths that the configuration or a backup names for data, with the links that led to them.
func (l *look) restoredPaths(repositories []state.Repository) []string {
	paths := append([]string(nil), l.o.Paths...)
	for _, block := range l.cfg.Backups {
		for _, d := range block.Data {
			paths = append(paths, d.Path)
		}
	}
	for _, r := range repositories {
		for i := range r.Backups {
			for _, d := range r.Backups[i].Data {
				if d.Kind == state.DataDirectory && d.Found {
					paths = append(paths, d.Subject())
				}
				paths = append(paths, d.RealPath())
				paths = append(paths, lists.Map(d.Links(), func(o state.Link) string { return o.Path })...)
			}
		}
	}
	return lists.Filter(lists.Set(paths), func(p string) bool { return p != "" })
}

// ownPaths returns the paths that a host's containers mount, and the devices of its volumes.
func ownPaths(h *state.Host) (paths []string) {
	if h.Storage == nil {
		return nil
	}
	for _, v := range h.Storage.Volumes {
		if v.Device != "" {
			paths = append(paths, v.Device)
		}
	}
	return append(paths, lists.Map(h.Storage.Paths, func(p state.LocalPath) string { return p.Path })...)
}
