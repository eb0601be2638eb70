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

// Two tasks must never write to the same files because of an update by requeen. Swarm takes the order of an update from
// the new spec, so such an update is sent with stop-first, and a label in the same spec records the owner's settings.
// restoreUpdateConfig puts those back once the tasks are replaced, in the same run or in a later one.

// updaterDelay is the time that Swarm gets to report that an update has begun.
const updaterDelay = time.Second

// sendService sends a service its next spec. Every update that may replace tasks goes through here. text is next
// in JSON, with the fields that the vendor's types lack. With an empty login the service keeps its registry login.
func (c *Client) sendService(ctx context.Context, what string, current swarm.Service, next swarm.ServiceSpec, text []byte, login string) error {
	safe, err := c.withSafeOrder(ctx, current, next)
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

// withSafeOrder returns the spec to send in place of next.
func (c *Client) withSafeOrder(ctx context.Context, current swarm.Service, next swarm.ServiceSpec) (swarm.ServiceSpec, error) {
	a := applicationOf(current, nil)
	safe, needsOverride := swarmobjects.WithStopFirst(next, current.Spec.RollbackConfig)
	hasData := applications.HasWritableMounts(a) || applications.HasWritableMounts(applicationOf(swarm.Service{Spec: next}, nil))
	mayOverlap := needsOverride || a.IsUpdating()
	if !hasData || !mayOverlap || a.IsJob() || resting(&next) {
		return next, nil
	}
	for {
		tasks, err := c.tasks(ctx, "list the tasks of a service", filters.Arg("service", current.ID))
		if err != nil || !mayReplaceTasks(&current.Spec, &next, tasks) && !isOverridden(&current.Spec) {
			return next, err
		}
		if !a.IsUpdating() || !awaitsPredecessor(tasks) {
			return safe, nil
		}
		if wait.Sleep(ctx, 200*time.Millisecond) != nil {
			return next, &Error{Call: "update service " + next.Name, Kind: ErrUpdating, Cause: fmt.Errorf("an old task of %s is still stopping", next.Name)}
		}
	}
}

// mayReplaceTasks reports whether Swarm may replace any task when a service gets the next spec.
func mayReplaceTasks(current, next *swarm.ServiceSpec, tasks []swarm.Task) bool {
	addsConstraint := slices.ContainsFunc(placedBy(next), func(c string) bool { return !slices.Contains(placedBy(current), c) })
	changesPorts := !reflect.DeepEqual(current.EndpointSpec, next.EndpointSpec)
	return slices.ContainsFunc(tasks, func(t swarm.Task) bool {
		isWanted := t.DesiredState == swarm.TaskStateRunning || t.DesiredState == swarm.TaskStateReady
		return isWanted && (addsConstraint || changesPorts || !swarmobjects.SameButPlacement(t.Spec, next.TaskTemplate))
	})
}

// awaitsPredecessor reports whether a new task waits for an old one to stop. A further update would replace the waiting
// task, and start its own without regard to the old one, whatever the order.
func awaitsPredecessor(tasks []swarm.Task) bool {
	return slices.ContainsFunc(tasks, func(waiting swarm.Task) bool {
		return waiting.DesiredState == swarm.TaskStateReady && slices.ContainsFunc(tasks, func(old swarm.Task) bool {
			isSameReplica := old.Slot == waiting.Slot && (old.Slot > 0 || old.NodeID == waiting.NodeID)
			return isSameReplica && old.DesiredState == swarm.TaskStateShutdown && !over[old.Status.State] && !neverBegins(old)
		})
	})
}

// restoreUpdateConfig gives a service its own update settings back. It does nothing while Swarm still has tasks to
// replace, since Swarm would continue with those settings.
func (c *Client) restoreUpdateConfig(ctx context.Context, name string) error {
	const what = "restore the update settings of a service"
	return twice(func() error {
		found, err := c.wholeService(ctx, what, name)
		s := found.known
		if err != nil || !isOverridden(&s.Spec) {
			return err
		}
		if s.UpdateStatus == nil { // an update that begins meanwhile changes the version, and the write fails
			if err := wait.Sleep(ctx, updaterDelay); err != nil {
				return err
			}
		}
		tasks, err := c.tasks(ctx, what, filters.Arg("service", s.ID))
		isAboutToBegin := s.UpdateStatus == nil && mayReplaceTasks(&s.Spec, &s.Spec, tasks)
		if err != nil || isAboutToBegin || !applicationOf(s, tasks).HasSettled() {
			return err
		}
		return write(ctx, c, what, "/services/"+s.ID+"/update", s.Version, url.Values{}, found.spec, swarmobjects.WithOwnUpdateConfig(s.Spec))
	})
}

func isOverridden(spec *swarm.ServiceSpec) bool { return spec.Labels[state.StopFirstLabel] != "" }

func applicationOf(s swarm.Service, tasks []swarm.Task) *state.Application {
	return &swarmobjects.Applications([]swarm.Service{s}, tasks)[0]
}
