package shape_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

var byLabel = []string{"node.labels.db==true"}

// shopOnW1 has a database that a label ties to w1, and a backup of it.
func shopOnW1(w *team) {
	w.label("w1", "db")
	w.deploy("shop_db", "pg", byLabel, "w1")
	w.deploy("shop_proxy", "", []string{"node.role==manager"}, "m1")
	w.backUp()
}

// cacheOnW1 has a service with a volume that nothing ties to w1, and a backup of it.
func cacheOnW1(w *team) {
	w.deploy("redis", "keys", nil, "w1")
	w.backUp()
}

func drains(w *team, node string) { w.set(node, `availability = "drain"`) }

// ties gives a service requeen's own constraint.
func ties(spec *swarm.ServiceSpec, home state.Home) {
	spec.TaskTemplate.Placement.Constraints = state.WithHome(spec.TaskTemplate.Placement.Constraints, home)
}

// outcomesOf returns a plan's forecast as "name outcome nodes".
func outcomesOf(p *document.Plan) string {
	return strings.Join(lists.Map(p.Applications, func(f document.Forecast) string {
		if f.Refused {
			return f.Name + " refused"
		}
		return strings.TrimSpace(fmt.Sprintf("%s %s %s", f.Name, f.Outcome, strings.Join(f.After, ",")))
	}), "; ")
}

func unmetCodes(p *document.Plan) string {
	return strings.Join(lists.Map(p.Unmet, func(u cluster.Unmet) string { return u.Code }), " ")
}

// shapeSteps returns the steps that are not those of a backup.
func shapeSteps(p *document.Plan) string {
	return plantest.StepsOf(&document.Plan{Steps: lists.Filter(p.Steps, func(s document.Step) bool { return s.Backup == "" })})
}

