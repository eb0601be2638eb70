package apply_test

import (
	"context"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/applytest"
	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// mountingEngine has a container with one mount.
type mountingEngine struct {
	*applytest.Process
	mount state.LiveMount
}

func (e mountingEngine) LiveMounts(_ context.Context, _, _ string, isWanted func(state.LiveMount) bool) ([]state.LiveMount, error) {
	return lists.Filter([]state.LiveMount{e.mount}, isWanted), nil
}

func TestARestoreFailsIfAContainerDoesNotSeeItsData(t *testing.T) {
	for name, c := range map[string]struct {
		mount state.LiveMount
		says  string // "" of a success
	}{
		"it has the restored volume":      {mount: state.LiveMount{IsPlainVolume: true}},
		"it has the copy that is aside":   {state.LiveMount{IsOutdated: true}, "docker restart busy"},
		"the owner is none of its users":  {state.LiveMount{IsPlainVolume: true, HasForeignOwner: true}, "userns-remap"},
		"the host's root owns its folder": {mount: state.LiveMount{HasForeignOwner: true}},
		"it has another, outdated volume": {mount: state.LiveMount{Volume: "other", IsOutdated: true}},
	} {
		w, p := withContainers()
		restored := lists.Find(p.Steps, func(s plan.Step) bool { return s.Kind == plan.RestoreVolume })
		if c.mount.Container = "busy"; c.mount.Volume == "" {
			c.mount.Volume = restored.DataRestore.Volume
		}
		engine := mountingEngine{w.Process(), c.mount}
		all := engine.Ports()
		all.Applications = engine
		_, err := apply.Start(t.Context(), all, request(p, t.TempDir()))
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: the run ends with %v", name, err)
		}
	}
}
