package shape_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// rejoin gives a worker another ID, and removes its old entry.
func (w *team) rejoin(node string) {
	w.evict(node)
	h := w.st.Host(node)
	h.Engine.NodeID, h.SwarmDir.NodeID, plantest.Member(w.st, node).ID = "anew", "anew", "anew"
}

// rename gives a worker another hostname.
func (w *team) rename(node, hostname string) {
	h := w.st.Host(node)
	h.Hostname, lists.FindPointer(w.st.Swarm.Nodes, func(n *state.SwarmNode) bool { return h.IsNode(n.ID) }).Hostname = hostname, hostname
}

// backUpAgain adds a backup that has the hosts as they are now.
func (w *team) backUpAgain(age time.Duration) {
	b := plantest.WithFound(w.st, age, "volume.pg w1")
	b.Data[0].NodeID, b.Data[0].Machine = w.st.Host("w1").NodeID(), state.MachineMark(w.st.Host("w1").MachineID)
	b.Nodes = lists.Map(w.st.Hosts, func(h state.Host) state.BackupNode {
		return state.BackupNode{Name: h.Name, NodeID: h.NodeID(), Hostname: h.Hostname, Setup: h.Setup()}
	})
	plantest.Keep(w.st, append([]state.Backup{b}, w.st.Repositories[0].Backups...)...)
}

func TestAPinFollowsItsHostAcrossBackups(t *testing.T) {
	byID := "node.id==" + plantest.IDOf("w1")
	renamed := func(hostname string) func(*team) {
		return func(w *team) { w.evict("w1"); w.rename("w1", hostname) }
	}
	for name, c := range map[string]struct {
		pin            string
		before, change func(*team)
		want           string // the new constraint, "" for none
	}{
		"it has joined again":           {pin: byID, change: func(w *team) { w.rejoin("w1") }, want: "node.id==anew"},
		"it has a new hostname":         {pin: "node.hostname==w1", change: renamed("w1.example"), want: "node.hostname==w1.example"},
		"another host has the hostname": {pin: "node.hostname==w1", change: renamed("W2"), want: "node.id==" + plantest.IDOf("w1")},
		"only the swarm's record has it": {pin: byID, want: "node.id==anew", change: func(w *team) {
			h := w.st.Host("w1")
			w.st.Swarm.Homes = []state.DataHome{{Service: "db", ID: "volume.pg",
				Hosts: []state.HomeHost{{Name: "w1", NodeID: h.NodeID(), Hostname: "w1", Machine: state.MachineMark(h.MachineID), Address: h.Address}}}}
			plantest.Keep(w.st)
			w.rejoin("w1")
		}},
		"a clone has its machine ID": {pin: byID, want: "node.id==anew",
			before: func(w *team) { w.st.Host("m2").MachineID = w.st.Host("w1").MachineID }, change: func(w *team) { w.rejoin("w1") }},
		"another machine has its address": {pin: byID, change: func(w *team) { w.rejoin("w1"); w.st.Host("w1").MachineID = "other" }},
		"two hosts had the hostname": {pin: "node.hostname==w1", before: func(w *team) { w.rename("w2", "w1") },
			change: func(w *team) { renamed("one")(w); w.rename("w2", "two") }},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTeam(t)
			w.deploy("db", "pg", []string{c.pin}, "w1")
			if c.before != nil {
				c.before(w)
			}
			w.backUpAgain(3 * time.Hour)
			c.change(w)
			w.backUpAgain(2 * time.Hour)
			w.backUpAgain(time.Hour)
			p := w.plan()
			adapt := lists.Find(p.Steps, func(s document.Step) bool { return s.Adapt != nil })
			if (adapt.Adapt == nil) != (c.want == "") || !strings.Contains(adapt.Reason, c.want) {
				t.Errorf("the steps are %q, and do not write %q: %s", shapeSteps(p), c.want, adapt.Reason)
			}
			if said := plantest.AllWords(p); strings.Contains(said, "the labels") || c.want != "" && (len(p.Unmet) > 0 || strings.Contains(said, "lost node")) {
				t.Errorf("the plan says: %s\n%+v", said, p.Unmet)
			}
		})
	}
}

func TestATieToAHostFromATemplateFitsNoOther(t *testing.T) {
	tiesOf := func(p *document.Plan) (homes []state.Home) {
		for _, s := range p.Steps {
			if s.Tie != nil {
				homes = append(homes, s.Tie.Home)
			}
		}
		return homes
	}
	t.Run("before it joins", func(t *testing.T) {
		w := newTeam(t)
		cacheOnW1(w)
		w.kill("w1")
		w.remove("w1")
		ties(&w.services[0].Spec, state.HomeNamed("w1"))
		w.boot("w3", "w3", "10.0.0.23", "worker", `replaces = ["w1"]`)
		w.st.Host("w3").Hostname = "w2"
		if p := w.plan(); !slices.Equal(tiesOf(p), []state.Home{state.HomeOfBlock("w3")}) || outcomesOf(p) != "redis restored w3" {
			t.Errorf("%s: the ties are %v, and the outcome is %s", shapeSteps(p), tiesOf(p), outcomesOf(p))
		}
	})
	t.Run("after an interrupted run", func(t *testing.T) {
		w := newTeam(t)
		cacheOnW1(w)
		ties(&w.services[0].Spec, state.HomeOfBlock("w1"))
		w.evict("w1")
		if p := w.plan(); !slices.Equal(tiesOf(p), []state.Home{state.Home(plantest.IDOf("w1"))}) || shapeSteps(p) != "tie m1, await-services m1" {
			t.Errorf("%s: the ties are %v, and the outcome is %s", shapeSteps(p), tiesOf(p), outcomesOf(p))
		}
	})
}
