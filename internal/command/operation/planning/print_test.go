package planning

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

func TestTrafficNote(t *testing.T) {
	cfg := &schema.Config{Nodes: []schema.Node{{Name: "m1", Address: "10.0.0.21"}, {Name: "w1", Address: "10.0.0.22"}}}
	p := &document.Plan{Steps: []document.Step{{Node: "m1"},
		{Node: "m1", DataRestore: &document.DataRestore{Bytes: 1 << 30}}, {Node: "w1", DataRestore: &document.DataRestore{Bytes: 2 << 30}}}}
	if note := recoveryTrafficAdvice(cfg, &state.State{}, p, nil); !strings.Contains(note, "3.0 GiB") || !strings.Contains(note, "-host w1=local,10.0.0.22") {
		t.Errorf("with data: %q", note)
	}
	if note := recoveryTrafficAdvice(cfg, &state.State{}, &document.Plan{Steps: p.Steps[:1]}, nil); note != "" {
		t.Errorf("without data: %q", note)
	}
	small := &document.Plan{Steps: []document.Step{{Node: "w1", DataRestore: &document.DataRestore{Bytes: 7 << 10}}}}
	if note := recoveryTrafficAdvice(cfg, &state.State{}, small, nil); note != "" {
		t.Errorf("with little data: %q", note)
	}
	if note := recoveryTrafficAdvice(cfg, &state.State{ObservedOn: "w1"}, p, nil); note != "" {
		t.Errorf("on the new host: %q", note)
	}
}