func TestAChangeOfNodesPartsNoServiceFromItsData(t *testing.T) {
	for name, c := range map[string]struct {
		edit                             func(*team)
		steps, outcomes, unmet, approval string
		says                             string // in the forecast or an unmet goal
	}{
		"a drain restarts a service without data": {
			edit:  func(w *team) { w.deploy("web", "", []string{"node.role==worker"}, "w1"); w.backUp(); drains(w, "w1") },
			steps: "update-node w1, await-services m1", outcomes: "web restarts w2"},
		"a drain keeps an untied service for its node": {
			edit:  func(w *team) { cacheOnW1(w); drains(w, "w1") },
			steps: "tie m1, update-node w1", outcomes: "redis waits", says: `takes = ["redis"]`},
		"a drain keeps a service with a bind mount": {
			edit:  func(w *team) { w.deploy("files", "/srv/files", nil, "w1"); w.backUp(); drains(w, "w1") },
			steps: "tie m1, update-node w1", outcomes: "files waits"},
		"a drain needs no tie for a service that fits nowhere else": {
			edit:  func(w *team) { shopOnW1(w); drains(w, "w1") },
			steps: "update-node w1", outcomes: "shop_db waits"},
		"an excluded cache has nothing to lose": {
			edit: func(w *team) {
				cacheOnW1(w)
				w.config = strings.Replace(w.config, "applications {}", `applications { exclude = ["volume.keys"] }`, 1)
				drains(w, "w1")
			}, steps: "update-node w1, await-services m1", outcomes: "redis restarts m1,m2,m3,w2"},
		"a volume on a server has nothing to lose": {
			edit:  func(w *team) { cacheOnW1(w); w.st.Host("w1").Storage.Volumes[0].Shared = true; drains(w, "w1") },
			steps: "update-node w1, await-services m1", outcomes: "redis restarts m1,m2,m3,w2"},
		"an empty start is asked for, and approved": {
			edit:  func(w *team) { cacheOnW1(w); drains(w, "w1"); w.exclude = []string{"volume.keys"} },
			steps: "update-node w1, await-services m1", outcomes: "redis without_data m1,m2,m3,w2", approval: diag.DataLeftBehind},
		"tasks on two nodes can't be kept": {
			edit:     func(w *team) { w.deploy("store", "parts", nil, "w1", "w2"); w.backUp(); drains(w, "w1") },
			outcomes: "store refused", unmet: diag.DataStayBehind, says: "-exclude=volume.parts"},
		"a task that no other node may get waits by itself": {
			edit: func(w *team) {
				w.deploy("store", "parts", []string{"node.role==worker"}, "w1", "w2").TaskTemplate.Placement.MaxReplicas = 1
				w.backUp()
				drains(w, "w1")
			}, steps: "update-node w1", outcomes: "store no_node w2"},
		"a spec without a placement can't be kept": {
			edit: func(w *team) {
				w.deploy("redis", "keys", nil, "w1").TaskTemplate.Placement = nil
				w.backUp()
				drains(w, "w1")
			},
			outcomes: "redis refused", unmet: diag.DataStayBehind, says: "node.hostname==w1"},
		"a global service loses a task": {
			edit: func(w *team) {
				w.deploy("agent", "metrics", nil, "m1", "m2", "m3", "w1", "w2").Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
				w.backUp()
				drains(w, "w1")
			}, steps: "update-node w1", outcomes: "agent stops m1,m2,m3,w2"},
		"the label of a global service moves": {
			edit: func(w *team) {
				w.label("w1", "db")
				w.deploy("db", "pg", byLabel, "w1").Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
				w.backUp()
				w.set("w1", "labels = {}")
				w.set("w2", `labels = { db = "true" }`)
			}, outcomes: "db refused", unmet: diag.DataStayBehind, says: `replaces = ["w1"]`},
		"the node is active again": {
			edit: func(w *team) {
				ties(w.deploy("redis", "keys", nil, "w1"), state.Home(plantest.IDOf("w1")))
				w.backUp()
				w.evict("w1")
				plantest.Member(w.st, "w1").Availability = "drain"
				w.set("w1", `availability = "active"`)
			}, steps: "update-node w1, await-services m1", outcomes: "redis starts w1"},
		"a drain that is declared leaves nothing to do": {
			edit: func(w *team) {
				ties(w.deploy("redis", "keys", nil, "w1"), state.Home(plantest.IDOf("w1")))
				w.backUp()
				w.evict("w1")
				plantest.Member(w.st, "w1").Availability = "drain"
				drains(w, "w1")
			}},
		"a drain by hand is an unmet goal": {
			edit: func(w *team) {
				ties(w.deploy("redis", "keys", nil, "w1"), state.Home(plantest.IDOf("w1")))
				w.backUp()
				w.evict("w1")
				plantest.Member(w.st, "w1").Availability = "drain"
			}, unmet: diag.ServiceWaits, says: `availability = "active" in node "w1"`},
		"a run was interrupted between the tie and the drain": {
			edit: func(w *team) {
				ties(w.deploy("redis", "keys", nil, "w1"), state.Home(plantest.IDOf("w1")))
				w.backUp()
				drains(w, "w1")
			},
			steps: "resume m1, tie m1, update-node w1", outcomes: "redis waits"},
		"the label of a proxy changes": {
			edit: func(w *team) {
				w.label("w1", "edge")
				w.deploy("proxy", "", []string{"node.labels.edge==true"}, "w1")
				w.backUp()
				w.set("w1", `labels = { edge = "false" }`)
			}, steps: "update-node w1", outcomes: "proxy no_node"},
		"a proxy keeps its undeclared label": {
			edit: func(w *team) {
				w.label("w1", "edge")
				w.deploy("proxy", "", []string{"node.labels.edge==true"}, "w1")
				w.backUp()
				w.set("w1", "labels = {}")
			}},
		"a rule that can't be judged is named": {
			edit: func(w *team) {
				w.deploy("web", "", []string{"engine.labels.disk==ssd"}, "w1")
				for i := range w.st.Swarm.Nodes {
					w.st.Swarm.Nodes[i].Description = nil
				}
				w.backUp()
				drains(w, "w1")
			},
			steps: "update-node w1, await-services m1", outcomes: "web restarts m1,m2,m3,w2", says: "engine.labels.disk==ssd"},
		"no other node has the reserved memory": {
			edit: func(w *team) {
				w.deploy("web", "", []string{"node.role==manager"}, "m1", "m2", "m3").TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{MemoryBytes: 5 << 30}}
				w.backUp()
				drains(w, "m2")
			},
			steps: "update-node m2", outcomes: "web no_node m1,m3", says: "has 2 of 3 replicas, because the swarm finds no suitable node (insufficient resources on 2 nodes)"},
		"a tie would resume a paused update": {
			edit: func(w *team) {
				cacheOnW1(w)
				w.tasks[0].Spec = swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: "redis:former"}}
				w.services[0].UpdateStatus = &swarm.UpdateStatus{State: swarm.UpdateStatePaused}
				drains(w, "w1")
			},
			outcomes: "redis refused", unmet: diag.DataStayBehind, says: "docker service rollback redis"},
		"containerd's store does not show where an image is from": {
			edit: func(w *team) {
				w.deploy("web", "", nil, "w1").TaskTemplate.ContainerSpec.Image = "web:1"
				w.st.Host("w1").Engine.ContainerdImages = true
				w.st.Host("w1").Storage.Images = []state.LocalImage{{ID: "sha256:1", Tags: []string{"web:1"}, Digests: []string{"web@sha256:1"}}}
				w.backUp()
				drains(w, "w1")
			},
			steps: "update-node w1, await-services m1", outcomes: "web may_not_run m1,m2,m3,w2", says: "no registry is known to have it"},
		"no other node has the image": {
			edit: func(w *team) {
				w.deploy("web", "", nil, "w1").TaskTemplate.ContainerSpec.Image = "localhost/web:1"
				w.st.Host("w1").Storage.Images = []state.LocalImage{{ID: "sha256:1", Tags: []string{"localhost/web:1"}}}
				w.backUp()
				drains(w, "w1")
			}, steps: "update-node w1", outcomes: "web no_node", says: "its image"},
		"a service is spread over a new node": {
			edit: func(w *team) {
				cacheOnW1(w)
				w.config = strings.Replace(w.config, "prune_nodes = true", `rebalance = ["redis"]`, 1)
				w.boot("w3", "w3", "10.0.0.23", "worker")
			}, steps: "tie m1, join w3, update-node w3, rebalance m1, update-node w3, await-services m1", outcomes: "redis restarts w1"},
		"a manager changes its address": {
			edit: func(w *team) {
				w.deploy("redis", "keys", nil, "m3")
				w.backUp()
				plantest.Elsewhere(w.st, "m3", "10.9.9.9")
			},
			steps: "tie m1, update-node m3, demote m3, leave m3, join m3, remove-node m3, await-services m1", outcomes: "redis restarts m3"},
		"a dead worker's successor gets its data": {
			edit: func(w *team) {
				shopOnW1(w)
				w.kill("w1")
				w.remove("w1")
				w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`)
			}, steps: "restore-volume w3, join w3, update-node w3, remove-node w3, await-services m1", outcomes: "shop_db restored w3"},
		"the successor is in the swarm already": {
			edit: func(w *team) {
				shopOnW1(w)
				w.kill("w1")
				w.remove("w1")
				w.set("w2", `replaces = ["w1"]`)
				w.set("w2", `labels = { db = "true" }`)
			}, steps: "restore-volume w2, update-node w2, remove-node w2, await-services m1", outcomes: "shop_db restored w2"},
		"a service that a recovery has kept goes to the successor": {
			edit: func(w *team) {
				ties(w.deploy("redis", "keys", nil, "w1"), state.HomeNamed("w1"))
				w.backUp()
				w.kill("w1")
				w.remove("w1")
				w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`)
			}, steps: "restore-volume w3, tie m1, join w3, remove-node w3, await-services m1, await-services m1", outcomes: "redis restored w3"},
		"a service stays tied to a node that was removed": {
			edit: func(w *team) {
				ties(w.deploy("redis", "keys", nil, "w1"), state.Home(plantest.IDOf("w1")))
				w.backUp()
				w.kill("w1")
				w.remove("w1")
				w.st.Swarm.Nodes = slices.DeleteFunc(w.st.Swarm.Nodes, func(n state.SwarmNode) bool { return n.Hostname == "w1" })
			}, unmet: diag.ServiceWaits, says: `replaces = ["w1"]`},
		"the successor has another value in the label": {
			edit: func(w *team) {
				shopOnW1(w)
				w.kill("w1")
				w.remove("w1")
				w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`, `labels = { db = "false" }`)
			}, steps: "restore-volume w3, join w3, update-node w3, remove-node w3", outcomes: "shop_db no_node", unmet: diag.ServiceWaits},
		"the successor inherits the undeclared label": {
			edit: func(w *team) {
				shopOnW1(w)
				w.kill("w1")
				w.remove("w1")
				w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`, "labels = {}")
			}, steps: "restore-volume w3, join w3, update-node w3, remove-node w3, await-services m1", outcomes: "shop_db restored w3"},
		"the swarm has given up the service of a dead worker": {
			edit: func(w *team) {
				cacheOnW1(w)
				w.services[0].Spec.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
				w.kill("w1")
				w.tasks = w.tasks[:1]
				w.remove("w1")
				w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`)
			}, steps: "restore-volume w3, tie m1, join w3, remove-node w3, await-services m1, await-services m1", outcomes: "redis restored w3"},
		"no backup has the data of a dead worker": {
			edit: func(w *team) {
				w.backUp()
				w.label("w1", "db")
				w.deploy("db", "pg", byLabel, "w1")
				w.kill("w1")
				w.remove("w1")
				w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`)
			}, steps: "join w3, update-node w3, remove-node w3, await-services m1", outcomes: "db without_data w3", approval: diag.DataLeftBehind},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTeam(t)
			c.edit(w)
			p := w.plan()
			have := []string{shapeSteps(p), outcomesOf(p), unmetCodes(p), strings.Join(document.CodesNeedingApproval(p), " ")}
			if want := []string{c.steps, c.outcomes, c.unmet, c.approval}; !slices.Equal(have, want) {
				t.Errorf("steps, outcomes, unmet goals and approvals are\n%q, want\n%q\n%+v\n%+v", have, want, p.Applications, p.Unmet)
			}
			if said := fmt.Sprint(p.Applications, p.Unmet); !strings.Contains(said, c.says) {
				t.Errorf("the plan does not say %q: %s", c.says, said)
			}
		})
	}
}

