package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

const nightlyOnW1 = "  schedule {\n    at = \"03:10\"\n    on = \"w1\"\n  }\n"

func withNightly(g golden) golden {
	return g.with(strings.Replace(g.config, "  swarm {", nightlyOnW1+"  swarm {", 1))
}

// allWiped is a swarm of which only a backup with these sources is left.
func allWiped(name, about string, sources ...string) golden {
	return of(name, about, func(st *state.State) {
		b := withFound(st, 5*time.Hour, sources...)
		b.Raft, b.OpenedAt = *log("m2", 7, 940), observedAt.Add(-time.Hour)
		lost(st)
		for _, m := range []string{"m1", "m2", "m3"} {
			wiped(st, m)
		}
		keep(st, b)
	}).with(ruled(3, allRungs, ""))
}

func laterScheduleCases() []golden {
	later := func(name, about string, lacksData bool, edit func(*state.State)) golden {
		g := withNightly(of(name, about, edit))
		g.later = []plan.LaterSchedule{{Backup: "state", Node: "w1", LacksData: lacksData}}
		return g
	}
	noLock := later("schedule-later-no-lock", "After a recovery without the lock, a schedule that is missing is named.", false, nil)
	noLock.noLock = true
	return []golden{
		withNightly(allWiped("schedule-announced", "A restore has no schedule step, and says that the same apply installs the schedule.")).
			want("prepare m2, hold m2, fence m1, fence m3, restore m2, start m2, init m2, join m1, update-node m1, remove-node m1, "+
				"join m3, update-node m3, remove-node m3, rotate-join-tokens m2, await w1, adapt m2, await-services m2", "RQ209", "RQ125", "RQ134"),
		later("schedule-later", "After a recovery only its schedule is planned: no backup that is due, and no removal that was not announced.", false,
			func(st *state.State) { st.Host("m1").Schedules = []state.HostSchedule{placed("old")} }).want("schedule w1"),
		later("schedule-later-held", "An old manager is still held, which keeps no schedule from another host.", false,
			func(st *state.State) { cut(st, "m2", state.RecoveryFenced) }).want("schedule w1"),
		later("schedule-later-lost", "The schedule's host is lost, and not replaced.", false, func(st *state.State) { lose(st, "w1") }).want("", "RQ270"),
		later("schedule-later-lacks-data", "Not all data are back, so a scheduled backup would do harm.", true, nil).want("", "RQ280"),
		noLock.want("", "RQ280"),
	}
}

func TestWhichPlansAnnounceTheSchedule(t *testing.T) {
	restore := func(only, exclude []string) golden {
		g := allWiped("", "", "volume.pg m1")
		g.restore, g.only, g.exclude = "latest", only, exclude
		return g
	}
	for name, c := range map[string]struct {
		golden
		lacksData bool
	}{
		"its host is replaced": {replacedWorker(nil), false},
		"all is restored":      {restore(nil, nil), false},
		"images are left out":  {restore(nil, []string{"image.*"}), false},
		"a volume is left out": {restore(nil, []string{"volume.pg"}), true},
		"only the swarm":       {restore([]string{plan.PartSwarm}, nil), true},
	} {
		p := protected(t, c.golden, nightlyOnW1)
		if slices.ContainsFunc(p.Steps, plan.Step.Schedules) || len(p.LaterSchedules) != 1 || p.LaterSchedules[0].LacksData != c.lacksData {
			t.Errorf("%s: %s; announced are %+v", name, p.Summary, p.LaterSchedules)
		}
	}
}
