package execution

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/testing/workspacetest"
	"github.com/requeen/requeen/plan/document"
)

// TestNoKeyInLines: pipelines keep the lines of plan -json and apply -json, and a released configuration may hold
// a key in a command or a label.
func TestNoKeyInLines(t *testing.T) {
	const key = "SWMTKN-1-3pu6hszjas19xyp7ghgosyx9k8atbfcr8p2is99znpy26u2lkl"
	var out bytes.Buffer
	s := workspacetest.New(t, &out, io.Discard)
	s.JSON = true
	p := &document.Plan{Steps: []document.Step{{ID: 1, Command: "check " + key, Change: &document.NodeChange{Labels: map[string]string{"join": key}}}}}
	if err := planning.NewPlanner(s).Print(planning.EncodedPlan{Plan: p, Digest: "sha256:00"}, nil); err != nil {
		t.Fatal(err)
	}
	NewSink(s, p).Event(ports.Event{Type: ports.Note, Text: "the command said " + key})
	if text := out.String(); strings.Contains(text, "SWMTKN") || strings.Count(text, "(sensitive)") != 3 {
		t.Error(text)
	}
}
