package engine

import (
	"encoding/json"
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/swarmobjects"
)

// startFirstDatabase returns a service that starts first in updates and in automatic rollbacks.
func startFirstDatabase() swarm.Service {
	return swarm.Service{ID: "s1", Spec: swarm.ServiceSpec{
		Annotations: swarm.Annotations{Name: "db", Labels: map[string]string{"team": "shop"}},
		Mode:        swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: new(uint64(1))}},
		TaskTemplate: swarm.TaskSpec{Placement: &swarm.Placement{},
			ContainerSpec: &swarm.ContainerSpec{Image: "db:1", Mounts: []mount.Mount{{Type: mount.TypeVolume, Source: "rows"}}}},
		UpdateConfig:   &swarm.UpdateConfig{Order: "start-first", FailureAction: "rollback"},
		RollbackConfig: &swarm.UpdateConfig{Order: "start-first"},
	}}
}

func runningTaskOf(s swarm.Service) swarm.Task {
	return swarm.Task{ID: "t1", ServiceID: s.ID, NodeID: "n1", Slot: 1, Spec: s.Spec.TaskTemplate,
		DesiredState: swarm.TaskStateRunning, Status: swarm.TaskStatus{State: swarm.TaskStateRunning}}
}

func encoded[T any](t *testing.T, value T) string {
	t.Helper()
	text, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func livingWithTasks(t *testing.T, s swarm.Service, tasks ...swarm.Task) *living {
	t.Helper()
	l := livingOf(t, encoded(t, []swarm.Service{{}, s}))
	l.answers["GET /tasks"] = answer{body: encoded(t, tasks)}
	return l
}

func TestEveryUpdateOfAServiceWithDataStopsFirst(t *testing.T) {
	adapt := func(a ServiceChanges) func(*Client, swarm.Service) error {
		return func(c *Client, _ swarm.Service) error {
			_, err := c.AdaptService(t.Context(), "db", a)
			return err
		}
	}
	force := func(c *Client, _ swarm.Service) error { return c.ForceService(t.Context(), "db", "mark") }
	restore := func(c *Client, s swarm.Service) error {
		spec := startFirstDatabase().Spec
		spec.TaskTemplate.ContainerSpec.Image = "db:0"
		return c.replaceService(t.Context(), s, &spec, swarmobjects.Swap{}, "")
	}
	mounts := func(m mount.Mount) func(*swarm.ServiceSpec) {
		return func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Mounts[0] = m }
	}
	for name, c := range map[string]struct {
		edit          func(*swarm.ServiceSpec)
		update        func(*Client, swarm.Service) error
		order, action string
	}{
		"restore":         {func(s *swarm.ServiceSpec) { s.UpdateConfig = nil }, restore, "stop-first", "pause"},
		"rebalance":       {nil, force, "stop-first", "pause"},
		"restart":         {nil, adapt(ServiceChanges{ForceRestart: true}), "stop-first", "pause"},
		"image":           {nil, adapt(ServiceChanges{FormerImage: "db:1", NewImage: "db:2"}), "stop-first", "pause"},
		"tie":             {nil, adapt(ServiceChanges{RequiredNode: new(state.Home("n2"))}), "stop-first", "pause"},
		"global":          {func(s *swarm.ServiceSpec) { s.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}} }, force, "stop-first", "pause"},
		"directory":       {mounts(mount.Mount{Type: mount.TypeBind, Source: "/srv/db"}), force, "stop-first", "pause"},
		"safe rollback":   {func(s *swarm.ServiceSpec) { s.RollbackConfig = nil }, force, "stop-first", "rollback"},
		"unsafe rollback": {func(s *swarm.ServiceSpec) { s.UpdateConfig.Order = "stop-first" }, force, "stop-first", "pause"},
		"stop":            {nil, adapt(ServiceChanges{StopPermanently: true}), "start-first", "rollback"},
		"socket":          {mounts(mount.Mount{Type: mount.TypeBind, Source: "/srv/app.sock"}), force, "start-first", "rollback"},
		"read-only":       {mounts(mount.Mount{Type: mount.TypeVolume, Source: "rows", ReadOnly: true}), force, "start-first", "rollback"},
	} {
		t.Run(name, func(t *testing.T) {
			s := startFirstDatabase()
			if c.edit != nil {
				c.edit(&s.Spec)
			}
			l := livingWithTasks(t, s, runningTaskOf(s))
			if err := c.update(l.client(), s); err != nil || len(l.specs) != 3 {
				t.Fatalf("%d updates: %v", len(l.specs)-2, err)
			}
			if sent := l.specs[2]; at(sent, "UpdateConfig.Order") != c.order || at(sent, "UpdateConfig.FailureAction") != c.action {
				t.Errorf("sent %v, want %s and %s", sent["UpdateConfig"], c.order, c.action)
			}
		})
	}
}

func TestUpdateSettingsReturnOnlyAfterTheUpdate(t *testing.T) {
	for name, c := range map[string]struct {
		update              swarm.UpdateState
		hasOldTask, returns bool
	}{
		"completed":         {swarm.UpdateStateCompleted, false, true},
		"nothing to update": {"", false, true},
		"not begun":         {"", true, false},
		"monitored":         {swarm.UpdateStateUpdating, false, false},
		"paused halfway":    {swarm.UpdateStatePaused, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startFirstDatabase()
			own, task := fields(t, encoded(t, s.Spec)), runningTaskOf(s)
			s.Spec, _ = swarmobjects.WithStopFirst(s.Spec, s.Spec.RollbackConfig)
			if c.update != "" {
				s.UpdateStatus = &swarm.UpdateStatus{State: c.update}
			}
			if c.hasOldTask {
				task.Spec.ForceUpdate++
			}
			l := livingWithTasks(t, s, task)
			if err := l.client().ResumeService(t.Context(), "db", ""); err != nil {
				t.Fatal(err)
			}
			want := l.specs[:0:0]
			if c.returns {
				want = append(want, own, own) // the second is the target of docker service rollback
			}
			if diff := cmp.Diff(want, l.specs[2:]); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestASecondUpdateWaitsForTheStoppingTask(t *testing.T) {
	s := startFirstDatabase()
	s.Spec.UpdateConfig, s.UpdateStatus = nil, &swarm.UpdateStatus{State: swarm.UpdateStateUpdating}
	old, waiting := runningTaskOf(s), runningTaskOf(s)
	old.DesiredState, waiting.DesiredState, waiting.Status.State = swarm.TaskStateShutdown, swarm.TaskStateReady, swarm.TaskStateReady
	l := livingWithTasks(t, s)
	l.answers["GET /tasks"] = answer{body: encoded(t, []swarm.Task{old, waiting}), next: &answer{body: encoded(t, []swarm.Task{waiting})}}
	_, err := l.client().AdaptService(t.Context(), "db", ServiceChanges{FormerImage: "db:1", NewImage: "db:2"})
	if looks := len(l.sent("GET /tasks")); err != nil || looks != 2 || len(l.specs) != 3 {
		t.Errorf("%d updates after %d listings of the tasks: %v", len(l.specs)-2, looks, err)
	}
}
