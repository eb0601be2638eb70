package status

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/sensitive"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/report/status"
)

// StatusOptions are the options of Status.
type StatusOptions struct {
	Thresholds             status.Thresholds
	ListAllNodesAndSources bool // lists every node and source, even in a large swarm
	ShowHostLossForecast   bool // shows only what would be lost with each host
	Watch                  bool // repeats the check after each Interval until interrupted
	Interval               time.Duration
	MetricsFilePath        string // the file for the metrics; "" for none
	HTMLOverviewPath       string // the file for the HTML overview; "" for none
}

// Status prints the status of the cluster and its backups. Its error carries an exit status that monitoring systems can
// use.
func (s *Monitor) Status(ctx context.Context, opts StatusOptions) error {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	if opts.Interval < time.Second {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-interval is too short",
			Detail: fmt.Sprintf("A check takes seconds, and -interval is %s.", opts.Interval), Remedy: "use at least 1s"}
	}
	if opts.ShowHostLossForecast && (opts.Watch || opts.MetricsFilePath != "" || opts.HTMLOverviewPath != "") {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-if-lost can't be used with -watch, -textfile or -html",
			Remedy: "run them as separate commands"}
	}
	if err := s.Open(); err != nil {
		return err
	}
	if opts.ShowHostLossForecast && !s.Config().Capabilities().StoresBackups {
		return workspace.NotOnCopyError(s.Config(), "-if-lost")
	}
	if opts.ShowHostLossForecast {
		return s.showLossPerHostFailure(ctx, opts.ListAllNodesAndSources)
	}
	last := status.Unsure
	sizes := &repositorySizeCache{}
	for {
		r, known, err := s.buildReportWithSizes(ctx, observation.Knowledge{}, opts.Thresholds, sizes)
		switch {
		case ctx.Err() != nil && opts.Watch:
			return exitStatusFor(last)
		case err != nil:
			return err
		}
		last = r.Verdict
		if opts.MetricsFilePath != "" {
			if err := WriteMetricsFile(opts.MetricsFilePath, view.Metrics(r)); err != nil {
				return err
			}
		}
		if opts.HTMLOverviewPath != "" {
			if err := s.WriteHTMLOverview(opts.HTMLOverviewPath, r, known.Latest); err != nil {
				return err
			}
		}
		if err := s.showStatus(r, opts); err != nil {
			return err
		}
		if !opts.Watch {
			return exitStatusFor(last)
		}
		select {
		case <-ctx.Done():
			return exitStatusFor(last)
		case <-time.After(opts.Interval):
		}
	}
}

func (s *Monitor) showLossPerHostFailure(ctx context.Context, isAll bool) error {
	table, err := s.forecastLossPerHostFailure(ctx)
	if err != nil {
		return err
	}
	if s.JSON {
		enc := json.NewEncoder(s.Out)
		enc.SetIndent("", "  ")
		return enc.Encode(table)
	}
	screen := s.FullWidthScreen(s.Out)
	screen.All = isAll
	screen.WriteHostLosses(table.Losses, table.At)
	return nil
}

// exitStatusFor returns the exit status for a verdict as an error, or nil for status 0.
func exitStatusFor(v status.Verdict) error {
	switch v {
	case status.Attention:
		return terminal.SilentExitStatus(diag.ExitChanges)
	case status.Unsure:
		return terminal.SilentExitStatus(diag.ExitError)
	}
	return nil
}

func (s *Monitor) showStatus(r *status.Report, opts StatusOptions) error {
	if s.JSON {
		for i := range r.Nodes {
			r.Nodes[i].Labels = sensitive.MaskSecretLabels(r.Nodes[i].Labels)
		}
		enc := json.NewEncoder(s.Out)
		enc.SetEscapeHTML(false)
		if !opts.Watch {
			enc.SetIndent("", "  ")
		}
		return enc.Encode(r)
	}
	screen := s.FullWidthScreen(s.Out)
	if opts.Watch && screen.Live {
		fmt.Fprint(s.Out, "\x1b[H\x1b[2J")
	}
	screen.Status(r, opts.ListAllNodesAndSources)
	if opts.Watch && !screen.Live {
		fmt.Fprintln(s.Out)
	}
	return nil
}

// WriteMetricsFile writes text to a .prom file. The write is atomic and the file is world-readable, because the
// collector may read it at any time as another user.
func WriteMetricsFile(file, text string) error {
	if !strings.HasSuffix(file, ".prom") {
		return diag.Diagnostic{Severity: diag.Error, Summary: file + " does not end in .prom",
			Detail: "node_exporter reads only .prom files.", Remedy: "use a .prom file in -textfile"}
	}
	return atomicfile.WriteMode(file, []byte(text), 0o644)
}
