package shape_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// reshaping is a plan that changes a swarm's shape, by what it is for.
type reshaping struct {
	name  string
	make  func() *applytest.World
	steps []document.Step
	// ends tells what is not as it must be at the end.
	ends func(w *applytest.World) []string
}

// shape is how the swarm looks: managers, then workers, then entries that are down.
func shape(w *applytest.World) string {
	var managers, workers, down []string
	st := w.State()
	if st.Swarm == nil {
		return "no swarm"
	}
	for _, n := range st.Swarm.Nodes {
		switch {
		case n.Reachability == "reachable":
			managers = append(managers, n.Hostname)
		case n.Status == "ready":
			workers = append(workers, n.Hostname)
		default:
			down = append(down, n.Hostname)
		}
	}
	return strings.Join(managers, " ") + " | " + strings.Join(workers, " ") + " | " + strings.Join(down, " ")
}

func looks(want string) func(*applytest.World) []string {
	return func(w *applytest.World) []string {
		if have := shape(w); have != want {
			return []string{"the swarm is " + have + ", want " + want}
		}
		return nil
	}
}

func join(node, role string) document.Step {
	return document.Step{Kind: document.Join, Node: node, Join: &document.JoinAs{Role: role}}
}

func on(k document.Kind, node, entry string) document.Step {
	return document.Step{Kind: k, Node: node, Entry: entry}
}

func back(k document.Kind, node, id string) document.Step {
	return document.Step{Kind: k, Node: node, NodeID: id}
}

func yes() *bool { v := true; return &v }

var reshapings = []reshaping{
	{"grow", func() *applytest.World {
		w := applytest.New(1)
		w.AddHost("m2")
		w.AddHost("m3")
		w.AddHost("w1")
		return w
	}, []document.Step{join("m2", "manager"), join("m3", "manager"), join("w1", "worker"),
		{Kind: document.UpdateNode, Node: "m3", Change: &document.NodeChange{Availability: "drain", Labels: map[string]string{"zone": "b"}}}},
		func(w *applytest.World) []string {
			wrong := looks("m2 m3 m1 | w1 | ")(w)
			for _, n := range w.State().Swarm.Nodes {
				if n.Hostname == "m3" && (n.Availability != "drain" || n.Labels["zone"] != "b") {
					wrong = append(wrong, fmt.Sprintf("m3 is %s with %v", n.Availability, n.Labels))
				}
			}
			return wrong
		}},
	{"roles", func() *applytest.World {
		w := applytest.New(3)
		w.AddWorker("w1")
		return w
	}, []document.Step{on(document.Promote, "w1", "id-w1"), on(document.Demote, "m3", "node3"), on(document.Demote, "m1", "node1")}, looks("w1 m2 | m1 m3 | ")},
	{"shrink", func() *applytest.World { return applytest.New(3) },
		[]document.Step{on(document.Demote, "m3", "node3"), on(document.Leave, "m3", "node3"), on(document.RemoveNode, "m3", "node3"),
			on(document.Demote, "m2", "node2"), on(document.Leave, "m2", "node2"), on(document.RemoveNode, "", "node2")}, looks("m1 |  | ")},
	{"readdress the leader", func() *applytest.World { return applytest.New(3) },
		[]document.Step{on(document.Demote, "m1", "node1"), on(document.Leave, "m1", "node1"), on(document.RemoveNode, "m1", "node1"), join("m1", "manager"),
			{Kind: document.UpdateNode, Node: "m1", Change: &document.NodeChange{Labels: map[string]string{"zone": "a"}}}}, looks("m1 m2 m3 |  | ")},
	{"dead", func() *applytest.World {
		w := applytest.New(3)
		w.AddWorker("w1")
		w.Crash("m3")
		w.Crash("w1")
		return w
	}, []document.Step{on(document.Demote, "m3", "node3"), on(document.RemoveNode, "m3", "node3"), on(document.RemoveNode, "w1", "id-w1")}, looks("m1 m2 |  | ")},
	{"settings", func() *applytest.World { return applytest.New(3) }, []document.Step{{Kind: document.UpdateSwarm, Node: "m1",
		KeyTo:    &document.KeyTo{Command: "keep"},
		Settings: &document.SwarmChange{Autolock: yes(), TaskHistoryLimit: ptr(int64(3)), CertExpiry: ptr(30 * 24 * time.Hour)}}},
		func(w *applytest.World) []string {
			made, delivered := w.Keys()
			if v := w.Settings(); !w.Autolock || !w.Sealed() || v.TaskHistoryLimit != 3 || v.CertExpiry != 30*24*time.Hour || made != 1 || delivered != 1 {
				return []string{fmt.Sprintf("autolock %v, %+v, keys %d and %d", w.Autolock, v, made, delivered)}
			}
			return nil
		}},
	{"prune", func() *applytest.World {
		w := applytest.New(3)
		w.AddWorker("w1")
		w.SetTasks("w1", 2)
		return w
	}, []document.Step{{Kind: document.UpdateNode, Entry: "id-w1", Change: &document.NodeChange{Availability: "drain"}}, on(document.RemoveNode, "", "id-w1")}, looks("m1 m2 m3 |  | ")},
	{"come back", func() *applytest.World {
		w := applytest.New(5)
		w.AddWorker("w1")
		w.SetEngine("w1", false)
		w.SetEngine("m5", false)
		w.Forgets("m4")
		return w
	}, []document.Step{back(document.Start, "m4", "node4"), back(document.Start, "m5", "node5"), back(document.Start, "w1", "id-w1")}, looks("m1 m2 m3 m4 m5 | w1 | ")},
	{"come back, auto-locked", func() *applytest.World {
		w := applytest.New(3)
		w.Autolock = true
		w.AddWorker("w1")
		w.SetEngine("m3", false)
		w.SetEngine("w1", false)
		return w
	}, []document.Step{back(document.Start, "m3", "node3"), back(document.Unlock, "m3", "node3"), back(document.Start, "w1", "id-w1")}, looks("m1 m2 m3 | w1 | ")},
	{"spread", func() *applytest.World {
		w := applytest.New(3)
		w.AddWorker("w1")
		w.SetTasks("w1", 2)
		w.AddService("web")
		w.AddService("db")
		return w
	}, []document.Step{{Kind: document.UpdateNode, Node: "w1", Entry: "id-w1", Change: &document.NodeChange{Availability: "drain"}},
		{Kind: document.Rebalance, Node: "m1", Service: "web"}, {Kind: document.Rebalance, Node: "m1", Service: "db"}},
		func(w *applytest.World) []string {
			if web, db := w.Forced("web"), w.Forced("db"); len(web) != 1 || len(db) != 1 || web[0] == db[0] {
				return []string{fmt.Sprintf("updated with force: %v, %v", web, db)}
			}
			return nil
		}},
}