// TestTheBlocksOfARefusalMakeItAMove types the printed blocks, and plans the cut-over.

func TestAStepThatLeavesAServiceWithoutANodeIsNotSafe(t *testing.T) {
	w := newTeam(t)
	w.deploy("web", "", []string{"node.labels.gpu!=true", "node.hostname==w1"}, "w1")
	w.backUp()
	w.set("w1", `labels = { gpu = "true" }`)
	if p := w.plan(); outcomesOf(p) != "web no_node" || p.Steps[0].Risk != document.Interrupts || len(document.CodesNeedingApproval(p)) > 0 {
		t.Errorf("%s: %+v", outcomesOf(p), p.Steps)
	}
}

// TestNoManagerIsStoppedUnderItsVolumes: the swarm may start the tasks of a stopped engine elsewhere.
func TestNoManagerIsStoppedUnderItsVolumes(t *testing.T) {
	w := newTeam(t)
	w.deploy("redis", "keys", nil, "m2")
	w.deploy("web", "", nil, "m3", "m3")
	if p := w.plan(); lists.Find(p.Steps, func(s document.Step) bool { return s.Kind == document.Stop }).Node != "m3" || outcomesOf(p) != "web restarts m1,m2,m3,w1,w2" {
		t.Errorf("m3 is not the one that is stopped: %s; %s", plantest.StepsOf(p), outcomesOf(p))
	}
	w.deploy("files", "/srv/files", nil, "m3")
	if p := w.plan(); slices.Contains(plantest.KindsOf(p), document.Stop) || !slices.Contains(plantest.KindsOf(p), document.Verify) || len(p.Applications) > 0 {
		t.Errorf("no follower is copied while it runs: %s; %s", plantest.StepsOf(p), outcomesOf(p))
	}
}

