package observe

import (
	"context"
	"slices"
	"sync"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statemgr"
	"github.com/requeen/requeen/schema"
)

// look is one observation under way.
type look struct {
	cfg   *schema.Config
	ports ports
	o     Options
	slots chan struct{} // for workers
}

// read is Read with its ports in place.
func read(ctx context.Context, cfg *schema.Config, p ports, o Options) (*state.State, error) {
	o = o.withDefaults()
	l := &look{cfg: cfg, ports: p, o: o, slots: make(chan struct{}, o.Parallel)}
	s := &state.State{
		ObservedAt:   o.Now().UTC().Round(0), // as a file gives it back: without the machine's own clock
		Cluster:      cfg.Cluster.Name,
		Hosts:        make([]state.Host, len(cfg.Nodes)),
		Repositories: make([]state.Repository, len(cfg.Repositories)),
	}
	rows := make([]row, len(cfg.Nodes))
	var wg sync.WaitGroup
	for i, n := range cfg.Nodes {
		wg.Go(func() { rows[i] = l.row(ctx, n) })
	}
	for i, r := range cfg.Repositories {
		if o.Drilled != nil {
			s.Repositories[i] = state.Repository{Name: r.Name, Looked: state.Present, Backups: []state.Backup{*o.Drilled}}
			continue
		}
		wg.Go(func() { s.Repositories[i] = l.repository(ctx, r) })
	}
	if p.restic != nil {
		s.Restic = p.restic()
	}
	wg.Wait()
	defer closeEngines(rows)
	l.patiently(ctx, rows)
	if err := checkNoHostIsOfOriginal(cfg, hostsOf(rows), s.Repositories); err != nil {
		return nil, err
	}
	l.remembered(ctx, rows, s.Repositories)
	l.confirmHistories(ctx, rows, s.Repositories)
	slices.SortFunc(rows, byName)
	s.Swarm, s.SwarmProblem = l.swarm(ctx, rows)
	adoptHistoryOfOriginal(cfg, s)
	if o.Drilled != nil && s.Swarm != nil {
		s.Repositories[0].Backups[0].SwarmID = s.Swarm.ID
	}
	if s.Swarm != nil {
		state.MarkEndedDatabaseServersStopped(s.Swarm.Applications, s.ServerNames())
	}
	s.Hosts = hostsOf(rows)
	statemgr.PopulateSwarmFromRecord(s)
	l.detectStalledSwarm(ctx, rows, s)
	l.containers(ctx, rows, s.Swarm, s.Swarm == nil || o.Containers)
	l.volumes(ctx, rows)
	l.observeStorageIfRequested(ctx, rows, s)
	l.observeRebootNeedsIfRequested(ctx, rows)
	l.observeRestoreSymlinksIfNeeded(ctx, rows, s)
	s.Hosts = hostsOf(rows)
	s.ObservedOn = localNodeName(cfg, s)
	l.observeRepositoryShares(ctx, s)
	locateIdentities(cfg, s)
	l.survey(ctx, s)
	elsewhere(s)
	state.PropagateDrillResults(s.Repositories)
	settle(s)
	if ctx.Err() != nil {
		return s, context.Cause(ctx)
	}
	return s, nil
}

func hostsOf(rows []row) []state.Host {
	hosts := make([]state.Host, len(rows))
	for i := range rows {
		hosts[i] = rows[i].host
	}
	return hosts
}

func closeEngines(rows []row) {
	for _, r := range rows {
		if r.engine != nil {
			_ = r.engine.Close()
		}
	}
}