func ptr[T any](v T) *T { return &v }

// shapePlan is the plan of the steps. It binds no host and no voter: that is the
// planner's, and what apply relies on here is its own.
func shapePlan(w *applytest.World, steps []document.Step) *document.Plan {
	p := &document.Plan{FormatVersion: 1, Cluster: applytest.ClusterName, SwarmID: applytest.SwarmID, PlannedAt: w.Clock.Now(),
		Summary: "the shape", Fingerprint: document.Fingerprint{SwarmID: applytest.SwarmID, Autolock: w.Autolock}}
	for _, s := range steps {
		s.ID, s.Risk, s.Reason, s.TimeoutSeconds = len(p.Steps)+1, document.Safe, "because", 60
		p.Steps = append(p.Steps, s)
	}
	return p
}

// reshaped tells what is not as it must be at the end.
func (r reshaping) reshaped(w *applytest.World) []string { return append(w.End(0), r.ends(w)...) }

func TestReshaping(t *testing.T) {
	for _, r := range reshapings {
		t.Run(r.name, func(t *testing.T) {
			w := r.make()
			p := w.Process()
			q := runtest.Request(shapePlan(w, r.steps), t.TempDir())
			res, err, _ := runtest.Start(p, q)
			if err != nil || len(res.Skipped) > 0 {
				t.Fatalf("%v, skipped %v\n%s", err, res.Skipped, runtest.Texts(p, ports.Note))
			}
			for _, wrong := range r.reshaped(w) {
				t.Error(wrong)
			}
			if p.Locks() != 1 {
				t.Errorf("locks taken: %d", p.Locks())
			}
			again := w.Process()
			if res, err, _ := runtest.Start(again, q); err != nil || len(res.Skipped) != len(r.steps) {
				t.Errorf("applied again: %v, skipped %v", err, res.Skipped)
			}
			for _, wrong := range r.reshaped(w) {
				t.Errorf("applied again: %s", wrong)
			}
		})
	}
}

// TestServicesAreSpreadOnceForAPlan, and again for the next.
func TestServicesAreSpreadOnceForAPlan(t *testing.T) {
	w := applytest.New(3)
	w.AddService("web")
	steps := []document.Step{{Kind: document.Rebalance, Node: "m1", Service: "web"}}
	for i, c := range []struct {
		digit string
		want  int
	}{{"a", 1}, {"a", 1}, {"b", 2}} {
		q := runtest.Request(shapePlan(w, steps), t.TempDir()) // no journal tells of the one before
		q.Digest = "sha256:" + strings.Repeat(c.digit, 64)
		if _, err, _ := runtest.Start(w.Process(), q); err != nil || len(w.Forced("web")) != c.want {
			t.Errorf("run %d: %v, updated with force for %v", i+1, err, w.Forced("web"))
		}
	}
}
