package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/keepalive"
)

// maxConcurrentScaleUpdates is the number of services that are scaled concurrently. Each takes several updates of the
// swarm, and the next service stays down meanwhile.
const maxConcurrentScaleUpdates = 16

// ReleaseEarly scales d.Services back up before their restore has ended, while its other services keep waiting. It also
// removes the given sources from the swarm's record of the restore.
func (scaler *Scaler) ReleaseEarly(ctx context.Context, d ports.DataRestore, sources []string) error {
	return scaler.Reach.Change(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error {
		if excluded := d.Record.Excluded; len(excluded) > 0 { // an interrupted restore has recorded them as wanted
			if err := c.MarkExcluded(ctx, d.RestoreID, excluded); err != nil {
				return err
			}
		}
		return scaleUpBeforeRestoreEnds(ctx, c, d, d.Services, sources)
	})
}

// scaleUpBeforeRestoreEnds removes services and sources from the swarm's record of a restore, and then scales those
// services back up. The record changes first, because a service that runs while it is in the record counts as started
// by somebody else. If the run is interrupted in between, the services' own labels still mark them as waiting.
func scaleUpBeforeRestoreEnds(ctx context.Context, c *engine.Client, d ports.DataRestore, services, sources []string) error {
	ctx, err := c.ReadAhead(ctx)
	if err != nil {
		return err
	}
	scales, err := c.LeaveRestore(ctx, d.RestoreID, services, sources, d.Record.Rollback)
	if err != nil {
		return err
	}
	waiting := slices.DeleteFunc(slices.Clone(services), func(name string) bool { return scales[name] == "" })
	if err := c.MatchServiceHostnamesToData(ctx, waiting); err != nil {
		return err
	}
	return scaleUpAfterRestore(ctx, c, d, waiting, scales)
}

// ForEachExistingService calls f concurrently for each service, and returns the first error. It ignores the error that
// a service does not exist.
func ForEachExistingService[T string | state.MovedService](services []T, f func(T) error) error {
	isNoSuchService := func(err error) bool { return errors.Is(err, engine.ErrNoSuchService) }
	return cmp.Or(slices.DeleteFunc(parallel.Map(services, maxConcurrentScaleUpdates, f), isNoSuchService)...)
}

// scaleUpAfterRestore scales services back up after a restore. Each starts on the node that holds its data.
func scaleUpAfterRestore(
	ctx context.Context, c *engine.Client, d ports.DataRestore, services []string, scales map[string]string,
) error {
	restores := append(slices.Clone(d.InPlaceOf), d.RestoreID)
	return ForEachExistingService(services, func(name string) error {
		if err := c.StartReplicasOnDataNodes(ctx, name, scales[name], d.SlotHomes[name], restores...); err != nil {
			return err
		}
		return c.ReleaseService(ctx, name, scales[name], d.Homes[name], restores...)
	})
}

// Release scales the services that wait for a restore back up, and then removes the restore's record from the swarm.
// For the restore of a dump it releases only the database's service, and the record stays.
func (scaler *Scaler) Release(ctx context.Context, d ports.DataRestore) error {
	return scaler.Reach.Change(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error {
		if d.Dump != nil {
			return scaleUpBeforeRestoreEnds(ctx, c, d, []string{d.Dump.Service}, nil)
		}
		ahead, err := c.ReadAhead(ctx)
		if err != nil {
			return err
		}
		var records []state.RestoreRecord
		var endingErr, recordsErr error
		var beside sync.WaitGroup
		beside.Go(func() { endingErr = c.RestoreEnding(ctx, d.RestoreID) })
		beside.Go(func() { records, recordsErr = c.RestoreRecords(ctx) })
		names, err := prepareWaitingServices(ahead, c, d)
		beside.Wait()
		if err := cmp.Or(endingErr, recordsErr, err); err != nil {
			return err
		}
		scales := map[string]string{}
		for _, r := range records {
			if r.ID == d.RestoreID {
				scales = r.Services
			}
		}
		if err := scaleUpAfterRestore(ahead, c, d, names, scales); err != nil {
			return err
		}
		return c.ForgetRestores(ctx, append(slices.Clone(d.InPlaceOf), d.RestoreID)...)
	})
}