func TestANodeWithoutABlockLeavesTheBackup(t *testing.T) {
	w := newTeam(t)
	cacheOnW1(w)
	w.config = strings.Replace(w.config, "prune_nodes = true", "", 1)
	w.remove("w1")
	isOfIt := func(c document.ProtectionChange) bool { return c.Less && slices.Contains(c.Old, "volume.keys") }
	if p := w.plan(); lists.Count(p.Protection, isOfIt) != 1 {
		t.Errorf("%+v", p.Protection)
	}
}

func TestADrainTiesAServiceThatADownNodeCouldRunLater(t *testing.T) {
	w := newTeam(t)
	w.deploy("redis", "keys", []string{"node.role==worker"}, "w1")
	w.backUp()
	w.kill("w2")
	drains(w, "w1")
	if p := w.plan(); !slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Tie != nil && s.Tie.Home == state.Home(plantest.IDOf("w1")) }) {
		t.Errorf("redis starts empty once w2 is back: %s", plantest.StepsOf(p))
	}
}

func TestABackupLeavesAWaitingServiceAlone(t *testing.T) {
	w := newTeam(t)
	w.config = strings.Replace(w.config, "  applications {}\n", "  applications { exclude = [\"volume.cache\"] }\n  volume \"keys\" {\n node = \"w1\"\n quiesce = [\"redis\"]\n}\n", 1)
	ties(w.deploy("redis", "keys", nil, "w1"), state.Home(plantest.IDOf("w1")))
	ties(w.deploy("cache", "cache", nil, "w1"), state.Home(plantest.IDOf("w1")))
	w.st.Host("w1").Volumes = []state.Volume{{Name: "keys", Looked: state.Present, Driver: "local"}}
	plantest.Member(w.st, "w1").Availability = "drain"
	w.evict("w1")
	in := w.input()
	in.Targets, in.Backup = []string{"backup.state"}, true
	if p := w.build(in); !strings.HasPrefix(plantest.StepsOf(p), "archive-data") || shapeSteps(p) != "" || len(p.Unmet) > 0 {
		t.Errorf("the backup is %s; %+v", plantest.StepsOf(p), p.Unmet)
	}
}

