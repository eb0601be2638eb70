package plantest

import (
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

const NightlyOnW1 = "  schedule {\n    at = \"03:10\"\n    on = \"w1\"\n  }\n"

func withNightly(g Golden) Golden {
	return g.With(strings.Replace(g.Config, "  swarm {", NightlyOnW1+"  swarm {", 1))
}

// AllWiped is a swarm of which only a backup with these sources is left.
func AllWiped(name, about string, sources ...string) Golden {
	return Of(name, about, func(st *state.State) {
		b := WithFound(st, 5*time.Hour, sources...)
		b.Raft, b.OpenedAt = *Log("m2", 7, 940), ObservedAt.Add(-time.Hour)
		Lost(st)
		for _, m := range []string{"m1", "m2", "m3"} {
			Wiped(st, m)
		}
		Keep(st, b)
	}).With(Ruled(3, AllRungs, ""))
}

func laterScheduleCases() []Golden {
	later := func(name, about string, lacksData bool, edit func(*state.State)) Golden {
		g := withNightly(Of(name, about, edit))
		g.Later = []document.LaterSchedule{{Backup: "state", Node: "w1", LacksData: lacksData}}
		return g
	}
	noLock := later("schedule-later-no-lock", "After a recovery without the lock, a schedule that is missing is named.", false, nil)
	noLock.NoLock = true
	return []Golden{
		withNightly(AllWiped("schedule-announced", "A restore has no schedule step, and says that the same apply installs the schedule.")).
			want("prepare m2, hold m2, fence m1, fence m3, restore m2, start m2, init m2, join m1, update-node m1, remove-node m1, "+
				"join m3, update-node m3, remove-node m3, rotate-join-tokens m2, await w1, adapt m2, await-services m2", "RQ125", "RQ134"),
		later("schedule-later", "After a recovery only its schedule is planned: no backup that is due, and no removal that was not announced.", false,
			func(st *state.State) { st.Host("m1").Schedules = []state.HostSchedule{Placed("old")} }).want("schedule w1"),
		later("schedule-later-held", "An old manager is still held, which keeps no schedule from another host.", false,
			func(st *state.State) { Cut(st, "m2", state.RecoveryFenced) }).want("schedule w1"),
		later("schedule-later-lost", "The schedule's host is lost, and not replaced.", false, func(st *state.State) { Lose(st, "w1") }).want("", "RQ270"),
		later("schedule-later-lacks-data", "Not all data are back, so a scheduled backup would do harm.", true, nil).want("", "RQ280"),
		noLock.want("", "RQ280"),
	}
}

// ScheduleStep builds and gives the one schedule step; nil where there is none.
func ScheduleStep(t *testing.T, in plan.Input) *document.Step {
	t.Helper()
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	for i := range p.Steps {
		if p.Steps[i].Schedules() {
			return &p.Steps[i]
		}
	}
	return nil
}
