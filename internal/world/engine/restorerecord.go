package engine

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
)

const recordRestore = "record a restore of data"

// RecordRestore writes to the swarm's spec what a restore of data has still to do, with
// the scale that each of the services is to have when it is over. It may come in the place of former
// restores, whose records have the scale of services that wait already.
func (c *Client) RecordRestore(ctx context.Context, r state.RestoreRecord, services []string, inPlaceOf ...string) (state.RestoreRecord, error) {
	list, err := c.sharedServiceList(ctx, recordRestore, swarm.ServiceListOptions{})
	if err != nil {
		return r, err
	}
	err = c.changeRestores(ctx, func(labels map[string]string) {
		var known []state.RestoreRecord
		r.Services = map[string]string{}
		if have := recordOf(labels, r.ID); have != nil {
			r.WithheldAt, known = have.WithheldAt, append(known, *have)
			maps.Copy(r.Services, have.Services)
		}
		for _, id := range inPlaceOf {
			if former := recordOf(labels, id); former != nil {
				known = append(known, *former)
			}
		}
		for _, earlier := range known {
			r.Stopped = lists.AppendIfAbsent(r.Stopped, earlier.Stopped...)
		}
		known = append(known, state.RestoreRecords(labels)...) // a service may come from a restore that continues
		for _, s := range list {
			if scale := scaleToHave(s, known); scale != "" && slices.Contains(services, s.Spec.Name) {
				r.Services[s.Spec.Name] = scale
			}
		}
		name, value := r.Label()
		labels[name] = value
	})
	return r, err
}

// scaleToHave is the scale that a service is to go back to once a restore is over, "" of
// a job, which has none. known are the records of restores for which it may wait already: somebody may
// have replaced the labels that say it on the service.
func scaleToHave(s swarm.Service, known []state.RestoreRecord) string {
	scale := recordedScale(s)
	waits, _ := state.ParsePendingRestore(s.Spec.Labels[state.ScaleWaitsLabel])
	switch m := s.Spec.Mode; {
	case m.Global != nil:
		return state.ScaleGlobal
	case m.Replicated == nil:
		return ""
	case m.Replicated.Replicas != nil && *m.Replicated.Replicas > 0:
		return state.ScaleValue(*m.Replicated.Replicas)
	case scale != "":
		return scale
	}
	for _, r := range known {
		if recorded := r.Services[s.Spec.Name]; recorded != "" && (waits.ID == r.ID || !r.WithheldAt.IsZero()) {
			return recorded
		}
	}
	return state.ScaleValue(0)
}

// RestoreWithheld records since when all services of a restore are kept from starting;
// one that is recorded already stays.
func (c *Client) RestoreWithheld(ctx context.Context, id string, at time.Time) error {
	return c.changeRestore(ctx, id, func(r *state.RestoreRecord) {
		if r.WithheldAt.IsZero() {
			r.WithheldAt = at.UTC().Truncate(time.Second)
		}
	})
}

// RestoreEnding records that a restore brings nothing more, and that its services are let run.
func (c *Client) RestoreEnding(ctx context.Context, id string) error {
	return c.changeRestore(ctx, id, func(r *state.RestoreRecord) { r.Ending = true })
}

// MarkExcluded records that a restore leaves some of its sources out.
func (c *Client) MarkExcluded(ctx context.Context, id string, sources []string) error {
	return c.changeRestore(ctx, id, func(r *state.RestoreRecord) { r.Excluded = lists.AppendIfAbsent(r.Excluded, sources...) })
}

// RestoreRecords are the restores of data that are not at their end.
func (c *Client) RestoreRecords(ctx context.Context) ([]state.RestoreRecord, error) {
	cluster, err := call(ctx, c, "inspect data restores", c.api.SwarmInspect)
	return state.RestoreRecords(cluster.Spec.Labels), err
}

// ForgetRestores removes the records of restores that are over.
func (c *Client) ForgetRestores(ctx context.Context, ids ...string) error {
	if len(ids) == 0 {
		return nil
	}
	return c.changeRestores(ctx, func(labels map[string]string) {
		for _, id := range ids {
			delete(labels, state.RestoreLabel+id)
		}
	})
}

// changeRestore changes a record, where there is one: a restore that an earlier version
// of requeen began has none.
func (c *Client) changeRestore(ctx context.Context, id string, change func(*state.RestoreRecord)) error {
	return c.changeRestores(ctx, func(labels map[string]string) {
		if r := recordOf(labels, id); r != nil {
			change(r)
			name, value := r.Label()
			labels[name] = value
		}
	})
}

func (c *Client) changeRestores(ctx context.Context, change func(labels map[string]string)) error {
	return c.updateSwarm(ctx, recordRestore, swarm.UpdateFlags{}, func(spec *swarm.Spec) error {
		labels := maps.Clone(spec.Labels)
		if labels == nil {
			labels = map[string]string{}
		}
		if change(labels); maps.Equal(labels, spec.Labels) {
			return errUnchanged
		}
		spec.Labels = labels
		return nil
	})
}

// recordOf is the record of a restore, nil where there is none that can be read.
func recordOf(labels map[string]string, id string) *state.RestoreRecord {
	return lists.FindPointer(state.RestoreRecords(labels), func(r *state.RestoreRecord) bool { return r.ID == id && r.Backup != "" })
}

// LeaveRestore takes services out of a restore's record, so that they may run before the restore has ended, and with
// them sources and containers that are back. rollback is what is left of one; it may be nil. It returns the scales of
// those services that wait.
func (c *Client) LeaveRestore(ctx context.Context, id string, services, sources []string, rollback *state.RollbackRecord) (scales map[string]string, err error) {
	list, err := c.sharedServiceList(ctx, recordRestore, swarm.ServiceListOptions{})
	if err != nil {
		return nil, err
	}
	scales = map[string]string{}
	for _, s := range list {
		if waits, _ := state.ParsePendingRestore(s.Spec.Labels[state.ScaleWaitsLabel]); waits.ID == id && slices.Contains(services, s.Spec.Name) {
			scales[s.Spec.Name] = scaleToHave(s, nil)
		}
	}
	err = c.changeRestore(ctx, id, func(r *state.RestoreRecord) {
		for _, name := range services {
			if scale := r.Services[name]; scale != "" {
				scales[name] = scale
			}
			delete(r.Services, name)
		}
		isBack := func(source string) bool { return slices.Contains(sources, source) }
		r.Stopped, r.Rollback = slices.DeleteFunc(r.Stopped, isBack), cmp.Or(rollback, r.Rollback)
		if left := slices.DeleteFunc(slices.Clone(r.Sources), isBack); len(left) > 0 { // a record without sources can't be read
			r.Sources, r.Gone = left, slices.DeleteFunc(r.Gone, isBack)
			r.Excluded = slices.DeleteFunc(r.Excluded, isBack)
		}
	})
	return scales, err
}
