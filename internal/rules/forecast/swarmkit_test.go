package forecast_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"
	"github.com/moby/swarmkit/v2/protobuf/ptypes"

	"github.com/requeen/requeen/internal/testing/swarmtest"
)

// The images, which say how the stand-in for the agents runs a task.
const (
	serverImage = "server" // runs, and is killed by a stop of its engine
	politeImage = "polite" // runs, and ends with status 0 at a stop of its engine
	onceImage   = "once"   // ends with status 0 at once
	brokenImage = "broken" // ends with status 1 at once
)

// manager is swarmkit in memory, with a stand-in for the agents.
// It runs in a bubble of package synctest, whose clock jumps.
type manager struct {
	*swarmtest.Manager
	t *testing.T
	// refusals are the reasons that the scheduler has given for tasks without a node.
	refusals []string
}

func startManager(t *testing.T) *manager {
	t.Helper()
	m := &manager{Manager: swarmtest.NewManager(1), t: t}
	m.update(func(tx store.Tx) error {
		return store.CreateCluster(tx, &api.Cluster{ID: "cluster", Spec: api.ClusterSpec{Annotations: api.Annotations{Name: store.DefaultClusterName},
			Orchestration: api.OrchestrationConfig{TaskHistoryRetentionLimit: 5}}})
	})
	m.Start()
	synctest.Wait()
	t.Cleanup(func() { m.must(m.Stop()) })
	return m
}

func (m *manager) must(err error) {
	if err != nil {
		m.t.Error(err)
	}
}

func (m *manager) update(change func(store.Tx) error) {
	m.must(m.Store.Update(change))
	synctest.Wait()
}

// settle lets the swarm work until nothing has changed for longer than any delay. A broken release never comes to rest.
func (m *manager) settle() {
	const pause, longestDelay, mostRounds = 600 * time.Millisecond, 70 * time.Second, 60
	seen, quiet := uint64(0), time.Duration(0)
	for round := 0; quiet < longestDelay && round < mostRounds; {
		if now := m.Index(); now != seen {
			seen, quiet, round = now, 0, round+1
			m.update(m.workAsAgents)
		}
		time.Sleep(pause) // of the bubble
		synctest.Wait()
		quiet += pause
	}
}

func (m *manager) workAsAgents(tx store.Tx) error {
	tasks, err := store.FindTasks(tx, store.All)
	for _, t := range tasks {
		if t.Status.State == api.TaskStatePending && !slices.Contains(m.refusals, t.Status.Err) {
			m.refusals = append(m.refusals, t.Status.Err)
		}
		if t.Status.State == api.TaskStateNew && t.DesiredState <= api.TaskStateCompleted {
			swarmtest.Allocate(t)
			m.must(store.UpdateTask(tx, t))
		} else if next := nextState(t); next != t.Status.State && isUp(store.GetNode(tx, t.NodeID)) {
			m.report(tx, t, next)
		}
	}
	return err
}

func isUp(n *api.Node) bool { return n != nil && n.Status.State == api.NodeStatus_READY }

// nextState returns the state that an agent brings a task to.
func nextState(t *api.Task) api.TaskState {
	switch now, image := t.Status.State, t.Spec.GetContainer().Image; {
	case now < api.TaskStateAssigned || now > api.TaskStateRunning:
		return now
	case t.DesiredState >= api.TaskStateShutdown:
		return api.TaskStateShutdown
	case t.DesiredState == api.TaskStateReady:
		return api.TaskStateReady
	case image == brokenImage:
		return api.TaskStateFailed
	case image == onceImage:
		return api.TaskStateCompleted
	}
	return api.TaskStateRunning
}

func (m *manager) report(tx store.Tx, t *api.Task, next api.TaskState) {
	now := ptypes.MustTimestampProto(time.Now())
	t.Status = api.TaskStatus{State: next, Timestamp: now, AppliedAt: now, RuntimeStatus: &api.TaskStatus_Container{Container: &api.ContainerStatus{ContainerID: t.ID}}}
	if next == api.TaskStateFailed {
		t.Status.Err = "task: non-zero exit (1)"
	}
	m.must(store.UpdateTask(tx, t))
}

// endTasks ends some running tasks, as a crash or a stop of their engine does.
func (m *manager) endTasks(by store.By, most int) {
	m.update(func(tx store.Tx) error {
		tasks, err := store.FindTasks(tx, by)
		for _, t := range tasks {
			if t.Status.State != api.TaskStateRunning || !isUp(store.GetNode(tx, t.NodeID)) || most == 0 {
				continue
			}
			if most--; t.Spec.GetContainer().Image == politeImage {
				m.report(tx, t, api.TaskStateCompleted)
			} else {
				m.report(tx, t, api.TaskStateFailed)
			}
		}
		return err
	})
}

func (m *manager) changeNode(id string, change func(*api.Node)) {
	m.update(func(tx store.Tx) error {
		n := store.GetNode(tx, id)
		change(n)
		return store.UpdateNode(tx, n)
	})
}

// removeNode does what the managers' API does for docker node rm --force.
func (m *manager) removeNode(id string) {
	m.update(func(tx store.Tx) error {
		tasks, err := store.FindTasks(tx, store.ByNodeID(id))
		for _, t := range tasks {
			if t.Status.State < api.TaskStateCompleted {
				t.Status = api.TaskStatus{State: api.TaskStateOrphaned, Timestamp: ptypes.MustTimestampProto(time.Now())}
				m.must(store.UpdateTask(tx, t))
			}
		}
		m.must(err)
		return store.DeleteNode(tx, id)
	})
}

// createService does what the managers' API does for docker service create. The service's ID is its name.
func (m *manager) createService(spec *api.ServiceSpec) {
	s := &api.Service{ID: spec.Annotations.Name, Spec: *spec, SpecVersion: &api.Version{}}
	if spec.GetReplicatedJob() != nil || spec.GetGlobalJob() != nil {
		s.JobStatus = &api.JobStatus{LastExecution: ptypes.MustTimestampProto(time.Now())}
	}
	m.update(func(tx store.Tx) error { return store.CreateService(tx, s) })
}

// updateService does what the managers' API does for docker service update.
func (m *manager) updateService(name string, change func(*api.ServiceSpec)) {
	m.update(func(tx store.Tx) error {
		s := store.GetService(tx, name)
		if s.JobStatus != nil {
			return fmt.Errorf("%s is a job, which would run again", name)
		}
		s.PreviousSpec, s.PreviousSpecVersion, s.SpecVersion, s.UpdateStatus = s.Spec.Copy(), s.SpecVersion, s.Meta.Version.Copy(), nil
		change(&s.Spec)
		return store.UpdateService(tx, s)
	})
}
