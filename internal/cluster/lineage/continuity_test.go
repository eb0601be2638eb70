package lineage

import (
	"fmt"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func TestOnlyARunThatAHostShouldRememberIsAFork(t *testing.T) {
	const source = "volume.data"
	at := func(hour int) time.Time { return time.Date(2026, 3, 10, hour, 0, 0, 0, time.UTC) }
	run := func(st *state.State) *state.StoringRun { return st.Repositories[0].Backups[0].Data[0].Run }
	restore := func(hour int) []state.HostRestore {
		return []state.HostRestore{{ID: at(hour).Format(state.IDTime) + "-a." + state.SourceKeyOnHost(source), Phase: state.RestoreDone}}
	}
	for name, c := range map[string]struct {
		change func(*state.State, *state.Host)
		isFork bool
	}{
		"a snapshot":                  {func(*state.State, *state.Host) {}, true},
		"a renamed node":              {func(st *state.State, _ *state.Host) { run(st).Node = "former" }, true},
		"a restore before the run":    {func(_ *state.State, h *state.Host) { h.DataRestores = restore(1) }, true},
		"a restore after the run":     {func(_ *state.State, h *state.Host) { h.DataRestores = restore(3) }, false},
		"a host without a history":    {func(_ *state.State, h *state.Host) { h.History = nil }, false},
		"a new lineage":               {func(_ *state.State, h *state.Host) { h.History.Lineage = "B" }, false},
		"a node from the same image":  {func(st *state.State, _ *state.Host) { run(st).Node = "w2" }, false},
		"a run since the observation": {func(st *state.State, _ *state.Host) { st.ObservedAt = at(2) }, false},
		"an undo":                     {func(st *state.State, _ *state.Host) { st.Repositories[0].Backups[0].Undoes = "x" }, false},
		"a failed run with the same serial": {func(_ *state.State, h *state.Host) {
			h.History.Runs = append(h.History.Runs, state.RememberedRun{ID: "failed", Serial: 2})
		}, true},
		"a repository that is far behind": {func(_ *state.State, h *state.Host) {
			h.History.Runs = nil
			for i := range uint64(state.MaxRememberedRuns) {
				h.History.Runs = append(h.History.Runs, state.RememberedRun{ID: fmt.Sprint(i), Serial: 3 + i})
			}
		}, false},
	} {
		st := &state.State{ObservedAt: at(4),
			Hosts: []state.Host{{Name: "w1", History: &state.HostHistory{Lineage: "A", Runs: []state.RememberedRun{{ID: "first", Serial: 1}}}}, {Name: "w2"}},
			Repositories: []state.Repository{{Backups: []state.Backup{{ID: "second", TakenAt: at(2), Data: []state.BackupData{
				{Kind: state.DataVolume, Name: "data", Run: &state.StoringRun{Node: "w1", Lineage: "A", Serial: 2, At: at(2)}}}}}}}}
		c.change(st, &st.Hosts[0])
		if fork := NewContinuity(st, at(4)).ForkOf("w1", source); (fork != nil) != c.isFork {
			t.Errorf("after %s the fork is %+v", name, fork)
		}
	}
}
