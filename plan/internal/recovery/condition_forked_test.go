package recovery_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// TestATrialStopsNoSwarm: a restore was tried on other machines, and its backup is in the
// repository that the running swarm uses.
func TestATrialStopsNoSwarm(t *testing.T) {
	cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
	own, trial := plantest.Aged(26*time.Hour), plantest.Aged(time.Hour)
	trial.Epoch = plantest.CutID
	plantest.Keep(st, trial, own)
	way := "move its backups out of the repository (prod/" + trial.ID + ` in repository "local")`
	if p := plantest.Build(t, cfg, st); p.Condition.Name != cluster.Forked || !plantest.Says(p, diag.NotHealthy, way) || strings.Contains(plantest.UnmetText(p), own.ID) {
		t.Errorf("%s: %+v", p.Condition.Name, p.Unmet)
	}
	plantest.Keep(st, own)
	if p := plantest.Build(t, cfg, st); len(p.Steps) == 0 {
		t.Errorf("without it: %s", p.Summary)
	}
}

// TestATrialOnOtherHostsForksNothing, unlike a recovery on a host of the swarm or of the configuration.
func TestATrialOnOtherHostsForksNothing(t *testing.T) {
	for name, c := range map[string]struct {
		host     string
		declared *schema.Node
		isForked bool
	}{
		"a trial":                      {host: otherHost},
		"a move that was given up":     {host: otherHost, declared: &schema.Node{Replaces: []string{"m1"}}},
		"a recovery on a manager":      {host: declaredHost, isForked: true},
		"a recovery on a further node": {host: otherHost, declared: &schema.Node{}, isForked: true},
	} {
		cfg, st := plantest.Literal(3, "state"), plantest.Observed(3)
		own, later := madeOn(declaredHost, plantest.OfEpoch(26*time.Hour, "", "")), madeOn(c.host, plantest.OfEpoch(time.Hour, epochAgo(2*time.Hour), ""))
		plantest.Keep(st, later, own)
		if n := c.declared; n != nil {
			n.Name, n.Address, n.Role = "new", otherHost, schema.RoleManager
			if len(n.Replaces) > 0 { // as Load returns the target of a move
				cfg.Incoming = append(cfg.Incoming, *n)
			} else {
				cfg.Nodes = append(cfg.Nodes, *n)
			}
		}
		if got := cluster.ConditionOf(cfg, st); (got.Name == cluster.Forked) != c.isForked {
			t.Errorf("%s: %+v", name, got)
		}
		if c.declared != nil || c.isForked {
			continue
		}
		if p := plantest.Build(t, cfg, st); !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Verify }) || !plantest.Warns(p, diag.OtherSwarmStores, later.ID) {
			t.Errorf("%s: %s; %s", name, p.Summary, plantest.UnmetText(p))
		}
	}
}

// TestASwarmThatWentOnAfterATrialIsStartedAfterAPowerCut: its logs are not those of an epoch that was left.
func TestASwarmThatWentOnAfterATrialIsStartedAfterAPowerCut(t *testing.T) {
	cfg, st := plantest.PowerCut(3)
	plantest.Keep(st, madeOn(declaredHost, plantest.OfEpoch(time.Hour, "", "")), madeOn(otherHost, plantest.OfEpoch(5*time.Hour, epochAgo(6*time.Hour), "")))
	if p := plantest.Build(t, cfg, st); !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Start }) {
		t.Errorf("%s; %s", p.Summary, plantest.UnmetText(p))
	}
}
