//go:build slow

package host

import (
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/state"
)

func (f *fakeHost) recordRun(id string) *state.HostHistory {
	f.t.Helper()
	history, err := f.host.RecordRun(f.t.Context(), "prod", id, time.Unix(1800000000, 0))
	if err != nil {
		f.t.Fatal(err)
	}
	return history
}

func (f *fakeHost) writeHistory(line string) {
	f.t.Helper()
	f.recordRun("first")
	if err := os.WriteFile(f.host.pool.stateDir()+"/history/prod", []byte(line), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func TestHistoryListsAStreamOnceAndIsReadBack(t *testing.T) {
	f := newScheduleHost(t)
	first := f.recordRun("stream")
	f.recordRun("backup")
	at := time.Unix(1800000000, 0).UTC()
	want := &state.HostHistory{Lineage: first.Lineage,
		Runs: []state.RememberedRun{{ID: "backup", Serial: 2, At: at}, {ID: "stream", Serial: 3, At: at}}}
	if have := f.recordRun("stream"); !reflect.DeepEqual(have, want) {
		t.Errorf("the history is %+v, want %+v", have, want)
	}
	facts, err := f.host.Probe(t.Context(), ProbeOptions{Cluster: "prod"})
	if err != nil || !reflect.DeepEqual(facts.Host.History, want) {
		t.Errorf("the probe has read %+v, %v", facts.Host.History, err)
	}
}

func TestFullHistoryDropsItsOldestRun(t *testing.T) {
	f := newScheduleHost(t)
	var line strings.Builder
	for serial := range state.MaxRememberedRuns {
		fmt.Fprintf(&line, " backup%d,%[1]d,1700000000", serial+1)
	}
	f.writeHistory("LINEAGE" + line.String() + "\n")
	if h := f.recordRun("next"); h.Lineage != "LINEAGE" || len(h.Runs) != state.MaxRememberedRuns || h.Runs[0].Serial != 2 {
		t.Errorf("the history is %+v", h)
	}
}

func TestDamagedHistoryBeginsANewLineage(t *testing.T) {
	f := newScheduleHost(t)
	for _, line := range []string{"", "OLD", "OLD a,1", "OLD a,x,1 b,2,3", "OLD a,,1", "OLD a,1,", "OLD a,1,2,3", "OLD *"} {
		f.writeHistory(line + "\n")
		if h := f.recordRun("next"); h.Lineage == "OLD" || len(h.Runs) != 1 {
			t.Errorf("after %q the history is %+v", line, h)
		}
	}
}

func TestFrozenHistoryIsContinued(t *testing.T) {
	frozen, err := os.ReadFile("../../testing/formats/testdata/history/host")
	if err != nil {
		t.Fatal(err)
	}
	f, before := newScheduleHost(t), parseHistory(string(frozen))
	f.writeHistory(string(frozen))
	if h := f.recordRun("next"); h.Lineage != before.Lineage || !reflect.DeepEqual(h.Runs[:len(h.Runs)-1], before.Runs) {
		t.Errorf("the history was %+v, and is %+v", before, h)
	}
}

func TestScheduleOfAnotherMachineIsDamaged(t *testing.T) {
	lines := []string{"schedule=prod:state", "schedule.machine=" + state.MachineMark("machine1"), "schedule.damage="}
	for machine, isDamaged := range map[string]bool{"machine1": false, "machine2": true} {
		if s := parseSchedules(lines, machine, time.Now())[0]; (s.Damage != "") != isDamaged {
			t.Errorf("on %s the damage is %q", machine, s.Damage)
		}
	}
}
