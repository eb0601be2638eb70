package runtest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// Loss is a swarm that has lost its quorum, by what brings it back.
type Loss struct {
	Name  string
	Rung  document.Rung
	Make  func() *applytest.World
	Kinds string // that the plan has, in order, each once
}

var Losses = []Loss{
	{"force", document.RungForce, func() *applytest.World {
		w := applytest.New(3)
		w.Orphan("m2")
		w.Orphan("m3")
		return w
	}, "hold save prepare fence restore start init join stop archive verify"},
	{"force-crashed", document.RungForce, func() *applytest.World {
		w := applytest.New(3)
		w.Crash("m2")
		w.Orphan("m3")
		return w
	}, "hold save prepare fence restore start init join"},
	{"restore", document.RungRestore, func() *applytest.World {
		w := applytest.New(3)
		w.AddBackup("offsite", "state", "20260301T020000Z-0a1b2c")
		for _, m := range []string{"m1", "m2", "m3"} {
			w.Wipe(m)
		}
		return w
	}, "prepare hold fence restore start init join rotate-join-tokens"},
	{"force-locked", document.RungForce, func() *applytest.World {
		w := applytest.New(3)
		w.Autolock = true
		w.Orphan("m2")
		w.Orphan("m3")
		return w
	}, "hold save prepare fence restore start init join rotate-unlock-key check stop archive unlock verify"},
	{"start", document.RungStart, func() *applytest.World {
		w := applytest.New(3)
		w.SetEngine("m1", false)
		w.SetEngine("m2", false)
		return w
	}, "start"},
}

func RecoveryConfig(w *applytest.World) *schema.Config {
	c := Config(w)
	rotate := true
	c.Cluster.UnlockKey = schema.NewSecret("SWMKEY")
	c.Recovery = &schema.Recovery{RotateUnlockKey: &rotate, UnlockKeyTo: schema.UnlockKeyTo{Command: "keep"}, Verify: []string{"first", "second"},
		Allow: []string{schema.AllowForceNewCluster, schema.AllowRestore, schema.AllowStart, schema.AllowUnlock}}
	return c
}

func RecoveryPlan(t *testing.T, w *applytest.World) *document.Plan {
	t.Helper()
	return PlanOf(t, w, RecoveryConfig(w))
}

func PlanOf(t *testing.T, w *applytest.World, cfg *schema.Config) *document.Plan {
	t.Helper()
	st := w.State()
	st.FirstLookedAt = st.ObservedAt.Add(-10 * time.Minute)
	p, err := plan.Build(plan.Input{Config: cfg, State: st, Now: w.Clock.Now()})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// Approved is a run of the plan that was reviewed.
func Approved(p *document.Plan, root string) apply.Request {
	q := Request(p, root)
	q.Approval = apply.Approval{Digest: q.Digest}
	return q
}

// Recovered tells what is not as it must be once a swarm is back.
func Recovered(w *applytest.World) []string {
	var wrong []string
	for _, text := range w.End(0) {
		if !strings.Contains(text, "backups, want") {
			wrong = append(wrong, text)
		}
	}
	if made, delivered := w.Keys(); made > 1 || made != delivered {
		wrong = append(wrong, fmt.Sprintf("%d unlock keys were made, and number %d is in its place", made, delivered))
	}
	if w.State().Swarm == nil {
		wrong = append(wrong, "no swarm answers")
	}
	return wrong
}

func KindsOf(p *document.Plan) string {
	var words []string
	for _, s := range p.Steps {
		words = append(words, string(s.Kind))
	}
	return strings.Join(words, " ")
}
