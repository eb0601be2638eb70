package schedule_test

import (
	"cmp"
	"slices"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestScheduleSettles: what a step has put there leaves nothing to do, and each thing
// that is not as it would be put now does.
func TestScheduleSettles(t *testing.T) {
	in := plantest.CaseInput(t, "schedule-new")
	first := plantest.ScheduleStep(t, in)
	if first == nil {
		t.Fatal("no step")
	}
	settled := func() *state.HostSchedule {
		in.State.Host("m1").Schedules = []state.HostSchedule{{Cluster: "prod", Backup: "state", Declared: first.Schedule.Declared, Version: "0.1.0", Timer: "active"}}
		return &in.State.Host("m1").Schedules[0]
	}
	settled()
	if s := plantest.ScheduleStep(t, in); s != nil {
		t.Fatalf("it is there, and planned again: %s", s.Reason)
	}
	for name, spoil := range map[string]func(*state.HostSchedule){
		"damage":        func(s *state.HostSchedule) { s.Damage = "the timer's unit was changed" },
		"timer":         func(s *state.HostSchedule) { s.Timer = "inactive" },
		"version":       func(s *state.HostSchedule) { s.Version = "0.0.9" },
		"configuration": func(s *state.HostSchedule) { s.Declared = "other" },
		"values":        func(s *state.HostSchedule) { s.Stale = []string{"UNLOCK_KEY"} },
		"time zone":     func(s *state.HostSchedule) { s.SkippedDay = "2026-03-29" },
		"cluster":       func(s *state.HostSchedule) { s.Cluster = "test" },
	} {
		spoil(settled())
		if s := plantest.ScheduleStep(t, in); s == nil || s.Kind != document.PutSchedule {
			t.Errorf("%s: nothing is planned", name)
		}
	}
	settled()
	in.ToolVersion = "0.2.0"
	if plantest.ScheduleStep(t, in) == nil {
		t.Error("a newer requeen plans nothing")
	}
}

// TestSchedulesStayOutOfPartialPlans: a schedule's own run plans its backup alone, and
// must not replace what runs it.
func TestSchedulesStayOutOfPartialPlans(t *testing.T) {
	in := plantest.CaseInput(t, "schedule-and-due")
	in.Targets = []string{"backup.state"}
	if s := plantest.ScheduleStep(t, in); s != nil {
		t.Errorf("planned: %+v", s)
	}
}

func TestScheduleThatStoresElsewhereNeedsApproval(t *testing.T) {
	const elsewhere = "sftp://backup@nas/first"
	for name, c := range map[string]struct {
		golden, node, backup, storesIn string
		needsApproval                  bool
	}{
		"replaced":                {"schedule-new", "m1", "state", elsewhere, true},
		"moved, and replaced":     {"schedule-new", "m2", "state", elsewhere, true},
		"removed":                 {"schedule-stray", "m1", "state", elsewhere, true},
		"its block has gone":      {"schedule-new", "m1", "old", "", true},
		"changed":                 {"schedule-new", "m1", "state", "", false},
		"moved":                   {"schedule-new", "m2", "state", "", false},
		"removed from this block": {"schedule-stray", "m1", "state", "", false},
	} {
		in := plantest.CaseInput(t, c.golden)
		have := plantest.Placed(c.backup)
		have.StoresIn = cmp.Or(c.storesIn, in.Config.Repositories[0].Location())
		in.State.Host(c.node).Schedules = []state.HostSchedule{have}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		asks := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.ScheduleForeign && h.Node == c.node })
		if asks != c.needsApproval || len(p.Steps) == 0 || p.Steps[0].Destroys() != asks {
			t.Errorf("%s: hazards %+v, steps %+v", name, p.Hazards, p.Steps)
		}
	}
}
