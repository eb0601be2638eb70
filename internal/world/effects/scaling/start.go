package scaling

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/parallel"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects/reach"
	"github.com/requeen/requeen/internal/world/engine"
)

// releasesAtOnce is how many services get their scale back side by side. Each takes several updates of the swarm.
const releasesAtOnce = 4

// ReleaseEarly lets some services run while the other services of their restore wait.
func (scaler *Scaler) ReleaseEarly(ctx context.Context, d ports.DataRestore, sources []string) error {
	return scaler.Reach.Change(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error { return releaseEarly(ctx, c, d, d.Services, sources) })
}

// releaseEarly changes the record first: a service that runs while the record has it counts as started by somebody
// else. If the run is interrupted in between, the services' own labels still say that they wait.
func releaseEarly(ctx context.Context, c *engine.Client, d ports.DataRestore, services, sources []string) error {
	scales, err := c.LeaveRestore(ctx, d.RestoreID, services, sources, d.Record.Rollback)
	if err != nil {
		return err
	}
	waiting := slices.DeleteFunc(slices.Clone(services), func(name string) bool { return scales[name] == "" })
	return releaseAll(ctx, c, d, waiting, scales)
}

// EachService calls f for services side by side, and returns the first error. One that the swarm does not have is passed over.
func EachService[T string | state.MovedService](services []T, f func(T) error) error {
	return cmp.Or(slices.DeleteFunc(parallel.Map(services, releasesAtOnce, f), func(err error) bool { return errors.Is(err, engine.ErrNoSuchService) })...)
}

// releaseAll gives services their scale back.
func releaseAll(ctx context.Context, c *engine.Client, d ports.DataRestore, services []string, scales map[string]string) error {
	if err := c.NameServices(ctx, services); err != nil {
		return err
	}
	restores := append(slices.Clone(d.InPlaceOf), d.RestoreID)
	return EachService(services, func(name string) error {
		if err := c.PlaceSlots(ctx, name, scales[name], d.SlotHomes[name], restores...); err != nil {
			return err
		}
		return c.ReleaseService(ctx, name, scales[name], d.Homes[name], restores...)
	})
}

// Release gives the services that wait for this restore their scale back, and forgets the
// restore once all of them have it.
func (scaler *Scaler) Release(ctx context.Context, d ports.DataRestore) error {
	return scaler.Reach.Change(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error {
		if d.Dump != nil {
			return releaseEarly(ctx, c, d, []string{d.Dump.Service}, nil)
		}
		if err := c.RestoreEnding(ctx, d.RestoreID); err != nil {
			return err
		}
		names, err := c.WithheldServices(ctx, d.RestoreID)
		if err != nil {
			return err
		}
		records, err := c.RestoreRecords(ctx)
		if err != nil {
			return err
		}
		scales := map[string]string{}
		for _, r := range records {
			if r.ID == d.RestoreID {
				scales = r.Services
			}
		}
		over := append(slices.Clone(d.InPlaceOf), d.RestoreID)
		names = append(names, d.Services...)
		slices.Sort(names)
		if err := releaseAll(ctx, c, d, slices.Compact(names), scales); err != nil {
			return err
		}
		return c.ForgetRestores(ctx, over...)
	})
}

// Released tells whether no service waits for this restore any more, and the swarm knows
// of none.
func (scaler *Scaler) Released(ctx context.Context, d ports.DataRestore) (all bool, seen string, err error) {
	err = scaler.Reach.Ask(ctx, d.Shape, func(ctx context.Context, c *engine.Client) error {
		names, err := c.WithheldServices(ctx, d.RestoreID)
		if err != nil {
			return err
		}
		records, err := c.RestoreRecords(ctx)
		recorded := slices.ContainsFunc(records, func(r state.RestoreRecord) bool { return r.ID == d.RestoreID })
		switch {
		case len(names) > 0:
			seen = fmt.Sprintf("services that still wait for their data: %d", len(names))
		case recorded:
			seen = "the swarm's spec still has the restore as one that is not over"
		default:
			all, seen = true, d.Routine.Mark("no service waits for its data any more")
		}
		return err
	})
	return all, seen, err
}

// ResumeService gives a service its scale back through a manager, and the hostname under which its data lie.
func (scaler *Scaler) ResumeService(ctx context.Context, s ports.Shape) error {
	return reach.NoService(s, scaler.Reach.Change(ctx, s, func(ctx context.Context, c *engine.Client) error {
		search := c.Hostnames.Search
		c.Hostnames.Search = func(ctx context.Context, mounts []engine.WritableMount) ([]engine.DataName, error) {
			if !slices.ContainsFunc(mounts, reach.NeedsHostname) { // a search would lengthen every backup's downtime
				return nil, nil
			}
			return search(ctx, mounts)
		}
		return errors.Join(c.NameServices(ctx, []string{s.Service}), c.PlaceSlots(ctx, s.Service, s.Scale, s.Slots), c.ResumeService(ctx, s.Service, s.Scale))
	}))
}

// ServiceResumed tells whether the record is gone and all tasks run that can. Those that an
// update lacks which the swarm has stopped come by no waiting, nor do those that have done their work.
func (scaler *Scaler) ServiceResumed(ctx context.Context, s ports.Shape) (bool, string, error) {
	v, err := scaler.standing(ctx, s)
	if err != nil {
		return false, "", err
	}
	done, seen := resumed(v)
	return done, seen, nil
}

func resumed(v engine.Standing) (done bool, seen string) {
	f, a := health.Service(v.Observed, v.Name), v.Observed.Swarm.Application(v.Name)
	isHomeDown := func(n state.SwarmNode) bool { return v.Home.Is(&n) && !n.Ready() }
	isHomeUp := func(n state.SwarmNode) bool { return v.Home.Is(&n) && n.Ready() } // one that has joined anew may be there twice
	awaitsHome := slices.ContainsFunc(v.Observed.Swarm.Nodes, isHomeDown) && !slices.ContainsFunc(v.Observed.Swarm.Nodes, isHomeUp)
	lacksOnlyNodes := a.IsUnplaced() && f.Running+f.Unplaced >= f.Wanted && !awaitsHome
	hasScale := v.Scale == "" || v.ScaledBack
	if hasScale && f.IsUp() {
		return true, ""
	}
	seen = fmt.Sprintf("%s runs %d of %d tasks", v.Name, f.Running, f.Wanted)
	if f.State != health.Starting && f.Cause != "" {
		seen += ": " + f.Cause
	}
	return hasScale && (lacksOnlyNodes || a.IsUpdatePaused()), seen
}
