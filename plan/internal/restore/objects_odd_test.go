package restore_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
)

// TestPortsOnNodes: an engine gives no port to a service on every node while another has it on its own nodes, nor the
// other way round. Two may have it on their own.
func TestPortsOnNodes(t *testing.T) {
	const refused = "Service shop_web publishes port 8080/tcp, which other uses now."
	on := func(everywhere bool, s state.Spec) state.Spec {
		if s.Ports, s.HostPorts = nil, []string{"8080/tcp"}; everywhere {
			s.Ports, s.HostPorts = s.HostPorts, nil
		}
		return s
	}
	for _, c := range []struct {
		name          string
		held, there   bool // published on every node
		mayBeRestored bool
	}{
		{"on every node, and the other on its own", true, false, false},
		{"on its own nodes, and the other on every one", false, true, false},
		{"both on their own", false, false, true},
	} {
		held := plantest.Shop()
		held[3] = on(c.held, held[3])
		have := plantest.InLines(bringsOf(t, "service.shop_web", held, []state.Spec{on(c.there, plantest.HeldObject("service", "v9", "other"))}))
		if strings.Contains(have, refused) == c.mayBeRestored {
			t.Errorf("%s:\n%s", c.name, have)
		}
	}
}

// bringsOf is brings for a backup that holds something else than the shop.
func bringsOf(t *testing.T, only string, held, now []state.Spec) *document.Plan {
	t.Helper()
	in := plantest.Given(t, plantest.HeldCase("objects", "", []string{only}, nil))
	r := in.State.Repositories[0]
	in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: held, Live: plantest.AlsoNode(now)}}
	p, err := plan.Build(in)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestIngressNetwork: a swarm has one, which somebody may have removed, or made anew under another name. Without it
// no engine makes a service with a port on every node, and none makes a second.
func TestIngressNetwork(t *testing.T) {
	ingress := func(id, name string) state.Spec {
		n := plantest.HeldObject("network", id, name, "driver=overlay", "ingress=yes")
		delete(n.Fields, "labels."+state.StackLabel)
		return n
	}
	held := append(plantest.Shop(), ingress("n0", "ingress"))
	held[3].Needs = append([]string{"network.ingress"}, held[3].Needs...)
	const whole = "create secret shop_key safe\ncreate service shop_web safe"
	for _, c := range []struct {
		name, only, want string
		now              []state.Spec
	}{
		{"it is gone", "stack.shop", "create network shop_net,ingress safe\n" + whole, nil},
		{"it has another name", "stack.shop", "create network shop_net safe\n" + whole, []state.Spec{ingress("n9", "own_ingress")}},
		{"it has another name, and all comes back", "missing", "create network shop_net safe\ncreate secret shop_key,db_password safe\ncreate service shop_web safe", []state.Spec{ingress("n9", "own_ingress")}},
	} {
		if have := plantest.InLines(bringsOf(t, c.only, held, c.now)); have != c.want {
			t.Errorf("%s:\n%s\nwant\n%s", c.name, have, c.want)
		}
	}
}

// TestAnUpdateKeepsAServiceWithItsVolume: somebody has tied the database to the node with its volume since the backup,
// as plans advise. What it was before has no tie.
func TestAnUpdateKeepsAServiceWithItsVolume(t *testing.T) {
	now := postgres()
	now.Fields["image"], now.Constraints = state.SpecField{Value: "postgres:18@sha256:cc"}, []string{"node.hostname==w1"}
	now.Fields["constraints"] = state.SpecField{Value: "node.hostname==w1"}
	for name, c := range map[string]struct {
		edit func(*state.State)
		want string
	}{
		"w1 works":   {want: "--constraint-add node.hostname==w1 db_postgres"},
		"w1 is dead": {edit: dies, want: "db_pgdata is on w1"},
	} {
		in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"service.db_postgres"}, func(st *state.State, _ *state.Backup) {
			if st.Swarm.Services = nil; c.edit != nil {
				c.edit(st)
			}
		}))
		r := in.State.Repositories[0]
		in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: append(plantest.Shop(), postgres()),
			Live: append(append(plantest.Shop(), now), plantest.NodeSpecs(in.State.Swarm.Nodes)...)}}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if have := plantest.InLines(p) + "\n" + plantest.ToldBy(p, diag.NotAsItWas); !strings.Contains(have, c.want) {
			t.Errorf("%s: db_postgres may start elsewhere on an empty volume, and nothing says so:\n%s", name, have)
		}
	}
}

