package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/requeen/requeen/internal/atomicfile"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/status"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/schema"
)

// writeMetrics looks, and writes what was seen for node_exporter's textfile collector: the
// series that series tells.
func (s *session) writeMetrics(ctx context.Context, file string, series func(backup string) bool) error {
	r, err := s.judge(ctx, status.Defaults())
	if err != nil {
		return err
	}
	return metricsFile(file, view.MetricsOf(r, series))
}

// metricsFile writes the file as a whole: the collector reads it at any time, as
// another user.
func metricsFile(file, text string) error {
	if !strings.HasSuffix(file, ".prom") {
		return diag.Diagnostic{Severity: diag.Error, Summary: file + " does not end in .prom", Detail: "node_exporter reads only .prom files.", Remedy: "use a .prom file in -textfile"}
	}
	return atomicfile.WriteMode(file, []byte(text), 0o644)
}

// seriesOf tells which series a run of a schedule writes into its textfile: node_exporter
// takes the first of two equal ones, so that each has one writer on a host. A backup is told
// by its own schedule, and the cluster, with backups that have no schedule there, by the one
// that runs most often. Where all write into one file, each writes the whole.
func seriesOf(cfg *schema.Config, name string) func(backup string) bool {
	of := cfg.Backup(name)
	if of == nil || of.Schedule == nil || of.Schedule.Textfile == "" {
		return func(string) bool { return true }
	}
	writer := map[string]string{} // the textfile by the backup's label
	first := of.Schedule
	for _, b := range cfg.Backups {
		s := b.Schedule
		if s == nil || s.On != of.Schedule.On || s.Textfile == "" {
			continue
		}
		writer[b.Name] = s.Textfile
		if c := cmp.Compare(s.Period(), first.Period()); c < 0 || c == 0 && s.Textfile < first.Textfile {
			first = s
		}
	}
	return func(backup string) bool {
		file := writer[backup]
		if file == "" {
			file = first.Textfile
		}
		return file == of.Schedule.Textfile
	}
}
