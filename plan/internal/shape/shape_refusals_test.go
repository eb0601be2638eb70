package shape_test

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

func TestTheBlocksOfARefusalMakeItAMove(t *testing.T) {
	for name, c := range map[string]struct {
		edit  func(*team)
		moves string
	}{
		"the label moves":   {func(w *team) { shopOnW1(w); w.set("w1", "labels = {}"); w.set("w2", `labels = { db = "true" }`) }, "shop_db moves w2"},
		"the label changes": {func(w *team) { shopOnW1(w); w.set("w1", `labels = { db = "false" }`) }, "shop_db moves w2"},
		"the node goes":     {func(w *team) { cacheOnW1(w); w.remove("w1") }, "redis moves w2"},
		"its role changes": {func(w *team) {
			w.deploy("redis", "keys", []string{"node.role==worker"}, "w1")
			w.backUp()
			w.set("w1", `role = "manager"`)
		}, "redis moves w2"},
		"two nodes swap their labels": {func(w *team) {
			w.label("w2", "cache")
			w.deploy("redis", "keys", []string{"node.labels.cache==true"}, "w2")
			shopOnW1(w)
			w.set("w1", `labels = { cache = "true" }`)
			w.set("w2", `labels = { db = "true" }`)
		}, "redis moves w1"},
		"two nodes swap their roles": {func(w *team) {
			w.deploy("accounts", "users", []string{"node.role==manager"}, "m1")
			w.deploy("redis", "keys", []string{"node.role==worker"}, "w2")
			w.backUp()
			w.set("m1", `role = "worker"`)
			w.set("w2", `role = "manager"`)
		}, "accounts moves m2"},
		"it has moved before": {func(w *team) {
			w.deploy("redis", "keys", []string{"node.hostname==w1"}, "w1")
			w.backUp()
			w.set("m2", `takes = ["other"]`)
			w.remove("w1")
		}, "redis moves w2"},
		"a new host takes its place": {func(w *team) { cacheOnW1(w); w.remove("w1"); w.boot("w3", "w3", "10.0.0.23", "worker") }, "redis moves w3"},
		"other services leave it too": {func(w *team) {
			w.deploy("web", "", []string{"node.role==worker"}, "w1", "w2")
			cacheOnW1(w)
			w.boot("w1", "new", "10.0.0.23", "worker")
		}, "redis moves new; web restarts new,w2"},
		"it gets another address": {func(w *team) {
			shopOnW1(w)
			w.boot("w1", "new", "10.0.0.23", "worker", `labels = { db = "true" }`)
		}, "shop_db moves new"},
		"it gets another address, and nothing is pruned": {func(w *team) {
			shopOnW1(w)
			w.config = strings.Replace(w.config, "prune_nodes = true", "", 1)
			w.boot("w1", "w1", "10.0.0.23", "worker")
		}, "shop_db moves w1-new"},
		"a new host replaces it without a move": {func(w *team) {
			shopOnW1(w)
			w.remove("w1")
			w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`)
		}, "shop_db moves w3"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTeam(t)
			c.edit(w)
			refused := w.plan()
			if shapeSteps(refused) != "" || unmetCodes(refused) != diag.DataStayBehind || !refused.Unmet[0].Fails {
				t.Fatalf("it is not refused: %s; %+v", plantest.StepsOf(refused), refused.Unmet)
			}
			w.write(refused.Unmet[0].HCL)
			ahead := w.plan()
			if len(ahead.Unmet) > 0 || len(ahead.Applications) > 0 || ahead.Move == nil {
				t.Fatalf("with\n%s\nthe plan is no copy ahead: %s; %+v; %+v", refused.Unmet[0].HCL, plantest.StepsOf(ahead), ahead.Unmet, ahead.Applications)
			}
			for _, s := range ahead.Steps {
				if s.Change != nil {
					plantest.Member(w.st, s.Node).Labels = s.Change.Labels
				}
			}
			in := w.input()
			in.Move.CutOver = true
			for _, n := range in.Config.Incoming {
				h := w.st.Hosts[len(w.st.Hosts)-1]
				h.Name = n.Name
				in.Move.Arriving = append(in.Move.Arriving, h)
			}
			if cutOver := w.build(in); len(cutOver.Unmet) > 0 || outcomesOf(cutOver) != c.moves {
				t.Errorf("with\n%s\nthe cut-over is %q, want %q; %+v", refused.Unmet[0].HCL, outcomesOf(cutOver), c.moves, cutOver.Unmet)
			}
		})
	}
}

func TestADeadWorkersJoinIsHeldUntilItHasASuccessor(t *testing.T) {
	for name, c := range map[string]struct{ constraint, labels string }{
		"tied by a label":               {"node.labels.db==true", `labels = { db = "true" }`},
		"the new host lacks that label": {"node.labels.db==true", ""},
		"tied by the dead host's name":  {"node.hostname==w1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTeam(t)
			w.label("w1", "db")
			w.deploy("shop_db", "pg", []string{c.constraint}, "w1")
			w.backUp()
			w.kill("w1")
			w.remove("w1")
			if p := w.plan(); unmetCodes(p) != diag.ServiceWaits || !p.Unmet[0].Fails {
				t.Errorf("the node's removal leaves shop_db down, and succeeds: %s; %+v", plantest.StepsOf(p), p.Unmet)
			}
			w.boot("w3", "w3", "10.0.0.23", "worker", c.labels)
			refused := w.plan()
			if shapeSteps(refused) != "" || outcomesOf(refused) != "shop_db refused" || unmetCodes(refused) != diag.DataStayBehind {
				t.Fatalf("the join is not held: %s; %+v", plantest.StepsOf(refused), refused.Unmet)
			}
			w.write(refused.Unmet[0].HCL)
			if p := w.plan(); outcomesOf(p) != "shop_db restored w3" || len(p.Unmet)+len(document.CodesNeedingApproval(p)) > 0 {
				t.Errorf("with\n%s\nthe plan is %s; %+v", refused.Unmet[0].HCL, outcomesOf(p), p.Unmet)
			}
		})
	}
}

func TestAServiceThatIsDownOrShardedIsNotTakenFromItsDataEither(t *testing.T) {
	drained := func(w *team) {
		shopOnW1(w)
		plantest.Member(w.st, "w1").Availability = "drain"
		w.evict("w1")
	}
	for name, edit := range map[string]func(*team){
		"its drained node is removed":           func(w *team) { drained(w); w.remove("w1") },
		"the label of its drained node changes": func(w *team) { drained(w); w.set("w1", `labels = { db = "false" }`) },
		"it has strayed, and the node with its data is removed": func(w *team) {
			cacheOnW1(w)
			w.services, w.tasks = nil, nil
			w.deploy("redis", "keys", nil, "w2")
			w.remove("w1")
		},
		"the last node of a global service is removed": func(w *team) {
			w.deploy("db", "pg", []string{"node.role==worker", "node.hostname!=w2"}, "w1").Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
			w.backUp()
			w.remove("w1")
		},
		"the node of one shard is removed": func(w *team) {
			w.deploy("shard", "parts", []string{"node.role==worker"}, "w1", "w2").TaskTemplate.Placement.MaxReplicas = 1
			w.backUp()
			w.remove("w1")
		},
	} {
		w := newTeam(t)
		edit(w)
		if p := w.plan(); shapeSteps(p) != "" || unmetCodes(p) != diag.DataStayBehind {
			t.Errorf("%s: it is not refused: %s; %+v", name, plantest.StepsOf(p), p.Unmet)
		}
	}
}

func TestOneOfTwoReplicasWaitsForItsDrainedNode(t *testing.T) {
	w := newTeam(t)
	w.deploy("kv", "parts", nil, "w1", "w2").TaskTemplate.Placement.MaxReplicas = 1
	w.backUp()
	drains(w, "w1")
	if p := w.plan(); unmetCodes(p) != diag.DataStayBehind || !strings.Contains(p.Unmet[0].Remedy, `give m1, m2 and m3 availability = "pause"`) {
		t.Fatalf("the drain is %s; %+v", plantest.StepsOf(p), p.Unmet)
	}
	for _, manager := range []string{"m1", "m2", "m3"} {
		w.set(manager, `availability = "pause"`)
	}
	if p := w.plan(); outcomesOf(p) != "kv no_node w2" || len(p.Unmet) > 0 {
		t.Fatalf("with the other nodes paused: %s; %+v", outcomesOf(p), p.Unmet)
	}
	w.evict("w1")
	for _, node := range []string{"m1", "m2", "m3", "w1"} {
		plantest.Member(w.st, node).Availability = "pause"
		w.set(node, `availability = "active"`)
	}
	in := w.input()
	if p := w.build(in); unmetCodes(p) != diag.DataStayBehind || !strings.Contains(p.Unmet[0].Remedy, "-target=w1") {
		t.Fatalf("the way back is %s; %+v", plantest.StepsOf(p), p.Unmet)
	}
	if in.Targets = []string{"w1"}; outcomesOf(w.build(in)) != "kv starts w1,w2" {
		t.Errorf("with w1 first: %s", outcomesOf(w.build(in)))
	}
}

func TestServicesThatShareAVolumeAreTakenTogether(t *testing.T) {
	w := newTeam(t)
	w.deploy("shop_jobs", "pg", nil, "w1")
	shopOnW1(w)
	w.set("w1", `labels = { db = "false" }`)
	if p := w.plan(); !strings.Contains(p.Unmet[0].HCL, `= ["shop"]`) {
		t.Errorf("the blocks are\n%s", p.Unmet[0].HCL)
	}
}
