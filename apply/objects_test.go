package apply_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/applytest"
	"github.com/requeen/requeen/plan"
)

// bringsBack is a plan that brings a stack back.
func bringsBack(w *applytest.World) *plan.Plan {
	p := thePlan(w)
	p.Steps = nil
	for i, o := range []plan.ObjectsBack{
		{Kind: "network", Objects: []plan.ObjectBack{{Name: "backend", ID: "n1"}}},
		{Kind: "secret", Objects: []plan.ObjectBack{{Name: "a", ID: "s1"}, {Name: "b", ID: "s2"}, {Name: "c", ID: "s3"}}},
		{Kind: "service", Objects: []plan.ObjectBack{{Name: "web", ID: "v1"}}},
	} {
		o.Backup = "20260301T000000Z-000001"
		p.Steps = append(p.Steps, plan.Step{ID: i + 1, Kind: plan.CreateObjects, Node: "m1", NodeID: "node1", Repository: "offsite", Objects: &o,
			Reason: "because", Risk: plan.Safe, Margin: plan.Margin{Managers: 3, Up: 3, Quorum: 2, Spare: 1}, TimeoutSeconds: 600})
	}
	return p
}

// TestObjectNameTaken: what somebody made since the plan stays, and the run says what to type.
func TestObjectNameTaken(t *testing.T) {
	w := applytest.New(3)
	w.Objects.Taken = []string{"secret.b"}
	_, err := apply.Start(t.Context(), w.Process().Ports(), request(bringsBack(w), t.TempDir()))
	if err == nil || !strings.Contains(err.Error(), "secret.b was made") || w.Objects.Made["service.web"] != 0 {
		t.Errorf("%v, and made is %v", err, w.Objects.Made)
	}
}
