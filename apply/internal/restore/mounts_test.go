package restore_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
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
	sees := func(owner int64, hasFiles bool) *state.MountedPlace {
		return &state.MountedPlace{Path: ".", Owner: owner, HasFiles: hasFiles}
	}
	later := time.Unix(1, 0) // than the container's start
	for name, c := range map[string]struct {
		mount  state.LiveMount
		before *state.MountedPlace // nil of an older backup
		says   string              // "" of a success
	}{
		"it has the restored volume":      {state.LiveMount{IsPlainVolume: true, Seen: sees(33, true)}, sees(33, true), ""},
		"it has the copy that is aside":   {state.LiveMount{IsOutdated: true, Seen: sees(0, true)}, nil, "docker restart busy"},
		"the owner is none of its users":  {state.LiveMount{IsPlainVolume: true, Seen: sees(state.UnmappedOwner, true)}, nil, "userns-remap"},
		"the owner never was one of them": {state.LiveMount{IsPlainVolume: true, Seen: sees(state.UnmappedOwner, true)}, sees(state.UnmappedOwner, true), ""},
		"the host's root owns its folder": {state.LiveMount{Seen: sees(state.UnmappedOwner, true)}, nil, ""},
		"it has another, outdated volume": {state.LiveMount{Volume: "other", IsOutdated: true, Seen: sees(0, true)}, nil, ""},
		"its files are not there":         {state.LiveMount{Seen: sees(33, false)}, sees(33, true), "has no files"},
		"its mount hangs":                 {state.LiveMount{IsUnreadable: true}, nil, "can't be read"},
		"it has just ended":               {state.LiveMount{}, sees(33, true), ""},
		"it never had files":              {state.LiveMount{Seen: sees(33, false)}, sees(33, false), ""},
		"it has removed its files":        {state.LiveMount{Seen: sees(33, false), ChangedAt: later}, sees(33, true), ""},
		"it sees another owner":           {state.LiveMount{Seen: sees(7, true), HostOwner: 1007, UserOffset: 1000}, sees(33, true), "chown -hR --from=1007 1033"},
		"it has changed the owner":        {state.LiveMount{Seen: sees(7, true), ChangedAt: later}, sees(33, true), ""},
		"it mounts another subpath":       {state.LiveMount{Subpath: "other", Seen: sees(7, false)}, sees(33, true), ""},
	} {
		w, p := withContainers()
		restored := lists.Find(p.Steps, func(s document.Step) bool { return s.Kind == document.RestoreVolume })
		if c.mount.Container = "busy"; c.mount.Volume == "" {
			c.mount.Volume = restored.DataRestore.Volume
		}
		engine := mountingEngine{w.Process(), c.mount}
		all := engine.Ports()
		all.Applications = engine
		if c.before != nil {
			all.Observer = applytest.ObserverFunc(notingObserver{all.Observer, *c.before}.Observe)
		}
		_, err := apply.Start(t.Context(), all, runtest.Request(p, t.TempDir()))
		if (err == nil) != (c.says == "") || err != nil && !strings.Contains(err.Error(), c.says) {
			t.Errorf("%s: the run ends with %v", name, err)
		}
	}
}

// notingObserver gives each source of each backup the note of one mount.
type notingObserver struct {
	ports.Observer
	place state.MountedPlace
}

func (o notingObserver) Observe(ctx context.Context) (*state.State, error) {
	seen, err := o.Observer.Observe(ctx)
	if err != nil {
		return nil, err
	}
	for _, r := range seen.Repositories {
		for _, b := range r.Backups {
			for i := range b.Data {
				b.Data[i].Places = []state.MountedPlace{o.place}
			}
		}
	}
	return seen, nil
}
