package restore_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
	"github.com/requeen/requeen/plan/document"
)

// TestRestoreThatCantBePlannedDoesNothing: a backup is due, and a restore was typed that there is
// not. A backup of the broken state would become the newest one.
func TestRestoreThatCantBePlannedDoesNothing(t *testing.T) {
	st := plantest.Observed(3)
	first, second := plantest.Aged(26*time.Hour), plantest.Aged(50*time.Hour)
	plantest.Keep(st, first, second)
	cfg := plantest.LoadText(t, plantest.Ruled(3, plantest.AllRungs, ""))
	for id, why := range map[string]string{
		"20250307":       "No readable repository has backup 20250307",
		"LATEST":         "has backup LATEST",
		"2025030":        `"2025030" matches 2 backups: ` + second.ID + " and " + first.ID,
		first.ID + "-no": "has backup " + first.ID + "-no",
	} {
		p := plantest.Restoring(t, cfg, st, id, "")
		if len(p.Steps) > 0 || !plantest.Says(p, diag.BackupUnfit, why) {
			t.Errorf("%s: steps %s, unmet %+v", id, plantest.StepsOf(p), p.Unmet)
		}
	}
	if p := plantest.Restoring(t, cfg, st, "latest", "m9"); len(p.Steps) > 0 || len(p.Unmet) == 0 {
		t.Errorf("onto m9: steps %s, unmet %+v", plantest.StepsOf(p), p.Unmet)
	}
	short := plantest.Restoring(t, cfg, st, second.ID[:8], "")
	if short.Recovery == nil || short.Recovery.Backup != second.ID {
		t.Errorf("%s: steps %s, unmet %+v", second.ID[:8], plantest.StepsOf(short), short.Unmet)
	}
}

// TestLostLabelsAreTold: tasks that are bound to a label end when it goes.
func TestLostLabelsAreTold(t *testing.T) {
	for name, c := range map[string]struct {
		have, want string
		risk       document.Risk
		says       string
	}{
		"another one":               {"disk", `{ zone = "a" }`, document.Interrupts, "gets the label zone=a and loses disk=x. Tasks that need that label have to leave the node."},
		"none":                      {"disk", `{}`, document.Interrupts, "gets no labels and loses disk=x. Tasks that need that label have to leave the node."},
		"a value":                   {"zone", `{ zone = "a" }`, document.Interrupts, "gets the label zone=a and loses zone=x. Tasks that need that label have to leave the node."},
		"one that no service needs": {"rack", `{}`, document.Safe, "gets no labels and loses rack=x."},
		"one more":                  {"disk", `{ zone = "a", disk = "x" }`, document.Safe, "gets the labels disk=x zone=a."},
	} {
		st := plantest.Observed(3)
		plantest.Member(st, "w1").Labels = map[string]string{c.have: "x"}
		if c.risk == document.Interrupts {
			plantest.Member(st, "m1").Labels = map[string]string{c.have: "x"} // the service can move to m1
			st.Swarm.Applications = []state.Application{{Name: "web", Constraints: []string{"node.labels." + c.have + "==x"}}}
		}
		cfg := plantest.LoadText(t, strings.Replace(plantest.Config(3), `"worker"`, `"worker"`+"\n  labels = "+c.want, 1))
		p := plantest.Built(t, cfg, st)
		var found []document.Step
		for _, s := range p.Steps {
			if s.Kind == document.UpdateNode {
				found = append(found, s)
			}
		}
		if len(found) != 1 || found[0].Risk != c.risk || !strings.HasSuffix(found[0].Reason, c.says) {
			t.Errorf("%s:\n%s", name, plantest.AllWords(p))
		}
	}
}

// TestNoKeyOfALabelIsStored: somebody has put a key into a node's label, and the plan that takes it away or replaces it
// is stored and reviewed.
func TestNoKeyOfALabelIsStored(t *testing.T) {
	for _, want := range []string{`{}`, `{ key = "a" }`} {
		st := plantest.Observed(3)
		plantest.Member(st, "w1").Labels = map[string]string{"key": "SWMKEY-1-AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8"}
		p := plantest.Built(t, plantest.LoadText(t, strings.Replace(plantest.Config(3), `"worker"`, `"worker"`+"\n  labels = "+want, 1)), st)
		text, err := json.Marshal(p)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), "loses 'key=(sensitive)'") || strings.Contains(string(text), "AAEC") {
			t.Errorf("%s: %s", want, text)
		}
	}
}

// TestNoKeyInWords: a released configuration may hold a key where others read it. It works, and no text
// of a plan shows the key.
func TestNoKeyInWords(t *testing.T) {
	const token = "SWMTKN-1-3pu6hszjas19xyp7ghgosyx9k8atbfcr8p2is99znpy26u2lkl-1awxwuwd3z9j1z3puu7rcgdbx"
	text := strings.Replace(plantest.Config(3), `"worker"`, `"worker"`+"\n  labels = { join = \""+token+"\" }", 1)
	text = strings.Replace(text, "  swarm {", "  volume \"pg\" {\n    node = \"w1\"\n    before {\n      command = [\"echo\", \""+token+"\"]\n    }\n  }\n\n  swarm {", 1)
	p := plantest.Built(t, plantest.LoadText(t, text), plantest.Observed(3))
	if !strings.Contains(plantest.StepsOf(p), "update-node w1") || !strings.Contains(plantest.StepsOf(p), "quiesce") {
		t.Errorf("the plan does not use what holds the key: %s", plantest.StepsOf(p))
	}
	for _, s := range p.Steps {
		if strings.Contains(s.Reason, "SWMTKN") {
			t.Errorf("step %d shows the key: %s", s.ID, s.Reason)
		}
	}
}
