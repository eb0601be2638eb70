package backup

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

const (
	crashWatchInterval = time.Second
	// maxFailedCrashWatchQueries is the number of failed engine queries after which watching for a crash loop ends without a
	// verdict.
	maxFailedCrashWatchQueries = 3
)

// markCrashLoopingDatabases returns the request's data with each Crashing field set to the database servers that are in
// a crash loop. It watches each server that did not respond while its data was read. If that is inconclusive, for
// example because the service was scaled to 0 in the meantime, the plan's observation stands.
func (room *Effects) markCrashLoopingDatabases(ctx context.Context, req ports.StoreRequest, earlier []state.Backup,
	progress func(ports.StoreProgress),
) []ports.StoredData {
	reportWait := func() { progress(ports.StoreProgress{Stage: "wait for a database to start"}) }
	return parallel.Map(req.Data, reach.MaxConcurrentNodes, func(stored ports.StoredData) ports.StoredData {
		d := &stored.Data
		planned := d.Crashing
		silent := verdict.UnresponsiveDatabaseServers(*d, req.Services, earlier)
		d.Crashing = nil
		for _, server := range silent {
			d.Silent = append(d.Silent, server.Name)
			wasCrashing := slices.Contains(planned, server.Name)
			query := func() (map[int]state.StartHistory, error) { return room.queryStartHistory(ctx, req, *d, server.Name) }
			switch result := watchForCrashLoop(ctx, query, wasCrashing, reportWait); {
			case result == health.StaysUp:
				d.Steady = append(d.Steady, server.Name)
			case countsAsCrashing(server, result, wasCrashing):
				d.Crashing = append(d.Crashing, server.Name)
			}
		}
		return stored
	})
}

// countsAsCrashing reports whether a server that was not seen to stay up counts as crashing. A program that is only presumed
// to be a server counts only if it is in a crash loop, because a single failure proves too little.
func countsAsCrashing(server verdict.UnresponsiveDatabaseServer, result health.CrashVerdict, wasCrashing bool) bool {
	if server.IsOnlyPresumedDatabase {
		return result == health.CrashLoop
	}
	return result != health.CrashUndecided || wasCrashing
}

// queryStartHistory returns the start history of each replica of a service, or of a standalone container, on the node
// that holds the data d.
func (room *Effects) queryStartHistory(ctx context.Context, req ports.StoreRequest, d state.BackupData, name string) (
	starts map[int]state.StartHistory, err error,
) {
	if state.FindApplication(req.Services, name) == nil {
		err = room.Reach.OnEngine(ctx, d.Node, func(ctx context.Context, c *engine.Client) (err error) {
			starts, err = c.ContainerStartHistory(ctx, name)
			return err
		})
		return starts, err
	}
	nodeID := d.NodeID
	if d.Shared { // the server may run on any node
		nodeID = ""
	}
	swarm := ports.Shape{SwarmID: req.Run.SwarmID, Through: req.Managers}
	err = room.Reach.Ask(ctx, swarm, func(ctx context.Context, c *engine.Client) (err error) {
		starts, err = c.ServiceStartHistory(ctx, name, nodeID)
		return err
	})
	return starts, err
}

// watchForCrashLoop polls query until one replica is in a crash loop, all replicas stay up, or the time limit is
// reached. The caller sets hasFailed if the plan has already seen a failure, which Swarm may have forgotten since, for
// example after a quiesce.
func watchForCrashLoop(ctx context.Context, query func() (map[int]state.StartHistory, error), hasFailed bool,
	reportWait func(),
) health.CrashVerdict {
	watches := map[int]*health.CrashWatch{}
	deadline := time.Now().Add(health.MaxCrashWatchDuration)
	for failedQueries := 0; failedQueries < maxFailedCrashWatchQueries; {
		starts, err := query()
		isLast := !time.Now().Before(deadline)
		switch {
		case err != nil:
			failedQueries++
		case len(starts) == 0:
			return health.CrashUndecided
		default:
			if result := worstCrashVerdict(watches, starts, hasFailed, isLast); result != health.CrashUndecided || isLast {
				return result
			}
		}
		reportWait()
		select {
		case <-ctx.Done():
			return health.CrashUndecided
		case <-time.After(crashWatchInterval):
		}
	}
	return health.CrashUndecided
}

// worstCrashVerdict adds one observation to the watch of each replica, and returns the worst of their verdicts.
func worstCrashVerdict(
	watches map[int]*health.CrashWatch, starts map[int]state.StartHistory, hasFailed, isLast bool,
) health.CrashVerdict {
	worst := health.StaysUp
	for slot, s := range starts {
		if watches[slot] == nil {
			watches[slot] = &health.CrashWatch{}
		}
		s.HasFailureOfUnknownLifetime = s.HasFailureOfUnknownLifetime || hasFailed
		result := watches[slot].Observe(s)
		if result == health.CrashUndecided && isLast {
			result = watches[slot].VerdictAtTimeout()
		}
		if result == health.CrashLoop || result == health.StaysDown {
			return result
		}
		if result == health.CrashUndecided {
			worst = result
		}
	}
	return worst
}