// TestNodeUnderANewID: w1 has joined again since the backup. A service that was kept away from it would start there.
func TestNodeUnderANewID(t *testing.T) {
	held := append(plantest.Shop(), state.Spec{Kind: "node", ID: "w1old", Name: "w1", Fields: map[string]state.SpecField{"role": {Value: "worker"}}})
	for constraint, want := range map[string]string{
		"node.id!=w1old":   "shop_web may start on w1",
		"node.id == w1old": "shop_web will not start",
		"node.id!=w1id":    "",
	} {
		held[3].Constraints = []string{constraint}
		p := bringsOf(t, "service.shop_web", held, []state.Spec{{Kind: "node", ID: "w2id", Name: "w2"}})
		have := plantest.ToldBy(p, diag.NotAsItWas)
		if !strings.Contains(have, want) || (want == "") != (have == "") || want != "" && !strings.Contains(have, "w1id") {
			t.Errorf("%s: it says %q, want %q and the new ID", constraint, have, want)
		}
	}
}

// TestExcludedStaysAway: a secret was removed because somebody knew it. It does not come back with the service that
// used it.
func TestExcludedStaysAway(t *testing.T) {
	exclude := []string{"secret.shop_key"}
	have := plantest.InLines(brings(t, []string{"stack.shop"}, exclude, nil))
	if strings.Contains(have, "create secret") || !strings.Contains(have, "Service shop_web needs secret.shop_key, which -exclude leaves out and the swarm does not have") {
		t.Errorf("it comes back:\n%s", have)
	}
	if have := plantest.InLines(brings(t, []string{"stack.shop"}, exclude, plantest.Shop()[1:2])); !strings.Contains(have, "create service shop_web") {
		t.Errorf("the swarm has one, and the service does not get it:\n%s", have)
	}
}

// TestOtherNameIsTaken: the old value was to come back under another name, which has a third value.
func TestOtherNameIsTaken(t *testing.T) {
	now := plantest.Shop()[1]
	now.ID, now.Name, now.Fields = "s9", "shop_key_old", map[string]state.SpecField{"data": {SHA256: "x"}}
	have := plantest.InLines(brings(t, []string{"secret.shop_key=shop_key_old"}, nil, []state.Spec{now}))
	if strings.Contains(have, "-only=secret.shop_key=shop_key_old.") || !strings.Contains(have, "-only=secret.shop_key=") {
		t.Errorf("it advises what was typed:\n%s", have)
	}
}

// TestLoginFromTheBackup: a registry's login may hold for hours alone. A service that is there keeps its own.
func TestLoginFromTheBackup(t *testing.T) {
	const told = "The registry login of shop_web comes from the backup"
	held := plantest.Shop()
	held[3].Login = true
	for image, want := range map[string]bool{"": true, "nginx:2@sha256:bb": false, "registry.example.com/nginx:1": true} {
		var now []state.Spec
		if image != "" {
			now = plantest.Shop()
			now[3].Fields["image"] = state.SpecField{Value: image}
		}
		if have := plantest.InLines(bringsOf(t, "service.shop_web", held, now)); strings.Contains(have, told) != want {
			t.Errorf("there is %q:\n%s", image, have)
		}
	}
}

// TestImageWithoutADigest: a tag may name another image by now, and nobody can say which one it named.
func TestImageWithoutADigest(t *testing.T) {
	for image, told := range map[string]bool{"nginx:1": true, "nginx:1@sha256:aa": false} {
		held := plantest.Shop()
		held[3].Fields["image"] = state.SpecField{Value: image}
		if have := plantest.InLines(bringsOf(t, "service.shop_web", held, nil)); strings.Contains(have, "The image tag of shop_web may point to a different image now") != told {
			t.Errorf("%s:\n%s", image, have)
		}
	}
}

// TestPlacedByAHiddenLabel: a node's label may look like a key, and is not shown then. It places services as any other does.
func TestPlacedByAHiddenLabel(t *testing.T) {
	const key, unmet = "token: blue", "no node meets its constraint"
	for label, wanted := range map[string]bool{key: false, "token: red": true} {
		in := plantest.Given(t, plantest.HeldCase("objects", "", []string{"service.shop_web"}, nil))
		r, node := in.State.Repositories[0], &in.State.Swarm.Nodes[0]
		node.Labels = map[string]string{"pool": label}
		held := plantest.Shop()
		held[3].Constraints = []string{"node.labels.pool==" + key}
		live := []state.Spec{{Kind: "node", ID: node.ID, Name: node.Hostname, Fields: map[string]state.SpecField{"role": {Value: node.Role}, "labels.pool": {SHA256: "hidden"}}}}
		in.State.Parts = []state.Parts{{Repository: r.Name, Backup: r.Backups[0].ID, Held: held, Live: live}}
		p, err := plan.Build(in)
		if err != nil {
			t.Fatal(err)
		}
		if have := plantest.InLines(p); strings.Contains(have, unmet) != wanted {
			t.Errorf("a node with the label %q:\n%s", label, have)
		}
	}
}
