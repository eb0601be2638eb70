//go:build lab

package scenario

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	api "github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/lab"
)

// Settle waits until the nodes' states match the hosts, and the tasks match the services.
func (b *labBackend) Settle() {
	manager := b.membership(b.manager)
	if manager.LocalNodeState == api.LocalNodeStateInactive { // without a manager nothing changes
		return
	}
	livingIDs := []string{manager.NodeID, b.membership(b.worker).NodeID}
	var reason error
	err := lab.WaitFor(b.ctx, 3*time.Minute, "the swarm to settle", func() (bool, error) {
		reason = b.checkSettled(livingIDs)
		return reason == nil, nil
	})
	must(b.t, errors.Join(err, reason))
}

// checkSettled returns an error that says what the swarm has yet to do, or nil.
func (b *labBackend) checkSettled(livingIDs []string) error {
	engine := b.engineOf(b.manager)
	nodes, nodesErr := engine.NodeList(b.ctx, api.NodeListOptions{})
	services, servicesErr := engine.ServiceList(b.ctx, api.ServiceListOptions{})
	tasks, tasksErr := engine.TaskList(b.ctx, api.TaskListOptions{})
	if err := errors.Join(nodesErr, servicesErr, tasksErr); err != nil {
		return err
	}
	for _, n := range nodes {
		want := api.NodeStateDown
		if slices.Contains(livingIDs, n.ID) {
			want = api.NodeStateReady
		}
		if n.Status.State != want {
			return fmt.Errorf("node %s is %s, want %s", n.Description.Hostname, n.Status.State, want)
		}
	}
	var wanted []api.Task
	for _, s := range services {
		own := lists.Filter(tasks, func(t api.Task) bool { return t.ServiceID == s.ID && t.DesiredState == api.TaskStateRunning })
		if err := checkServiceSettled(s, own, nodes); err != nil {
			return fmt.Errorf("service %s: %w", s.Spec.Name, err)
		}
		if !exitsAtOnce(s.Spec.TaskTemplate.ContainerSpec.Env) {
			wanted = append(wanted, lists.Filter(own, func(t api.Task) bool { return t.Status.State == api.TaskStateRunning })...)
		}
	}
	if running := b.Tasks(); len(running) != len(wanted) {
		return fmt.Errorf("%d tasks should run, but the containers are %v", len(wanted), running)
	}
	return nil
}

// checkServiceSettled compares a service with those of its tasks that should run. The status of the update is not
// enough, since the swarm sets it only some time after a change.
func checkServiceSettled(s api.Service, tasks []api.Task, nodes []api.Node) error {
	template := s.Spec.TaskTemplate
	eligible := lists.Filter(nodes, func(n api.Node) bool { return isEligible(n, template.Placement) })
	inProgress := []api.UpdateState{api.UpdateStateUpdating, api.UpdateStateRollbackStarted}
	if s.UpdateStatus != nil && slices.Contains(inProgress, s.UpdateStatus.State) && len(eligible) > 0 {
		return errors.New("an update is in progress")
	}
	if exitsAtOnce(template.ContainerSpec.Env) {
		return nil
	}
	replicas := len(eligible)
	if s.Spec.Mode.Replicated != nil {
		replicas = int(*s.Spec.Mode.Replicated.Replicas)
	}
	if len(tasks) != replicas {
		return fmt.Errorf("%d of %d tasks exist", len(tasks), replicas)
	}
	for _, t := range tasks {
		switch {
		case t.Status.State == api.TaskStatePending && len(eligible) == 0:
		case t.Status.State != api.TaskStateRunning:
			return fmt.Errorf("a task is %s %s", t.Status.State, t.Status.Err)
		case !slices.ContainsFunc(eligible, func(n api.Node) bool { return n.ID == t.NodeID }):
			return errors.New("a task has yet to leave its node")
		case t.Spec.ForceUpdate != template.ForceUpdate || !reflect.DeepEqual(t.Spec.ContainerSpec, template.ContainerSpec):
			return errors.New("a task has an old definition")
		}
	}
	return nil
}

// isEligible reports whether a node takes tasks and meets the constraints.
func isEligible(n api.Node, placement *api.Placement) bool {
	facts := []string{"node.id==" + n.ID, "node.hostname==" + n.Description.Hostname, "node.role==" + string(n.Spec.Role)}
	for key, value := range n.Spec.Labels {
		facts = append(facts, "node.labels."+key+"=="+value)
	}
	isUnmet := func(constraint string) bool {
		equation := strings.NewReplacer(" ", "", "!=", "==").Replace(constraint)
		return slices.Contains(facts, equation) == strings.Contains(constraint, "!=")
	}
	takesTasks := n.Status.State == api.NodeStateReady && n.Spec.Availability == api.NodeAvailabilityActive
	return takesTasks && (placement == nil || !slices.ContainsFunc(placement.Constraints, isUnmet))
}
