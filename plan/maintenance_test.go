package plan_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// maintenanceInput returns a golden case in which all nodes run Docker 26.1.5, and a maintenance is allowed.
func maintenanceInput(t *testing.T, name string) plan.Input {
	t.Helper()
	in := plantest.CaseInput(t, name)
	for i := range in.State.Hosts {
		h := &in.State.Hosts[i]
		h.BootID, h.Engine.Version = "boot-of-"+h.Name, "26.1.5+dfsg1"
		h.Storage = cmp.Or(h.Storage, &state.Storage{})
	}
	for i := range in.State.Swarm.Nodes {
		in.State.Swarm.Nodes[i].EngineVersion = "26.1.5+dfsg1"
	}
	in.Maintenance.IsAllowed = true
	return in
}

func nodesOfSteps(p *document.Plan, kind document.Kind) string {
	steps := lists.Filter(p.Steps, func(s document.Step) bool { return s.Kind == kind })
	return strings.Join(lists.Map(steps, func(s document.Step) string { return s.Node }), " ")
}

func TestMaintenanceSelectsNodes(t *testing.T) {
	rebootAll := func(in *plan.Input) { in.Maintenance.Reboot = document.RebootAll }
	declare := func(version, install string) func(*plan.Input) {
		return func(in *plan.Input) {
			in.Config.Cluster.Maintenance = schema.Maintenance{EngineVersion: version, Install: install}
		}
	}
	recordBoots := func(in *plan.Input) {
		in.State.Maintenance = &state.Maintenance{BeganAt: in.Now, Boots: map[string]string{"m2": "earlier", "m3": "boot-of-m3"}}
	}
	type edits = []func(*plan.Input)
	tests := map[string]struct {
		edits                   edits
		reboots, installs, code string
	}{
		"followers, leader, workers": {edits: edits{rebootAll}, reboots: "m2 m3 m1 w1"},
		"target":                     {edits: edits{rebootAll, func(in *plan.Input) { in.Targets = []string{"w1"} }}, reboots: "w1"},
		"required": {reboots: "m3", edits: edits{func(in *plan.Input) {
			in.Maintenance.Reboot, in.State.Host("m3").IsRebootRequired = document.RebootRequired, true
		}}},
		"own host": {edits: edits{rebootAll, func(in *plan.Input) { in.Here.BootID = "boot-of-m3" }},
			reboots: "m2 m1 w1", code: diag.MaintenanceRefused},
		"rebooted since the review": {reboots: "m3 m1 w1", edits: edits{rebootAll, func(in *plan.Input) {
			in.Maintenance.ReviewedBoots = map[string]string{"m2": "earlier"}
		}}},
		"continued": {edits: edits{recordBoots}, reboots: "m3"},
		"cancelled": {edits: edits{recordBoots, func(in *plan.Input) { in.Maintenance.Reboot = document.RebootCancel }}},
		"a manager is lost": {code: diag.MaintenanceRefused, edits: edits{rebootAll, func(in *plan.Input) {
			in.Targets = []string{"m2"}
			plantest.Lose(in.State, "m3")
		}}},
		"unknown storage": {code: diag.MaintenanceRefused, edits: edits{rebootAll, func(in *plan.Input) {
			in.State.Host("w1").Storage = nil
		}}},
		"reboot after a failed installation": {code: diag.MaintenanceRefused, edits: edits{rebootAll, func(in *plan.Input) {
			in.State.Host("w1").HasUnfinishedInstall = true
		}}},
		"failed installation without install": {code: diag.InstallUnfinished, edits: edits{func(in *plan.Input) {
			in.State.Host("w1").HasUnfinishedInstall = true
		}}},
		"upgrade":         {edits: edits{declare("28.5.2", "true")}, installs: "m2 m3 m1 w1"},
		"same version":    {edits: edits{declare("26.1.5", "true")}},
		"downgrade":       {edits: edits{declare("25.0.5", "true")}, installs: "m2 m3 m1 w1", code: diag.EngineDowngrade},
		"split overlays":  {edits: edits{declare("29.1.0", "true")}, installs: "m2 m3 m1 w1", code: diag.OverlayVersions},
		"without install": {edits: edits{declare("28.5.2", "")}, code: diag.EngineVersionDiffers},
		"scheduled run":   {edits: edits{declare("28.5.2", "true"), func(in *plan.Input) { in.Maintenance.IsAllowed = false }}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			in := maintenanceInput(t, "fresh")
			for _, edit := range test.edits {
				edit(&in)
			}
			p := plantest.PlanOf(t, in)
			if nodesOfSteps(p, document.Reboot) != test.reboots || nodesOfSteps(p, document.Install) != test.installs {
				t.Errorf("steps: %s; unmet: %+v", plantest.StepsOf(p), p.Unmet)
			}
			hasCode := slices.ContainsFunc(p.Hazards, func(h document.Hazard) bool { return h.Code == test.code })
			if test.code == "" && len(p.Unmet) > 0 || test.code != "" && !hasCode && plantest.UnmetWith(p, test.code) == nil {
				t.Errorf("want the code %q; hazards: %+v; unmet: %+v", test.code, p.Hazards, p.Unmet)
			}
			if startsAnew := p.Maintains() && in.State.Maintenance == nil; startsAnew != (nodesOfSteps(p, document.Verify) != "") {
				t.Errorf("only a new maintenance starts with a backup: %s", plantest.StepsOf(p))
			}
		})
	}
}

