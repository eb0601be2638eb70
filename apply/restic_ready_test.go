package apply_test

import (
	"context"
	"errors"
	"testing"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/testing/applytest"
	"github.com/requeen/requeen/internal/testing/runtest"
	"github.com/requeen/requeen/plan/document"
)

// resticAnswer is a Data port whose check of restic ends with err.
type resticAnswer struct {
	*applytest.Process
	err error
}

func (r resticAnswer) ReadyRestic(context.Context, string) error { return r.err }

func TestNoServiceWaitsForAResticThatDoesNotRun(t *testing.T) {
	missing := diag.Diagnostic{Severity: diag.Error, Code: diag.ResticMissing, Summary: "restic is missing"}
	for name, c := range map[string]struct {
		err               error
		goesOn, isRefused bool
	}{
		"it is missing":            {err: missing, isRefused: true},
		"the source may be lacked": {err: missing, goesOn: true},
		"a connection was lost":    {err: errors.New("connection lost")},
	} {
		w, p := runtest.WithData(func(s *document.DataSource) { s.Incremental, s.Continue = true, c.goesOn })
		process := w.Process()
		ports := process.Ports()
		ports.Data = resticAnswer{process, c.err}
		_, err := apply.Start(t.Context(), ports, runtest.Request(p, t.TempDir()))
		hasBegun := len(w.Commands()) > 0
		if (err != nil) != c.isRefused || hasBegun == c.isRefused {
			t.Errorf("%s: %v, after the commands %q", name, err, w.Commands())
		}
	}
}
