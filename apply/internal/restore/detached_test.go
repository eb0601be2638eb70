package restore_test

import (
	"context"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
)

// detachingEngine starts so many tasks of db without their networks.
type detachingEngine struct {
	*applytest.Process
	tasks int
}

func (e *detachingEngine) DetachedTasks(_ context.Context, node string) (map[string][]string, error) {
	if e.tasks == 0 || node != "m1" {
		return nil, nil
	}
	return map[string][]string{"db": {"db.1"}}, nil
}

func (e *detachingEngine) StopTasks(context.Context, ports.Shape, []string) error {
	e.tasks--
	return nil
}

func TestATaskWithoutItsNetworksIsReplaced(t *testing.T) {
	const always = 10000
	for _, tasks := range []int{1, always} {
		w, p := withContainers()
		p.Steps[len(p.Steps)-1].Await.Services = []string{"db"}
		engine := &detachingEngine{w.Process(), tasks}
		all := engine.Ports()
		all.Applications = engine
		_, err := apply.Start(t.Context(), all, runtest.Request(p, t.TempDir()))
		if tasks == always && (err == nil || !strings.Contains(err.Error(), "Service db does not run")) {
			t.Errorf("no task has its networks, and the run ends with %v", err)
		}
		if tasks != always && (err != nil || engine.tasks != 0) {
			t.Errorf("%d tasks are not replaced, and the run ends with %v", engine.tasks, err)
		}
	}
}
