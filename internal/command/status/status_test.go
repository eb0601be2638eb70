package status

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/testing/workspacetest"
)

// TestStatusTellsNoPassword: its JSON has the labels of nodes, too.
func TestStatusTellsNoPassword(t *testing.T) {
	var out bytes.Buffer
	s := New(planning.NewPlanner(workspacetest.New(t, &out, io.Discard)))
	s.JSON = true
	r := &status.Report{Nodes: []status.Node{{Labels: map[string]string{"zone": "a", "smtp_password": "hunter2"}}}}
	if err := s.showStatus(r, StatusOptions{}); err != nil {
		t.Fatal(err)
	}
	if text := out.String(); strings.Contains(text, "hunter2") || !strings.Contains(text, `"zone": "a"`) {
		t.Error(text)
	}
}
