package engine

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"time"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// An update by requeen must never let two tasks write to the same files. Swarm takes an update's order from the new
// spec, so such an update is sent with the order stop-first, and a label in the same spec records the user's own
// settings. undoStopFirstOverrideIfSettled puts those settings back once the tasks are replaced, in the same run or in a later
// one.

// serviceUpdateStartWait is how long to wait for Swarm to report that a service update has begun.
const serviceUpdateStartWait = time.Second

// updateServiceInSafeOrder updates a service to the spec next, forcing the order stop-first if two tasks could otherwise write
// to the same data. Every update that may replace tasks must use it. text is next as JSON, including the fields that
// the Docker client's types lack. If login is "", the service keeps its registry login.
func (c *Client) updateServiceInSafeOrder(
	ctx context.Context, what string, current swarm.Service, next swarm.ServiceSpec, text []byte, login string,
) error {
	safe, err := c.withStopFirstIfDataShared(ctx, current, next)
	if err != nil {
		return err
	}
	if text, err = carryChange(text, next, safe); err != nil {
		return &Error{Call: what, Cause: err}
	}
	return c.do(ctx, what, func(ctx context.Context) error {
		query := url.Values{"version": {current.Version.String()}}
		_, err := c.askWith(ctx, withLogin(login), http.MethodPost, "/services/"+current.ID+"/update", query, text)
		return err
	})
}

// withStopFirstIfDataShared returns the spec next, changed to the update order stop-first if an old and a new task could
// otherwise write to the same data. During an update it first waits until no new task is waiting for an old one to
// stop.
func (c *Client) withStopFirstIfDataShared(
	ctx context.Context, current swarm.Service, next swarm.ServiceSpec,
) (swarm.ServiceSpec, error) {
	a := toApplication(current, nil)
	safe, needsOverride := swarmobjects.WithStopFirst(next, current.Spec.RollbackConfig)
	hasData := applications.HasWritablePersistentMounts(a) ||
		applications.HasWritablePersistentMounts(toApplication(swarm.Service{Spec: next}, nil))
	mayOverlap := needsOverride || a.IsUpdating()
	if !hasData || !mayOverlap {
		return next, nil
	}
	if a.IsJob() || resting(&next) {
		return next, nil
	}
	for {
		tasks, err := c.tasks(ctx, "list the tasks of a service", filters.Arg("service", current.ID))
		if err != nil {
			return next, err
		}
		if !mayReplaceTasks(&current.Spec, &next, tasks) && !hasStopFirstOverride(&current.Spec) {
			return next, nil
		}
		if !a.IsUpdating() || !hasTaskAwaitingPredecessor(tasks) {
			return safe, nil
		}
		if wait.Sleep(ctx, 200*time.Millisecond) != nil {
			return next, &Error{
				Call:  "update service " + next.Name,
				Kind:  ErrUpdating,
				Cause: fmt.Errorf("an old task of %s is still stopping", next.Name),
			}
		}
	}
}

// mayReplaceTasks reports whether Swarm may replace any of the tasks when a service's spec changes from current to
// next.
func mayReplaceTasks(current, next *swarm.ServiceSpec, tasks []swarm.Task) bool {
	addsConstraint := slices.ContainsFunc(placedBy(next), func(c string) bool {
		return !slices.Contains(placedBy(current), c)
	})
	changesPorts := !reflect.DeepEqual(current.EndpointSpec, next.EndpointSpec)
	return slices.ContainsFunc(tasks, func(t swarm.Task) bool {
		if isWanted := t.DesiredState == swarm.TaskStateRunning || t.DesiredState == swarm.TaskStateReady; !isWanted {
			return false
		}
		return addsConstraint || changesPorts || !swarmobjects.EqualExceptPlacementAndRuntime(t.Spec, next.TaskTemplate)
	})
}

// hasTaskAwaitingPredecessor reports whether a new task is waiting for the old task of the same replica to stop.
// Another update would replace the waiting task, and start its own task without waiting for the old one, whatever the
// update order.
func hasTaskAwaitingPredecessor(tasks []swarm.Task) bool {
	return slices.ContainsFunc(tasks, func(waiting swarm.Task) bool {
		return waiting.DesiredState == swarm.TaskStateReady && slices.ContainsFunc(tasks, func(old swarm.Task) bool {
			isSameReplica := old.Slot == waiting.Slot && (old.Slot > 0 || old.NodeID == waiting.NodeID)
			if !isSameReplica || old.DesiredState != swarm.TaskStateShutdown {
				return false
			}
			return !over[old.Status.State] && !neverBegins(old)
		})
	})
}

// undoStopFirstOverrideIfSettled gives a service the user's update settings back after requeen has overridden them with
// stop-first. It does nothing while Swarm still has tasks to replace, because Swarm would use the restored settings for
// those tasks.
func (c *Client) undoStopFirstOverrideIfSettled(ctx context.Context, name string) error {
	const what = "restore the update settings of a service"
	return twice(func() error {
		found, err := c.wholeService(ctx, what, name)
		s := found.known
		if err != nil || !hasStopFirstOverride(&s.Spec) {
			return err
		}
		if s.UpdateStatus == nil { // If an update begins during the wait, the version changes and the write fails.
			if err := wait.Sleep(ctx, serviceUpdateStartWait); err != nil {
				return err
			}
		}
		tasks, err := c.tasks(ctx, what, filters.Arg("service", s.ID))
		isAboutToBegin := s.UpdateStatus == nil && mayReplaceTasks(&s.Spec, &s.Spec, tasks)
		if err != nil || isAboutToBegin || !toApplication(s, tasks).HasSettled() {
			return err
		}
		restored := swarmobjects.WithOriginalUpdateConfig(s.Spec)
		return write(ctx, c, what, "/services/"+s.ID+"/update", s.Version, url.Values{}, found.spec, restored)
	})
}

func hasStopFirstOverride(spec *swarm.ServiceSpec) bool {
	return spec.Labels[state.StopFirstOverrideLabel] != ""
}

func toApplication(s swarm.Service, tasks []swarm.Task) *state.Application {
	return &swarmobjects.Applications([]swarm.Service{s}, tasks)[0]
}
