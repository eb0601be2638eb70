package observe

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/requeen/requeen/internal/application/applications"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/host"
)

// busyMachine needs twice the timeout for each probe.
type busyMachine struct{ machine }

func (busyMachine) answers(ctx context.Context) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(2 * DefaultHostTimeout):
		return true
	}
}

func (m busyMachine) IdentifyDirectories(ctx context.Context, _ []string, _ []host.ContainerMountSource) host.DirectoryIdentityReport {
	return host.DirectoryIdentityReport{HasAllMountTables: m.answers(ctx)}
}

func (m busyMachine) InspectPaths(ctx context.Context, paths []string) host.PathReport {
	p := state.LocalPath{Path: paths[0]}
	if m.answers(ctx) {
		p.Kind, p.Mount = state.PathDirectory, p.Path
	}
	return host.PathReport{Paths: []state.LocalPath{p}}
}

func TestTheMountsOfASlowHostAreRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &look{o: Options{HostTimeout: DefaultHostTimeout}}
		path := l.inspectPathsWithRetry(t.Context(), busyMachine{}, []string{"/srv"}).Paths[0]
		wanted := []applications.ServiceDataDirectory{{Path: path, TaskContainers: []state.LocalContainer{{ID: "task"}}}}
		if report := l.identifyDirectories(t.Context(), busyMachine{}, wanted); path.Kind == "" || !report.HasAllMountTables {
			t.Errorf("got %+v and %+v, want both answered", path, report)
		}
	})
}
