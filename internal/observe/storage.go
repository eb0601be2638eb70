package observe

import (
	"context"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/applications"
	"github.com/requeen/requeen/internal/state"
)

// storage asks the hosts what they keep for applications, where the options say so.
func (l *look) storage(ctx context.Context, rows []row, s *state.State) {
	if !l.o.Storage {
		return
	}
	listed := applications.NewestData(s.Cluster, s.Repositories)
	var wg sync.WaitGroup
	for i := range rows {
		r := &rows[i]
		// An engine asks the swarm for its cluster volumes, and waits long where that has no leader.
		waitsForLeader := s.Swarm == nil && r.host.SwarmDir.HasRaft
		if r.engine != nil && r.host.Engine.Answered == state.Present && !waitsForLeader {
			wg.Go(func() { l.storageOf(ctx, r, s.Swarm, listed) })
		}
	}
	wg.Wait()
}

// storageOf leaves a node unchecked whose engine does not answer in time.
func (l *look) storageOf(ctx context.Context, r *row, swarm *state.Swarm, listed []state.BackupData) {
	call, cancel := moving(ctx, max(l.o.SwarmTimeout, l.o.HostTimeout), r.heard.time)
	defer cancel()
	storage, err := within(call, r.engine.Storage)
	m, reached := l.ports.machine(r.host.Name)
	if err != nil || !reached {
		return
	}
	r.host.Storage = &storage
	l.addProjectFiles(ctx, m, storage.Containers)
	if paths := applications.PathsToCheck(swarm, &r.host, listed); len(paths) > 0 {
		call, cancel := bounded(ctx, l.o.HostTimeout)
		defer cancel()
		storage.Paths = m.Paths(call, paths)
	}
	if swarm != nil && len(storage.Containers) > 0 {
		call, cancel := bounded(ctx, l.o.HostTimeout)
		defer cancel()
		storage.Databases = m.Servers(call)
	}
	if swarm != nil && l.o.SizeTime > 0 {
		l.measure(ctx, m, &r.host, listed)
	}
}

// sizeSlack is how much longer than its limit a host may take to answer with sizes.
const sizeSlack = 2 * time.Second

// measure adds the sizes of what no backup lists.
func (l *look) measure(ctx context.Context, m machine, h *state.Host, listed []state.BackupData) {
	known := map[string]bool{}
	for _, d := range listed {
		known[d.Subject()] = known[d.Subject()] || d.Node == h.Name && !d.Missing
	}
	var paths []string
	sizes := map[string]*int64{}
	add := func(subject, path string, size *int64) {
		if !known[subject] && sizes[path] == nil {
			paths, sizes[path] = append(paths, path), size
		}
	}
	for i := range h.Storage.Paths {
		if p := &h.Storage.Paths[i]; (p.Kind == state.PathDirectory || p.Kind == state.PathFile) && p.Server == "" {
			add(p.Path, p.Path, &p.Bytes)
		}
	}
	for i := range h.Storage.Volumes {
		switch v := &h.Storage.Volumes[i]; {
		case v.Device != "" && applications.IsData(v.Device, h.Engine.DataRoot):
			add(v.Name, v.Device, &v.Bytes)
		case v.Driver == "local" && v.Type == "" && v.Device == "":
			add(v.Name, v.Mountpoint, &v.Bytes)
		}
	}
	if len(paths) == 0 {
		return
	}
	call, cancel := bounded(ctx, l.o.SizeTime+sizeSlack)
	defer cancel()
	for path, size := range m.Sizes(call, paths, l.o.SizeTime) {
		if to := sizes[path]; to != nil {
			*to = size
		}
	}
}
