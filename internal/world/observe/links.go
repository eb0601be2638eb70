package observe

import (
	"context"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

// observeRestoreSymlinksIfNeeded sets each host's LinkedPaths to the symbolic links through which a restore would
// write. It does so only if the options ask for links or a plan may restore data. It needs no running engine.
func (l *look) observeRestoreSymlinksIfNeeded(ctx context.Context, rows []row, s *state.State) {
	if !l.o.Links && !l.mayRestoreWithoutFlag(rows, s) {
		return
	}
	common := l.possibleRestorePaths(s.Repositories)
	var wg sync.WaitGroup
	defer wg.Wait()
	for i := range rows {
		h := &rows[i].host
		paths := lists.SortedUnique(append(mountedPathsAndDevices(h), common...))
		m, reached := l.ports.machine(h.Name)
		if !reached || h.Looked != state.Present {
			continue
		}
		if len(paths) > 0 {
			wg.Go(func() { h.LinkedPaths = l.inspectPathsWithRetry(ctx, m, paths).LinkedPaths })
		}
	}
}

// mayRestoreWithoutFlag reports whether a plan may restore data even without the flag -restore.
func (l *look) mayRestoreWithoutFlag(rows []row, s *state.State) bool {
	if !l.o.Storage {
		return false
	}
	if s.Swarm == nil || len(s.Swarm.Restores) > 0 {
		return true
	}
	return slices.ContainsFunc(rows, hostMayNeedImplicitRestore)
}

// hostMayNeedImplicitRestore reports whether a plan may restore data to the row's host even without the flag -restore. That is
// the case if the host is outside the swarm, or if one of its symbolic links leads to a missing or empty directory.
func hostMayNeedImplicitRestore(r row) bool {
	h := r.host
	if h.Looked != state.Present {
		return false
	}
	if h.NodeID() == "" {
		return true
	}
	return h.Storage != nil && slices.ContainsFunc(h.Storage.Paths, func(p state.LocalPath) bool {
		hasNoData := p.Kind == state.PathMissing || p.Kind == state.PathEmpty
		return len(h.Storage.Links[p.Path]) > 0 && hasNoData
	})
}

// possibleRestorePaths returns the paths to which a restore may write: the data paths in the options, the configuration
// and the backups, and the symbolic links that led to them.
func (l *look) possibleRestorePaths(repositories []state.Repository) []string {
	paths := append([]string(nil), l.o.Paths...)
	for _, block := range l.cfg.Backups {
		for _, d := range block.Data {
			paths = append(paths, d.Path)
		}
	}
	for _, r := range repositories {
		for i := range r.Backups {
			for _, d := range r.Backups[i].Data {
				if d.Kind == state.DataDirectory {
					paths = append(paths, d.Location())
				}
				paths = append(paths, d.RealPath())
				paths = append(paths, lists.Map(d.Links(), func(o state.Link) string { return o.Path })...)
			}
		}
	}
	return lists.Filter(lists.SortedUnique(paths), func(p string) bool { return p != "" })
}

// mountedPathsAndDevices returns the observed paths of a host, which its containers mount, and the device paths of its
// volumes.
func mountedPathsAndDevices(h *state.Host) (paths []string) {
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