func TestMaintenanceUnlocksManagers(t *testing.T) {
	in := maintenanceInput(t, "autolocked")
	in.Maintenance.Reboot = document.RebootAll
	p := plantest.PlanOf(t, in)
	p.Steps = lists.Filter(p.Steps, document.Step.Maintains)
	if nodesOfSteps(p, document.Unlock) != "m2 m3 m1" {
		t.Errorf("steps: %s; unmet: %+v", plantest.StepsOf(p), p.Unmet)
	}
}

func TestJoinWarnsOfSplitOverlays(t *testing.T) {
	for version, warns := range map[string]bool{"28.2.2": true, "28.5.2": false} {
		in := maintenanceInput(t, "fresh")
		plantest.OutOfSwarm(in.State, "w1")
		plantest.Unlisted(in.State, "w1")
		in.State.Host("w1").Engine.Version = version
		p := plantest.PlanOf(t, in)
		if nodesOfSteps(p, document.Join) != "w1" || slices.Contains(plantest.CodesOf(p), diag.OverlayVersions) != warns {
			t.Errorf("%s: steps: %s; codes: %v", version, plantest.StepsOf(p), plantest.CodesOf(p))
		}
	}
}

// unfinishedRebootInput returns a case in which a maintenance of the given age has yet to reboot m3.
func unfinishedRebootInput(t *testing.T, age time.Duration) plan.Input {
	t.Helper()
	in := maintenanceInput(t, "fresh")
	in.State.Maintenance = &state.Maintenance{BeganAt: in.Now.Add(-age), Boots: map[string]string{"m3": "boot-of-m3"}}
	return in
}

func TestContinuedMaintenanceBacksUp(t *testing.T) {
	const week = 7 * 24 * time.Hour
	tests := map[string]struct {
		age                time.Duration
		reboot             document.RebootMode
		isDrained, backsUp bool
	}{
		"recent":         {age: time.Hour},
		"old":            {age: week, backsUp: true},
		"other work":     {age: time.Hour, reboot: document.RebootAll, backsUp: true},
		"cancelled":      {age: week, reboot: document.RebootCancel},
		"a node is down": {age: week, isDrained: true},
	}
	for name, test := range tests {
		in := unfinishedRebootInput(t, test.age)
		in.Maintenance.Reboot = test.reboot
		if test.isDrained {
			id := in.State.Host("w1").NodeID()
			entry := lists.FindPointer(in.State.Swarm.Nodes, func(n *state.SwarmNode) bool { return n.ID == id })
			in.State.Maintenance.Current = &state.NodeInMaintenance{Name: "w1", NodeID: id, Availability: entry.Availability}
			entry.Availability = state.AvailabilityDrain
		}
		if p := plantest.PlanOf(t, in); !p.Maintains() || test.backsUp != (nodesOfSteps(p, document.Verify) != "") {
			t.Errorf("%s: steps: %s; unmet: %+v", name, plantest.StepsOf(p), p.Unmet)
		}
	}
}

func TestRecoveryOnlyWarnsOfUnfinishedMaintenance(t *testing.T) {
	for name, edit := range map[string]func(*plan.Input){
		"just finished": func(in *plan.Input) { in.HasRecovered = true },
		"lost quorum": func(in *plan.Input) {
			plantest.Lose(in.State, "m2")
			plantest.Lose(in.State, "m3")
			in.State.Swarm = nil
		},
	} {
		in := unfinishedRebootInput(t, time.Hour)
		edit(&in)
		p := plantest.PlanOf(t, in)
		warns := slices.Contains(plantest.CodesOf(p), diag.MaintenanceUnfinished)
		if p.Maintains() || !warns || plantest.UnmetWith(p, diag.MaintenanceRefused) != nil {
			t.Errorf("%s: steps: %s; hazards: %+v; unmet: %+v", name, plantest.StepsOf(p), p.Hazards, p.Unmet)
		}
	}
}

func TestMaintenanceInstallsSchedulesFirst(t *testing.T) {
	in := maintenanceInput(t, "fresh")
	in.Maintenance.Reboot = document.RebootAll
	in.Config.Backups[0].Schedule = &schema.Schedule{At: "03:10", On: "m1"}
	p := plantest.PlanOf(t, in)
	schedule, node := slices.IndexFunc(p.Steps, document.Step.Schedules), slices.IndexFunc(p.Steps, document.Step.Maintains)
	if schedule < 0 || schedule > node {
		t.Errorf("steps: %s; unmet: %+v", plantest.StepsOf(p), p.Unmet)
	}
}

func TestUpgradeNamesContainersWithSocket(t *testing.T) {
	for version, warns := range map[string]bool{"28.5.2": false, "29.0.0": true, "29.3.1": true} {
		in := maintenanceInput(t, "fresh")
		in.Config.Cluster.Maintenance = schema.Maintenance{EngineVersion: version, Install: "true"}
		in.State.Host("w1").Storage.Containers = []state.LocalContainer{{Name: "traefik", Running: true,
			Mounts: []state.DataMount{{Type: state.MountBind, Source: "/run/docker.sock", ReadOnly: true}}}}
		p := plantest.PlanOf(t, in)
		hazard := lists.Find(p.Hazards, func(h document.Hazard) bool { return h.Code == diag.OldClientsRefused })
		if strings.Contains(hazard.Text, "container traefik on w1") != warns {
			t.Errorf("%s: hazards: %+v; unmet: %+v", version, p.Hazards, p.Unmet)
		}
	}
}
