package scaling

import (
	"context"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// serviceUpdateWaitTimeout is how long the end of a run waits for Swarm to finish and monitor its updates.
const serviceUpdateWaitTimeout = 10 * time.Minute

// RevertStopFirstOverrides restores the update settings of the services that the run has overridden with stop-first. A
// service whose update does not finish keeps the override, and a later plan has a step for that service.
func (r *ServiceScaler) RevertStopFirstOverrides(ctx context.Context) {
	if !slices.ContainsFunc(r.Plan.Steps, mayReplaceTasks) || !r.mayHaveUpdateConfigOverrides() {
		return
	}
	t := r.task(document.Step{Kind: document.Resume, TimeoutSeconds: 60})
	var awaited []string
	err := health.PollUntilSteady(ctx, r.Clock, r.Clock.Now().Add(serviceUpdateWaitTimeout),
		max(r.Request.PollEvery, time.Second),
		func() (bool, error) {
			if err := t.ObserveSwarm(ctx); err != nil {
				return false, err
			}
			updating := lists.Filter(r.servicesWithUpdateOverride(), func(a state.Application) bool {
				return a.IsUpdating() && !a.IsUnplaced()
			})
			for _, a := range updating {
				if !slices.Contains(awaited, a.Name) {
					awaited = append(awaited, a.Name)
					r.Emit(ports.Event{Type: ports.Note, Text: "Waiting until Swarm has finished the update of " + a.Name})
				}
			}
			return len(updating) == 0 || t.IsStopRequested(), r.Locks.MayAct()
		})
	for _, a := range r.servicesWithUpdateOverride() {
		failure, cause := err, "its update has not finished"
		if err == nil && a.HasSettled() {
			t := r.task(t.Step) // with a deadline of its own
			if failure = t.ChangeService(ctx, "Restoring the update settings of "+a.Name, a.Name,
				r.Data.ResumeService); failure == nil {
				continue
			}
		}
		if failure != nil {
			cause = failure.Error()
		}
		r.Emit(ports.Event{Type: ports.Note, Text: a.Name + " keeps the update order stop-first for now (" + cause +
			"). To restore its own update settings later: requeen apply"})
	}
}

func mayReplaceTasks(s document.Step) bool {
	return slices.Contains([]document.Kind{document.UpdateService, document.Adapt, document.Rebalance, document.TieService,
		document.AwaitServices}, s.Kind)
}

// mayHaveUpdateConfigOverrides reports whether a service may still have overridden update settings, so that another
// observation is worthwhile. An await step has already observed the updates that preceded it.
func (r *ServiceScaler) mayHaveUpdateConfigOverrides() bool {
	steps := lists.Filter(r.Plan.Steps, mayReplaceTasks)
	return steps[len(steps)-1].Kind != document.AwaitServices || len(r.servicesWithUpdateOverride()) > 0
}

// servicesWithUpdateOverride returns the services with overridden update settings. It omits services that are stopped
// or temporarily constrained to a node, which get their settings back when they are resumed.
func (r *ServiceScaler) servicesWithUpdateOverride() []state.Application {
	if r.LatestObservation.Swarm == nil {
		return nil
	}
	return lists.Filter(r.LatestObservation.Swarm.Applications, func(a state.Application) bool {
		s := r.LatestObservation.Swarm.Service(a.Name)
		if s == nil {
			return false
		}
		awaitsResume := s.Scale != "" || s.Waits != "" || s.Home != ""
		return s.HasUpdateOverride && !awaitsResume
	})
}
