package plan_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

const armRemedy = "Put it at /usr/bin/requeen-linux-arm64"

// withoutArm builds the plan of a machine that has the program for amd64 alone.
func withoutArm(t *testing.T, in plan.Input) *document.Plan {
	t.Helper()
	in.HelperSystems = []string{"linux/amd64"}
	in.HelperLacks = map[string]plan.HelperLack{"linux/arm64": {Reason: "it is not there", Remedy: armRemedy}}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestNoPlanFailsHalfwayForAHelper takes each golden case to arm64 hosts that are reached with sudo.
func TestNoPlanFailsHalfwayForAHelper(t *testing.T) {
	refused := 0
	for _, g := range plantest.Goldens() {
		in := g.Input(t)
		for i := range in.State.Hosts {
			in.State.Hosts[i].System = "linux/arm64"
		}
		if p := withoutArm(t, in); p.Recovery == nil {
			continue // as root, a recovery needs no program
		}
		for i := range in.Config.Nodes {
			in.Config.Nodes[i].Connection.Become = "sudo"
		}
		p := withoutArm(t, in)
		if slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Init || s.Kind == document.Join }) {
			t.Errorf("%s needs an engine that can't be reached", g.Name)
		}
		if len(p.Steps) == 0 && len(p.Unmet) > 0 && p.Unmet[0].Code == diag.HelperMissing && strings.Contains(p.Unmet[0].Remedy, armRemedy) {
			refused++
		}
	}
	if refused == 0 {
		t.Error("no recovery names the file")
	}
}

func TestAScheduleCarriesTheProgramsOfOtherNodes(t *testing.T) {
	in := plantest.CaseInput(t, "schedule-new")
	first, worker := plantest.ScheduleStep(t, in), in.State.Host("w1")
	in.State.Host("m1").Schedules = []state.HostSchedule{{Cluster: "prod", Backup: "state", Declared: first.Schedule.Declared, Version: "0.1.0", Timer: "active"}}
	have, arm := &in.State.Host("m1").Schedules[0], []string{"linux/arm64"}
	worker.System = "linux/arm64"
	if s := plantest.ScheduleStep(t, in); len(first.Schedule.Helpers) > 0 || s == nil || !slices.Equal(s.Schedule.Helpers, arm) {
		t.Fatalf("a node of a new architecture: %+v", s)
	}
	if p := withoutArm(t, in); len(p.Steps)+len(p.Unmet) > 0 {
		t.Errorf("renewed for a program that is not at hand: %+v %+v", p.Steps, p.Unmet)
	}
	have.Helpers = arm
	for _, system := range []string{"linux/arm64", ""} {
		if worker.System = system; plantest.ScheduleStep(t, in) != nil {
			t.Errorf("renewed again for a worker of the system %q", system)
		}
	}
	have.Version = "0.0.9"
	if s := plantest.ScheduleStep(t, in); !slices.Equal(s.Schedule.Helpers, arm) {
		t.Error("the program is dropped while its node is away")
	}
}

func TestAScheduleNamesWhatItsRunsLack(t *testing.T) {
	in := plantest.CaseInput(t, "schedule-new")
	restic := state.Restic{Version: "0.18.0", System: "linux/amd64"}
	in.Config.Backups[0].Incremental, in.State.Restic = true, restic
	in.State.Host("w1").System, in.State.Host("w1").Restic = "linux/arm64", state.Restic{}
	p := withoutArm(t, in)
	for code, remedy := range map[string]string{diag.HelperMissing: armRemedy, diag.ResticMissing: "restic/releases"} {
		if !slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool {
			return h.Code == code && h.Node == "w1" && strings.Contains(h.Remedy, remedy)
		}) {
			t.Errorf("no %s: %+v", code, p.Hazards)
		}
	}
}
