//go:build slow

package cli

import (
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/output/view/schemas"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state/statefile"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// TestSchemasHoldForWhatIsWritten validates every golden plan, observation and
// stream of lines.
func TestSchemasHoldForWhatIsWritten(t *testing.T) {
	planned, observed, judged := compiled(t, schemas.Plan), compiled(t, schemas.Observation), compiled(t, schemas.Status)
	streams := []*jsonschema.Schema{compiled(t, schemas.PlanStream), compiled(t, schemas.ApplyStream)}
	for _, c := range goldenCases(t) {
		valid(t, planned, c.name, c.bytes)
		document, err := statefile.Encode(c.state, "0.1.0")
		if err != nil {
			t.Fatal(err)
		}
		valid(t, observed, c.name, document)
		cfg, ds := schema.Load(c.dir, schema.Options{})
		if cfg == nil {
			t.Fatal(ds)
		}
		report, err := status.Judge(status.Input{Config: cfg, State: c.state, Now: c.state.ObservedAt, Thresholds: status.Defaults()})
		if err != nil {
			t.Fatal(err)
		}
		validLines(t, judged, c.name, report)
		seen := view.Observation{File: "x", At: c.state.ObservedAt, Now: c.state.ObservedAt.Add(time.Hour)}
		lines := append(view.PlanLines(c.plan, "sha256:0", seen.Line()),
			view.DriftLines(plan.FindDrift(cfg, c.state, c.state.ObservedAt), "0.1.0")...)
		for _, s := range streams {
			validLines(t, s, c.name, lines...)
		}
	}
	failed := view.DiagnosticLines(diag.Diagnostics{{Severity: diag.Error, Summary: "x"},
		{Severity: diag.Error, Code: "RQ101", Summary: "x", Subject: &diag.Range{Filename: "f"}, Snippet: "s"}}, time.Now())
	for _, s := range streams {
		validLines(t, s, "diagnostics", failed...)
	}
}
