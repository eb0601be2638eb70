package observe

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/state/statefile"
)

// TestWhatAFileHidesIsKnownAgain: no password or key of a label is in a file, and whoever plans from that sees the very
// label where it is declared or a service is placed by it, and another value where it is not.
func TestWhatAFileHidesIsKnownAgain(t *testing.T) {
	labels := map[string]string{"zone": "a", "smtp_password": marked, "agent": "https://u:" + marked + "@host/", "auth": "yes"}
	for name, c := range map[string]struct {
		declared map[string]string
		want     map[string]string
	}{
		"declared":  {labels, labels},
		"changed":   {map[string]string{"zone": "a", "smtp_password": "new", "agent": labels["agent"]}, map[string]string{"zone": "a", "smtp_password": state.HiddenLabel, "agent": labels["agent"], "auth": "yes"}},
		"no labels": {nil, map[string]string{"zone": "a", "smtp_password": state.HiddenLabel, "agent": state.HiddenLabel, "auth": "yes"}},
	} {
		cfg, s := declaredWorld(t)
		s.Swarm.Nodes[0].Labels = labels
		s.Swarm.Services = []state.ServiceScale{{ID: "s1", Name: "proxy", Constraints: []string{"node.labels.auth == yes"}}}
		s.Hosts[0].Volumes = []state.Volume{{Name: "share", Looked: state.Present, Driver: "local", Labels: map[string]string{"api-key": marked}, Options: map[string]string{"o": "username=u,pass=" + marked}}}
		cfg.Nodes[0].Labels = c.declared
		before := cmp.Diff(nil, s)
		file := RedactSecrets(s)
		if cmp.Diff(nil, s) != before {
			t.Fatalf("%s: the look was changed", name)
		}
		document := written(t, s)
		if bytes.Contains(document, []byte(marked)) {
			t.Errorf("%s: a secret is in the file:\n%s", name, document)
		}
		o, err := statefile.Decode(document)
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(file, o.Observed()); d != "" {
			t.Errorf("%s: it comes back otherwise: %s", name, d)
		}
		got, err := Declared(cfg, o.Observed())
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(c.want, got.Swarm.Nodes[0].Labels); d != "" {
			t.Errorf("%s: %s", name, d)
		}
		if v := got.Hosts[0].Volumes[0]; v.Plain() {
			t.Errorf("%s: a share passes for a directory of the host: %+v", name, v)
		}
	}
}

// TestAFileOfBeforeIsReadAsItIs: it has the labels in clear.
func TestAFileOfBeforeIsReadAsItIs(t *testing.T) {
	cfg, s := declaredWorld(t)
	s.Swarm.Nodes[0].Labels = map[string]string{"smtp_password": marked}
	if got, err := Declared(cfg, s); err != nil || got.Swarm.Nodes[0].Labels["smtp_password"] != marked {
		t.Errorf("%+v, %v", got, err)
	}
}
