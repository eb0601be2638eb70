package shape_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// wish is a world and the shape that is declared of it.
type wish struct {
	name    string
	make    func() *applytest.World
	declare func(*schema.Config)
	kinds   string // that the plan has
	ends    func(*applytest.World) []string
}

func worker(names ...string) func(*schema.Config) {
	return func(c *schema.Config) {
		for _, n := range names {
			runtest.NodeOf(c, n).Role = schema.RoleWorker
		}
	}
}

var wishes = []wish{
	{"grow", func() *applytest.World {
		w := applytest.New(1)
		w.AddHost("m2")
		w.AddHost("m3")
		w.AddHost("w1")
		return w
	}, func(c *schema.Config) {
		runtest.NodeOf(c, "w1").Labels = map[string]string{"zone": "a"}
	}, "join update-node", looks("m2 m3 m1 | w1 | ")},
	{"roles", func() *applytest.World {
		w := applytest.New(3)
		w.AddWorker("w1")
		return w
	}, func(c *schema.Config) {
		worker("m1")(c)
		runtest.NodeOf(c, "w1").Role = schema.RoleManager
	}, "promote demote", looks("w1 m2 m3 | m1 | ")},
	{"shrink", func() *applytest.World { return applytest.New(3) }, worker("m1", "m2"), "demote", looks("m3 | m1 m2 | ")},
	{"a manager goes", func() *applytest.World {
		w := applytest.New(5)
		return w
	}, func(c *schema.Config) {
		c.Nodes = c.Nodes[:3]
		c.Cluster.PruneNodes = true
	}, "demote remove-node", nil},
	{"the leader's address", func() *applytest.World {
		w := applytest.New(3)
		w.Advertise("m1", "10.9.9.9")
		return w
	}, func(c *schema.Config) { runtest.NodeOf(c, "m1").Labels = map[string]string{"zone": "a"} }, "demote leave remove-node join update-node",
		func(w *applytest.World) []string {
			wrong := looks("m1 m2 m3 |  | ")(w)
			for _, n := range w.State().Swarm.Nodes {
				if n.Hostname == "m1" && (n.ManagerAddr != "10.0.0.11:2377" || n.Labels["zone"] != "a") {
					wrong = append(wrong, fmt.Sprintf("m1 is %+v", n))
				}
			}
			return wrong
		}},
	{"the dead", func() *applytest.World {
		w := applytest.New(5)
		w.AddWorker("w1")
		w.Crash("m5")
		w.Crash("w1")
		w.Clock.Advance(3 * time.Hour)
		return w
	}, func(c *schema.Config) { c.Cluster.RemoveDownAfter = time.Hour }, "demote remove-node", looks("m1 m2 m3 m4 |  | ")},
	{"strangers", func() *applytest.World {
		w := applytest.New(3)
		w.AddWorker("w1")
		w.AddWorker("w2")
		w.SetTasks("w2", 3)
		return w
	}, func(c *schema.Config) {
		c.Nodes = c.Nodes[:4]
		c.Cluster.PruneNodes = true
		runtest.NodeOf(c, "w1").Labels = map[string]string{"disk": "ssd"}
		runtest.NodeOf(c, "m2").Availability = "active"
	}, "update-node remove-node", looks("m1 m2 m3 | w1 | ")},
	{"another host", func() *applytest.World {
		w := applytest.New(3)
		w.AddHost("m4")
		w.AddService("web")
		return w
	}, func(c *schema.Config) {
		worker("m1")(c)
		c.Cluster.Rebalance = []string{"web"}
	}, "join demote rebalance", func(w *applytest.World) []string {
		wrong := looks("m4 m2 m3 | m1 | ")(w)
		for _, n := range w.State().Swarm.Nodes {
			if len(n.Labels) > 0 {
				wrong = append(wrong, fmt.Sprintf("%s has %v", n.Hostname, n.Labels))
			}
		}
		return wrong
	}},
	{"come back", func() *applytest.World {
		w := applytest.New(5)
		w.Autolock = true
		w.AddWorker("w1")
		w.SetEngine("w1", false)
		w.SetEngine("m5", false)
		w.Forgets("m4")
		return w
	}, func(c *schema.Config) { runtest.NodeOf(c, "w1").Labels = map[string]string{"zone": "a"} }, "start unlock update-node", looks("m1 m2 m3 m4 m5 | w1 | ")},
	{"settings", func() *applytest.World { return applytest.New(3) }, func(c *schema.Config) {
		c.Cluster.Autolock = yes()
		c.Cluster.Settings.TaskHistoryLimit = ptr(int64(3))
	}, "update-swarm", func(w *applytest.World) []string {
		if made, delivered := w.Keys(); !w.Autolock || made != 1 || delivered != 1 {
			return []string{fmt.Sprintf("autolock %v, keys %d and %d", w.Autolock, made, delivered)}
		}
		return nil
	}},
}

func planShape(t *testing.T, w *applytest.World, x wish) *document.Plan {
	t.Helper()
	p, err := plan.Build(plan.Input{Config: runtest.Declared(w, x.declare), State: w.State(), Now: w.Clock.Now(), Create: x.name == "create"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func (x wish) cutAt(t *testing.T, at int, journal bool) (killed bool) {
	t.Helper()
	w := x.make()
	p := planShape(t, w, x)
	for _, k := range strings.Fields(x.kinds) {
		if !strings.Contains(runtest.KindsOf(p), k) {
			t.Fatalf("no step %s in %s", k, runtest.KindsOf(p))
		}
	}
	cut := &runtest.Points{At: at, Do: func() error { panic(runtest.Kill{}) }}
	q := cut.Attach(w, runtest.Approved(p, t.TempDir()))
	_, err, killed := runtest.Start(w.Process(), q)
	where := fmt.Sprintf("cut %d (%s)", at, cut.Where)
	w.Hook = nil
	w.Clock.Advance(time.Duration(at%4) * 2 * time.Second)
	switch {
	case killed && journal:
		_, _, err = runtest.Resume(t, w, q)
	case killed:
		err = x.planAgain(t, w)
	}
	if err != nil {
		t.Errorf("%s: %v", where, err)
		return killed
	}
	w.Clock.Advance(time.Minute)
	wrong := w.End(0)
	if x.ends != nil {
		wrong = append(wrong, x.ends(w)...)
	}
	for _, text := range wrong {
		t.Errorf("%s: %s", where, text)
	}
	if next := planShape(t, w, x); len(next.Steps) > 0 {
		t.Errorf("%s: afterwards %s", where, next.Summary)
	}
	return killed
}

// planAgain plans and applies, without a journal, until nothing is planned any more.
func (x wish) planAgain(t *testing.T, w *applytest.World) error {
	t.Helper()
	w.FreeDeadLocks()
	for i := range 6 {
		w.Clock.Advance(10 * time.Second)
		p := planShape(t, w, x)
		if len(p.Steps) == 0 {
			return nil
		}
		q := runtest.Approved(p, t.TempDir())
		q.Digest = "sha256:" + strings.Repeat(fmt.Sprint(i), 64)
		q.Approval.Digest = q.Digest
		if _, err, _ := runtest.Start(w.Process(), q); err != nil {
			return fmt.Errorf("plan %d (%s): %w", i, p.Summary, err)
		}
	}
	return nil
}
