package observe

import (
	"errors"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

// TestContainersAreLookedAtForRecoveriesOnly: where no manager answers, or where
// they are asked for; a healthy swarm is not made to list them.
func TestContainersAreLookedAtForRecoveriesOnly(t *testing.T) {
	for name, c := range map[string]struct {
		leader, asked, want bool
	}{
		"healthy":          {leader: true},
		"healthy, asked":   {leader: true, asked: true, want: true},
		"without a leader": {want: true},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := declare("m1", "m2", "w1")
			w := healthyWorld(cfg)
			if !c.leader {
				leaderless(w)
			}
			for _, m := range w.machines {
				m.engine.made = []state.Container{{ID: "of " + m.name}}
			}
			w.machines["m2"].engine.madeErr = errors.New("it hangs")
			s, err := read(t.Context(), cfg, w.ports(), Options{Now: func() time.Time { return observedAt }, Containers: c.asked})
			if err != nil {
				t.Fatal(err)
			}
			if asked := w.machines["w1"].engine.madeAsked; (asked > 0) != c.want {
				t.Errorf("w1 was asked %d times", asked)
			}
			for _, h := range s.Hosts {
				known := c.want && h.Name != "m2"
				if (h.ContainersLooked == state.Present) != known || len(h.Containers) == 1 != known {
					t.Errorf("%s: %q %+v", h.Name, h.ContainersLooked, h.Containers)
				}
			}
		})
	}
}

// TestWhatRanBeforeAPowerCutIsNotCounted: an engine goes on to count it, and a plan would tell of
// containers outside the swarm that are not there. So it would of a task that the swarm does not say to run yet.
func TestWhatRanBeforeAPowerCutIsNotCounted(t *testing.T) {
	cfg := declare("m1", "m2", "w1")
	w := healthyWorld(cfg)
	for _, m := range w.machines {
		m.engine.info.Containers = 3
		m.engine.running = []state.Container{{ID: "proxy"}}
	}
	w.machines["w1"].engine.running = append(w.machines["w1"].engine.running, state.Container{ID: "web.1", TaskID: "just started"})
	w.machines["m2"].engine.madeErr = errors.New("it hangs")
	s, err := read(t.Context(), cfg, w.ports(), Options{Now: func() time.Time { return observedAt }})
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range s.Hosts {
		if want := map[string]int{"m1": 1, "m2": 3, "w1": 1}[h.Name]; h.Engine.Containers != want {
			t.Errorf("%s runs %d containers, want %d", h.Name, h.Engine.Containers, want)
		}
	}
}

// TestVolumeHoldersAreAskedForOnDemand: a look of plan or apply costs no call more,
// and an engine that does not say leaves them unknown.
func TestVolumeHoldersAreAskedForOnDemand(t *testing.T) {
	for _, asked := range []bool{false, true} {
		cfg := declare("m1", "m2", "w1")
		w := healthyWorld(cfg)
		for _, m := range w.machines {
			m.engine.holds = []state.VolumeHolder{{Name: "requeen-r1-" + m.name}}
		}
		w.machines["m2"].engine.madeErr = errors.New("it hangs")
		s, err := read(t.Context(), cfg, w.ports(), Options{Now: func() time.Time { return observedAt }, VolumeHolders: asked})
		if err != nil {
			t.Fatal(err)
		}
		for _, h := range s.Hosts {
			e := w.machines[h.Name].engine
			if e.holdAsked > 0 != asked || e.madeAsked > 0 {
				t.Errorf("%s was asked %d times for holders, %d times for the containers of tasks", h.Name, e.holdAsked, e.madeAsked)
			}
			known := asked && h.Name != "m2"
			if (h.VolumeHoldersLooked == state.Present) != known || len(h.VolumeHolders) == 1 != known {
				t.Errorf("%s: %q %+v", h.Name, h.VolumeHoldersLooked, h.VolumeHolders)
			}
		}
	}
}
