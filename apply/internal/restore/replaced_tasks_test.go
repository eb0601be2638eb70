package restore_test

import (
	"context"
	"slices"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// volumeObserver sees a volume in each service.
type volumeObserver struct{ ports.Observer }

func (o volumeObserver) Observe(ctx context.Context) (*state.State, error) {
	st, err := o.Observer.Observe(ctx)
	if err == nil {
		for i := range st.Swarm.Applications {
			st.Swarm.Applications[i].Mounts = []state.DataMount{{Type: state.MountVolume, Source: "pgdata"}}
		}
	}
	return st, err
}

// heldEngine records whether db has a holder whenever its tasks are replaced.
type heldEngine struct {
	*detachingEngine
	held []bool
}

func (e *heldEngine) record(ctx context.Context) {
	var owners []state.PlaceholderContainerOwner
	for _, node := range []string{"m1", "m2", "m3"} {
		onNode, _ := e.ListHolders(ctx, node)
		owners = append(owners, onNode...)
	}
	e.held = append(e.held, slices.Contains(owners, state.PlaceholderContainerOwner{TemporarilyStoppedService: "db"}))
}

func (e *heldEngine) Connect(ctx context.Context, _ ports.Shape, _ state.Attachment) error {
	e.record(ctx)
	return nil
}

func (e *heldEngine) AdaptService(ctx context.Context, _ ports.Adaptation) ([]string, error) {
	e.record(ctx)
	return nil, nil
}

func (e *heldEngine) StopTasks(ctx context.Context, s ports.Shape, names []string) error {
	e.record(ctx)
	return e.detachingEngine.StopTasks(ctx, s, names)
}

func TestAServiceIsHeldBeforeItsTasksAreReplaced(t *testing.T) {
	connection := document.Connection{For: "db", Attachment: state.Attachment{Name: "db", Network: "db_net"}}
	for name, c := range map[string]struct {
		step     document.Step
		detached int
	}{
		"network":       {step: document.Step{Kind: document.Adapt, Adapt: &document.Adaptation{Connections: []document.Connection{connection}}}},
		"volume":        {step: document.Step{Kind: document.Adapt, Adapt: &document.Adaptation{Volumes: []state.ServiceVolume{{Service: "db"}}}}},
		"detached task": {document.Step{Kind: document.AwaitServices, Await: &document.ServiceWait{Services: []string{"db"}}}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			w := runtest.WithPlaces()
			w.Apps = map[string]*applytest.App{"db": w.Apps["db"]}
			p := runtest.RestorePlan(w, true)
			p.Steps = p.Steps[:1]
			p.Steps[0].Kind, p.Steps[0].Adapt, p.Steps[0].Await = c.step.Kind, c.step.Adapt, c.step.Await
			engine := &heldEngine{detachingEngine: &detachingEngine{w.Process(), c.detached}}
			all := engine.Ports()
			all.Applications, all.Observer = engine, volumeObserver{all.Observer}
			_, err := apply.Start(t.Context(), all, runtest.Request(p, t.TempDir()))
			if err != nil || !slices.Equal(engine.held, []bool{true}) {
				t.Errorf("db was held: %v, and the run ends with %v", engine.held, err)
			}
		})
	}
}
