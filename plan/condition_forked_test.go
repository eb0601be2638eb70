package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// TestATrialStopsNoSwarm: a restore was tried on other machines, and its backup is in the
// repository that the running swarm uses.
func TestATrialStopsNoSwarm(t *testing.T) {
	cfg, st := literal(3, "state"), observed(3)
	own, trial := aged(26*time.Hour), aged(time.Hour)
	trial.Epoch = cutID
	keep(st, trial, own)
	way := "move its backups out of the repository (prod/" + trial.ID + ` in repository "local")`
	if p := build(t, cfg, st); p.Condition.Name != plan.Forked || !says(p, diag.NotHealthy, way) || strings.Contains(unmetText(p), own.ID) {
		t.Errorf("%s: %+v", p.Condition.Name, p.Unmet)
	}
	keep(st, own)
	if p := build(t, cfg, st); len(p.Steps) == 0 {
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
		cfg, st := literal(3, "state"), observed(3)
		own, later := madeOn(declaredHost, ofEpoch(26*time.Hour, "", "")), madeOn(c.host, ofEpoch(time.Hour, epochAgo(2*time.Hour), ""))
		keep(st, later, own)
		if n := c.declared; n != nil {
			n.Name, n.Address, n.Role = "new", otherHost, schema.RoleManager
			if len(n.Replaces) > 0 { // as Load returns the target of a move
				cfg.Incoming = append(cfg.Incoming, *n)
			} else {
				cfg.Nodes = append(cfg.Nodes, *n)
			}
		}
		if got := cluster.ConditionOf(cfg, st); (got.Name == plan.Forked) != c.isForked {
			t.Errorf("%s: %+v", name, got)
		}
		if c.declared != nil || c.isForked {
			continue
		}
		if p := build(t, cfg, st); !slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Kind == plan.Verify }) || !warns(p, diag.OtherSwarmStores, later.ID) {
			t.Errorf("%s: %s; %s", name, p.Summary, unmetText(p))
		}
	}
}

// TestASwarmThatWentOnAfterATrialIsStartedAfterAPowerCut: its logs are not those of an epoch that was left.
func TestASwarmThatWentOnAfterATrialIsStartedAfterAPowerCut(t *testing.T) {
	cfg, st := powerCut(3)
	keep(st, madeOn(declaredHost, ofEpoch(time.Hour, "", "")), madeOn(otherHost, ofEpoch(5*time.Hour, epochAgo(6*time.Hour), "")))
	if p := build(t, cfg, st); !slices.ContainsFunc(p.Steps, func(s plan.Step) bool { return s.Kind == plan.Start }) {
		t.Errorf("%s; %s", p.Summary, unmetText(p))
	}
}