func TestNoApplySucceedsWhileAServiceLacksTheDataOfALostNode(t *testing.T) {
	w := newTeam(t)
	cacheOnW1(w)
	w.set("w1", `takes = ["redis"]`) // of a finished move
	w.kill("w1")
	w.services, w.tasks = nil, nil
	w.deploy("redis", "keys", nil, "w2")
	p := w.plan()
	if u := lists.Find(p.Unmet, func(u cluster.Unmet) bool { return u.Code == diag.DataLeftBehind }); !u.Fails || outcomesOf(p) != "redis without_data w2" || p.Move != nil {
		t.Errorf("the plan is %s; %+v; %+v", outcomesOf(p), p.Unmet, p.Move)
	}
}

func TestADeploymentDuringADrainIsNoInterruption(t *testing.T) {
	w := newTeam(t)
	w.deploy("shop_web", "uploads", nil, "w1")
	w.backUp()
	in := w.input()
	in.State.Swarm.Service("shop_web").FormerAtRest = true // its former spec has the tie
	p := w.build(in)
	if text := plantest.AllWords(p); !strings.Contains(p.Summary, "tidy up shop_web") || strings.Contains(p.Summary+text, "interrupted") || strings.Contains(text, "scale") {
		t.Errorf("%s\n%s", p.Summary, text)
	}
}
