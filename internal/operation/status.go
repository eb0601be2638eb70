package operation

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/requeen/requeen/internal/atomicfile"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/status"
	"github.com/requeen/requeen/internal/terminal"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/schema"
)

// StatusOptions are the options of Status.
type StatusOptions struct {
	Thresholds status.Thresholds
	All        bool // every node and source, also in a large swarm
	Watch      bool // again after each Interval, until an interrupt
	Interval   time.Duration
	Textfile   string // for the metrics
	HTML       string // for the overview
}

// Status shows the state of the cluster and its backups. Its exit status is for monitoring.
func (s *Session) Status(ctx context.Context, opts StatusOptions) error {
	ctx, stop := terminal.Interruptible(ctx)
	defer stop()
	if opts.Interval < time.Second {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-interval is too short",
			Detail: fmt.Sprintf("A check takes seconds, and -interval is %s.", opts.Interval), Remedy: "use at least 1s"}
	}
	if err := s.open(); err != nil {
		return err
	}
	last, sizes := status.Unsure, &repositorySizes{}
	for {
		r, err := s.judgeWith(ctx, opts.Thresholds, sizes)
		switch {
		case ctx.Err() != nil && opts.Watch:
			return verdictStatus(last)
		case err != nil:
			return err
		}
		last = r.Verdict
		if opts.Textfile != "" {
			if err := metricsFile(opts.Textfile, view.Metrics(r)); err != nil {
				return err
			}
		}
		if opts.HTML != "" {
			if err := s.writeOverview(opts.HTML, r); err != nil {
				return err
			}
		}
		if err := s.showStatus(r, opts); err != nil || !opts.Watch {
			if err == nil {
				err = verdictStatus(last)
			}
			return err
		}
		select {
		case <-ctx.Done():
			return verdictStatus(last)
		case <-time.After(opts.Interval):
		}
	}
}

// statusSizeTime is how long hosts may take to measure what no backup holds.
const statusSizeTime = time.Second

// judge looks and judges.
func (s *Session) judge(ctx context.Context, t status.Thresholds) (*status.Report, error) {
	return s.judgeWith(ctx, t, &repositorySizes{measuredAt: s.Now()}) // only status shows the sizes
}

func (s *Session) judgeWith(ctx context.Context, t status.Thresholds, sizes *repositorySizes) (*status.Report, error) {
	runs, err := s.cutRuns()
	if err != nil {
		return nil, err
	}
	now := s.Now()
	st, err := s.look(ctx, observe.Options{VolumeHolders: true, Storage: true, SizeTime: statusSizeTime, Usage: s.only == "" && sizes.isDue(now)})
	if err != nil {
		return nil, err
	}
	sizes.update(st, now)
	in := status.Input{Config: s.cfg, State: st, Now: s.Now().UTC(), ToolVersion: s.Version, Thresholds: t, Here: s.here(st)}
	for _, c := range runs {
		in.Unfinished = append(in.Unfinished, status.Run{Digest: c.Digest, Dir: c.Dir, BeganAt: c.BeganAt, Running: c.Running, Replaced: c.replaced() && !c.plan.Stands(st)})
	}
	return status.Judge(in)
}

// verdictStatus is the exit status for monitoring.
func verdictStatus(v status.Verdict) error {
	switch v {
	case status.Attention:
		return terminal.ExitStatus(diag.ExitChanges)
	case status.Unsure:
		return terminal.ExitStatus(diag.ExitError)
	}
	return nil
}

func (s *Session) showStatus(r *status.Report, opts StatusOptions) error {
	if s.JSON {
		for i := range r.Nodes {
			r.Nodes[i].Labels = observe.ShownLabels(r.Nodes[i].Labels)
		}
		enc := json.NewEncoder(s.Out)
		enc.SetEscapeHTML(false)
		if !opts.Watch {
			enc.SetIndent("", "  ")
		}
		return enc.Encode(r)
	}
	screen := terminal.WideScreen(s.Out)
	if opts.Watch && screen.Live {
		fmt.Fprint(s.Out, "\x1b[H\x1b[2J")
	}
	screen.Status(r, opts.All)
	if opts.Watch && !screen.Live {
		fmt.Fprintln(s.Out)
	}
	return nil
}

// writeMetrics looks, and writes what was seen for node_exporter's textfile collector: the
// series that series tells.
func (s *Session) writeMetrics(ctx context.Context, file string, series func(backup string) bool) error {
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
