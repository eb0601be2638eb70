package view_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// fleet returns a swarm with three managers, whose global service has a volume on each node.
func fleet(nodes int) plantest.Golden {
	st := plantest.Observed(3)
	config := strings.Replace(plantest.Ruled(3, plantest.AllRungs, ""), "  swarm {", "  applications {}\n  swarm {\n    consistency = \"live\"", 1)
	for i := 2; i <= nodes-3; i++ {
		name, address := fmt.Sprint("w", i), fmt.Sprint("10.0.0.", 20+i)
		st.Hosts = append(st.Hosts, plantest.Host(name, address, "worker"))
		st.Swarm.Nodes = append(st.Swarm.Nodes, state.SwarmNode{ID: plantest.IDOf(name), Hostname: name, Role: "worker", Availability: "active", Status: "ready", Addr: address})
		config += fmt.Sprintf("node %q {\n  address = %q\n  role = \"worker\"\n}\n", name, address)
	}
	service := state.Application{Name: "local", Mode: state.ModeGlobal, Mounts: []state.DataMount{{Type: state.MountVolume, Source: "local"}}}
	for i := range st.Hosts {
		h := &st.Hosts[i]
		service.Tasks = append(service.Tasks, state.PlannedTask{ID: "task-" + h.Name, NodeID: plantest.IDOf(h.Name), Running: true})
		h.Storage = &state.Storage{Volumes: []state.LocalVolume{{Name: "local", Driver: "local", Mountpoint: "/var/lib/docker/volumes/local/_data", Bytes: 4096}},
			Containers: []state.LocalContainer{{ID: "on-" + h.Name, Name: "local." + h.Name, Service: "local", Running: true, Mounts: service.Mounts}}}
	}
	st.Swarm.Applications = []state.Application{service}
	return plantest.Golden{State: st, Config: config}
}

func fleetBackup(t *testing.T, nodes int) *document.Plan {
	t.Helper()
	return plantest.PlanOf(t, plantest.Given(t, fleet(nodes)))
}

// fleetRecovery returns the plan that recovers all nodes onto empty hosts at new addresses.
func fleetRecovery(t *testing.T, nodes int) *document.Plan {
	t.Helper()
	g := fleet(nodes)
	st := g.State
	var sources []string
	for _, h := range st.Hosts {
		sources = append(sources, "volume.local@"+h.Name+" "+h.Name)
	}
	b := plantest.WithFound(st, time.Hour, sources...)
	for i := range b.Data {
		b.Data[i].Volume, b.Data[i].Application, b.Data[i].Bytes = "local", "local", 4096
	}
	plantest.Keep(st, b)
	plantest.Lost(st)
	for i := range st.Hosts {
		h := &st.Hosts[i]
		plantest.Wiped(st, h.Name)
		h.Address, h.Storage = strings.Replace(h.Address, "10.0.0.", "10.0.1.", 1), &state.Storage{}
	}
	g.Config = strings.ReplaceAll(g.Config, "10.0.0.", "10.0.1.")
	return plantest.PlanOf(t, plantest.Given(t, g))
}

// fleetRun returns the log of a run in which each step takes three seconds, and reports progress.
func fleetRun(p *document.Plan, more ...ports.Event) string {
	r := newTestRun(logScreen, p)
	r.Event(ports.Event{Type: ports.RunStarted})
	for _, step := range p.Steps {
		r.start(step.ID)
		r.Event(ports.Event{Type: ports.StepProgress, Step: step.ID, Text: "waiting"})
		r.wait(3)
		for _, e := range lists.Filter(more, func(e ports.Event) bool { return e.Step == step.ID }) {
			r.Event(e)
		}
		r.Event(stepDone(step.ID, "as planned", "as planned"))
	}
	r.Event(ports.Event{Type: ports.RunDone})
	return r.visible()
}

func TestManyNodesAddNoLines(t *testing.T) {
	for name, build := range map[string]func(*testing.T, int) *document.Plan{"backup": fleetBackup, "recovery": fleetRecovery} {
		some, many := build(t, 24), build(t, 100)
		golden(t, filepath.Join("testdata", "plan", "fleet-"+name+".txt"), planText(view.Screen{Width: 100}, some)+fleetRun(some))
		for _, c := range []struct {
			text string
			most int
		}{
			{planText(view.Screen{}, some), 60}, {planText(view.Screen{}, many), strings.Count(planText(view.Screen{}, some), "\n")},
			// A log also gets a line every 30 seconds, which is every ten steps.
			{fleetRun(some), 20 + len(some.Steps)/10}, {fleetRun(many), 20 + len(many.Steps)/10},
		} {
			if n := strings.Count(c.text, "\n"); n > c.most {
				t.Errorf("%s: %d lines, want at most %d:\n%s", name, n, c.most, c.text)
			}
		}
	}
}

func TestManyNodesKeepWhatDecides(t *testing.T) {
	p := fleetRecovery(t, 24)
	stepOn := func(kind document.Kind, node string) *document.Step {
		return &p.Steps[slices.IndexFunc(p.Steps, func(s document.Step) bool { return s.Kind == kind && s.Node == node })]
	}
	p.Recovery.Unfenced = append(p.Recovery.Unfenced, document.Unfenced{Node: "m4", Address: "10.0.0.14:2377", Acknowledged: true})
	stepOn(document.RestoreVolume, "w9").Origin.Node = "old9"
	lost := stepOn(document.RemoveNode, "w8")
	lost.Entry, lost.Node = "old8", "m2"
	text := planText(view.Screen{}, p) + fleetRun(p,
		ports.Event{Type: ports.Note, Step: stepOn(document.Join, "w7").ID, Text: "Joining again"},
		ports.Event{Type: ports.StepFailed, Step: stepOn(document.UpdateNode, "w6").ID, Error: "no leader"})
	for _, want := range []string{"[RQ121]", "10.0.0.11:2377", "10.0.0.12:2377", "10.0.0.13:2377", "m4 (10.0.0.14:2377), listed in assume_dead",
		"\n requeen explain staging\n",
		"join as a worker (steps 32-52)\n", "join as a worker (21 steps) done in 1 min 3 s",
		"from old9 to w9", "replaces the old entry old8",
		" w7 join as a worker done in 3 s\n Joining again.", " w6 set labels and availability failed after 3 s",
		"No leader.",
	} {
		if strings.Count(regexp.MustCompile(` +`).ReplaceAllString(text, " "), want) != 1 {
			t.Errorf("%q does not stand once in:\n%s", want, text)
		}
	}
	p.Fingerprint.Hosts[5].NodeID = "in-a-swarm"
	if text = planText(view.Screen{}, p); !strings.Contains(text, "(destructive)") || strings.Count(text, "[RQ121]") != 1 {
		t.Errorf("a host is not empty, so the steps are shown, with one approval for the managers:\n%s", text)
	}
}