// prepareWaitingServices gives the services that wait for a restore the hostnames that their data needs. It returns their names.
func prepareWaitingServices(ctx context.Context, c *engine.Client, d ports.DataRestore) ([]string, error) {
	names, err := c.WithheldServices(ctx, d.RestoreID)
	if err != nil {
		return nil, err
	}
	names = lists.SortedUnique(append(names, d.Services...))
	return names, c.MatchServiceHostnamesToData(ctx, names)
}

// Released reports whether a restore has ended: no service waits for it, and the swarm has no record of it. The string
// describes the current state for the progress display.
func (scaler *Scaler) Released(ctx context.Context, d ports.DataRestore) (all bool, seen string, err error) {
	err = scaler.Reach.Ask(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error {
		var names []string
		var records []state.RestoreRecord
		err := keepalive.Pipeline(ctx,
			func(ctx context.Context) (err error) { names, err = c.WithheldServices(ctx, d.RestoreID); return err },
			func(ctx context.Context) (err error) { records, err = c.RestoreRecords(ctx); return err })
		if err != nil {
			return err
		}
		recorded := slices.ContainsFunc(records, func(r state.RestoreRecord) bool { return r.ID == d.RestoreID })
		switch {
		case len(names) > 0:
			seen = fmt.Sprintf("services that still wait for their data: %d", len(names))
		case recorded:
			seen = "the swarm's spec still records the restore as unfinished"
		default:
			all = true
			seen = d.Routine.Mark("no service waits for its data any more")
		}
		return err
	})
	return all, seen, err
}

// ResumeService scales a service that was stopped for a backup back up. It also gives the service the hostname under
// which its data was written, if the data depends on that.
func (scaler *Scaler) ResumeService(ctx context.Context, s ports.Shape) error {
	return reach.NoService(s, scaler.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error {
		ctx, err := c.ReadAhead(ctx, s.Service)
		if err != nil {
			return err
		}
		search := c.Hostnames.Search
		c.Hostnames.Search = func(ctx context.Context, mounts []engine.WritableMount) ([]engine.ErlangDataDirectory, error) {
			if !slices.ContainsFunc(mounts, reach.DependsOnHostname) { // searching would lengthen every backup's downtime
				return nil, nil
			}
			return search(ctx, mounts)
		}
		return errors.Join(
			c.MatchServiceHostnamesToData(ctx, []string{s.Service}),
			c.StartReplicasOnDataNodes(ctx, s.Service, s.Scale, s.Slots),
			c.ResumeService(ctx, s.Service, s.Scale),
		)
	}))
}

// ServiceResumed reports whether a service has its original scale again, and runs all tasks that it can. It does not
// wait for tasks that a paused update lacks, or that have completed, because they will not come. The string describes
// the missing tasks.
func (scaler *Scaler) ServiceResumed(ctx context.Context, s ports.Shape) (bool, string, error) {
	v, err := scaler.observeServiceScale(ctx, s)
	if err != nil {
		return false, "", err
	}
	done, seen := checkResumed(v)
	return done, seen, nil
}

func checkResumed(v engine.Standing) (done bool, seen string) {
	status := health.JudgeService(v.Observed, v.Name)
	application := v.Observed.Swarm.Application(v.Name)
	isWaitingForHome := isDataNodeDown(v)
	lacksOnlyNodes := application.IsUnplaced() && status.Running+status.Unplaced >= status.Wanted && !isWaitingForHome
	hasScale := v.Scale == "" || v.ScaledBack
	if hasScale && status.IsUp() {
		return true, ""
	}
	seen = fmt.Sprintf("%s runs %d of %d tasks", v.Name, status.Running, status.Wanted)
	if status.State != health.Starting && status.Cause != "" {
		seen += ": " + status.Cause
	}
	if !hasScale {
		return false, seen
	}
	return lacksOnlyNodes || application.IsUpdatePaused(), seen
}

// isDataNodeDown reports whether the node that holds a service's data is in the swarm, but not ready. A node that has
// rejoined may be listed twice, and counts as ready if either entry is.
func isDataNodeDown(v engine.Standing) bool {
	isDown := func(n state.SwarmNode) bool { return v.Home.Is(&n) && !n.Ready() }
	isUp := func(n state.SwarmNode) bool { return v.Home.Is(&n) && n.Ready() }
	return slices.ContainsFunc(v.Observed.Swarm.Nodes, isDown) && !slices.ContainsFunc(v.Observed.Swarm.Nodes, isUp)
}
