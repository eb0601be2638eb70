package placement

import (
	"testing"

	"github.com/requeen/requeen/internal/state"
)

// TestParse guards the reading of swarmkit's fields, which a new version may rename.
func TestParse(t *testing.T) {
	for text, want := range map[string][3]string{
		"Node.Labels.Disk != ssd": {"node.labels.Disk", "!=", "ssd"},
		" NODE.hostname==W1 ":     {"node.hostname", "==", "W1"},
	} {
		if c := Parse(text); [3]string{c.Key, c.Operator(), c.Value} != want {
			t.Errorf("%q is read as %+v", text, c)
		}
	}
}

func TestAFactThatWasNotObservedIsNotJudged(t *testing.T) {
	described := &state.SwarmNode{Addr: "10.0.0.5", Description: &state.NodeDescription{OS: "linux", Architecture: "x86_64", EngineLabels: map[string]string{"gpu": "no"}}}
	for _, text := range []string{"engine.labels.gpu==yes", "node.platform.arch==aarch64", "node.ip!=10.0.0.0/24"} {
		if IsUndecidable(described, text) || len(UnsatisfiedConstraints(described, []string{text})) == 0 {
			t.Errorf("%s does not keep a task from the node", text)
		}
		if older := (&state.SwarmNode{}); !IsUndecidable(older, text) || len(UnsatisfiedConstraints(older, []string{text})) > 0 {
			t.Errorf("%s is judged without the fact", text)
		}
	}
}
