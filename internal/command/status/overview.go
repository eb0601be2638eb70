package status

import (
	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/ui"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
)

// WriteHTMLOverview writes the HTML overview of a status report to file. The write is atomic and the file is
// world-readable, because a web server may read it at any time as another user.
func (s *Monitor) WriteHTMLOverview(file string, r *status.Report, seen *state.State) error {
	overview := ui.Overview{Config: s.Config(), Repositories: seen.Repositories, Report: r, Now: s.Now().Local()}
	text := ui.PublicOverviewHTML(overview)
	if err := atomicfile.WriteMode(file, []byte(text), 0o644); err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: file + " can't be written", Detail: err.Error() + ".",
			Remedy: "name a file in a directory that exists, and that you may write to"}
	}
	return nil
}
