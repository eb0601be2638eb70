package observe

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// observeStorageIfRequested adds each host's volumes, paths and images to rows, and measures the data that restores have set
// aside. It does each of these only if the options ask for it.
func (l *look) observeStorageIfRequested(ctx context.Context, rows []row, s *state.State) {
	var wg sync.WaitGroup
	defer wg.Wait()
	measuresAsides := l.o.SizeTime > 0 || l.o.VolumeHolders
	for i := range rows {
		h := &rows[i].host
		if m, reached := l.ports.machine(h.Name); reached && measuresAsides {
			wg.Go(func() { host.MeasureFinishedSetAsideData(ctx, h.SetAsides, m.MeasureSizes) })
		}
	}
	if !l.o.Storage {
		return
	}
	listed := applications.NewestBackupSources(s.Cluster, s.OwnRepositories())
	identifiers := indexBackedUpIdentifiers(s.OwnRepositories())
	recorded := append(applications.ShareAndExcludedPathsToInspect(s.Cluster, s.Repositories), l.o.Paths...)
	for i := range rows {
		r := &rows[i]
		// An engine asks the swarm for its cluster volumes, and waits a long time if the swarm has no leader.
		waitsForLeader := s.Swarm == nil && r.host.SwarmDir.HasRaft
		hasEngine := r.engine != nil && r.host.Engine.Answered == state.Present
		if !hasEngine || waitsForLeader {
			continue
		}
		wg.Go(func() {
			l.observeHostStorage(ctx, r, s.Swarm, listed, recorded)
			if s.Swarm == nil || r.host.Storage == nil {
				return
			}
			if m, reached := l.ports.machine(r.host.Name); reached {
				r.host.Storage.Directories = l.observeDataDirectories(ctx, m, s, &r.host, identifiers)
			}
		})
	}
}

// observeHostStorage sets r.host.Storage to the host's volumes, containers, images and data paths. It leaves Storage
// nil if the engine does not answer in time.
func (l *look) observeHostStorage(
	ctx context.Context, r *row, swarm *state.Swarm, backedUp []state.BackupData, extraPaths []string,
) {
	call, cancel := moving(ctx, max(l.o.SwarmTimeout, l.o.HostTimeout), r.heard.time)
	defer cancel()
	m, reached := l.ports.machine(r.host.Name)
	if !reached {
		return
	}
	findDatabases := sync.OnceValues(func() (host.DatabaseReport, error) { return l.findDatabaseServers(ctx, m) })
	if swarm != nil && r.host.Engine.Containers > 0 {
		var finding sync.WaitGroup
		defer finding.Wait()
		finding.Go(func() { _, _ = findDatabases() })
	}
	storage, err := within(call, r.engine.ListStorage)
	if err != nil {
		return
	}
	r.host.Storage = &storage
	l.addComposeProjectFiles(ctx, m, storage.Containers)
	l.observePaths(ctx, m, &r.host,
		lists.AppendIfAbsent(applications.HostPathsToInspect(swarm, &r.host, backedUp), extraPaths...))
	l.addSQLiteLogsLostOnStop(ctx, r.engine, &r.host)
	if swarm == nil {
		return
	}
	if len(storage.Containers) > 0 {
		found, err := findDatabases()
		storage.Databases, storage.AreDatabasesUnknown = found.Servers, err != nil
		l.addWALServers(ctx, r.engine, &storage)
	}
	lookUpIncompleteImagesInRegistries(ctx, m, r.engine, swarm, &storage)
	storage.Copies = l.measureLocalCopies(ctx, m, swarm, &r.host)
	l.measureVolumes(ctx, m, applications.VolumesToMeasure(swarm, &r.host))
	if l.o.SizeTime > 0 {
		l.measureDataWithoutBackup(ctx, m, &r.host, backedUp)
	}
}

// observePaths inspects the given paths on the host, and the mount points of other file systems below them. It adds the
// results to h.Storage.
func (l *look) observePaths(ctx context.Context, m machine, h *state.Host, paths []string) {
	ask := func(paths []string) (nested []string) {
		if len(paths) == 0 {
			return nil
		}
		r := l.inspectPathsWithRetry(ctx, m, paths)
		h.Storage.Paths = append(h.Storage.Paths, r.Paths...)
		h.Storage.Parents = lists.AppendIfAbsent(h.Storage.Parents, r.ParentsNotOwnedByRoot...)
		maps.Copy(h.Storage.Links, r.RootOwnedSymlinksByPath)
		return lists.Filter(r.NestedDataMountPoints, func(p string) bool {
			return applications.MayHoldApplicationData(p, h.Engine.DataRoot)
		})
	}
	h.Storage.Links = map[string][]state.Link{}
	nested := ask(paths)
	ask(lists.Filter(nested, func(p string) bool { return !slices.Contains(paths, p) }))
	slices.SortFunc(h.Storage.Paths, func(a, b state.LocalPath) int { return strings.Compare(a.Path, b.Path) })
	slices.SortFunc(h.Storage.Parents, func(a, b state.Parent) int { return strings.Compare(a.Path, b.Path) })
	for _, p := range nested {
		h.Storage.Path(p).Nested = true
	}
	if len(h.Storage.Links) == 0 {
		h.Storage.Links = nil
	}
}

// inspectPathsWithRetry inspects paths on the host. It retries with a longer timeout only if nothing has arrived, not
// even the mount table. A network share that hangs does not delay that table.
func (l *look) inspectPathsWithRetry(ctx context.Context, m machine, paths []string) host.PathReport {
	ask := func(timeout time.Duration) host.PathReport {
		call, cancel := bounded(ctx, timeout)
		defer cancel()
		return m.InspectPaths(call, paths)
	}
	isAnswered := func(p state.LocalPath) bool { return p.Kind != "" }
	if report := ask(l.o.HostTimeout); report.HasMountTable || slices.ContainsFunc(report.Paths, isAnswered) {
		return report
	}
	return ask(retryTimeoutFactor * l.o.HostTimeout)
}

// sizeMeasurementGracePeriod is the time that a host gets to deliver its answer, on top of the time limit for measuring sizes.
const sizeMeasurementGracePeriod = 2 * time.Second

// measureVolumes finds out which of a host's plain volumes are empty, and measures the others for as long as the options
// allow.
func (l *look) measureVolumes(ctx context.Context, m machine, volumes []*state.LocalVolume) {
	if len(volumes) == 0 {
		return
	}
	limit := max(l.o.SizeTime, time.Millisecond) // timeout(1) takes 0 for no limit
	call, cancel := bounded(ctx, limit+max(l.o.HostTimeout, sizeMeasurementGracePeriod))
	defer cancel()
	dirs := lists.Map(volumes, func(v *state.LocalVolume) string { return v.Mountpoint })
	for i, measured := range m.MeasureDirectories(call, dirs, limit) {
		if volumes[i].IsEmpty = measured.IsEmpty; l.o.SizeTime > 0 {
			volumes[i].Bytes = measured.Bytes
		}
	}
}

// measureDataWithoutBackup sets the sizes of the host's local volumes and paths that are not among the backed-up data.
func (l *look) measureDataWithoutBackup(ctx context.Context, m machine, h *state.Host, backedUp []state.BackupData) {
	known := map[string]bool{}
	for _, d := range backedUp {
		if d.Node == h.Name && !d.Missing {
			known[d.Subject()], known[d.RealPath()] = true, true
		}
	}
	var paths []string
	sizes := map[string]*int64{}
	add := func(subject, path string, size *int64) {
		if !known[subject] && sizes[path] == nil {
			paths = append(paths, path)
			sizes[path] = size
		}
	}
	for _, v := range h.Storage.Volumes {
		known[v.Device] = known[v.Device] || known[v.Name]
	}
	for i := range h.Storage.Paths {
		p := &h.Storage.Paths[i]
		hasData := p.Kind == state.PathDirectory || p.Kind == state.PathFile
		if hasData && p.Server == "" {
			add(p.Path, p.Path, &p.Bytes)
		}
	}
	for i := range h.Storage.Volumes {
		v := &h.Storage.Volumes[i]
		if v.IsPlain() && !v.IsEmpty && v.Bytes == 0 {
			add(v.Name, v.Mountpoint, &v.Bytes)
		}
	}
	if len(paths) == 0 {
		return
	}
	call, cancel := bounded(ctx, l.o.SizeTime+sizeMeasurementGracePeriod)
	defer cancel()
	for path, size := range m.MeasureSizes(call, paths, l.o.SizeTime) {
		if to := sizes[path]; to != nil {
			*to = size
		}
	}
}
