package schedule

import (
	"cmp"
	"context"

	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/schema"
)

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

// leaveOverview writes the file that a schedule's html names, on the schedule's host.
func (s *Runner) leaveOverview(ctx context.Context, opts BackupRunOptions, known observation.Knowledge) observation.Knowledge {
	b := s.Config().Backup(opts.Name)
	declaresOverview := b != nil && b.Schedule != nil && b.Schedule.HTML != ""
	if isScheduledRun := opts.On != ""; !isScheduledRun || !declaresOverview {
		return known
	}
	r, known, err := s.monitor.BuildReport(ctx, known, status.Defaults())
	if err == nil {
		err = s.monitor.WriteHTMLOverview(b.Schedule.HTML, r, known.Latest)
	}
	if err != nil {
		s.Warn("The overview could not be written to "+b.Schedule.HTML, err)
	}
	return known
}

// leaveMetrics writes the textfile and the overview, where there are to be any. It returns known with its observations.
func (s *Runner) leaveMetrics(ctx context.Context, opts BackupRunOptions, known observation.Knowledge) observation.Knowledge {
	known = s.leaveOverview(ctx, opts, known)
	if opts.Textfile == "" {
		return known
	}
	known, err := s.writeMetrics(ctx, opts, known)
	if err != nil {
		s.Warn("The metrics could not be written to "+opts.Textfile, err)
	}
	return known
}

// writeMetrics observes the cluster, and writes the textfile.
func (s *Runner) writeMetrics(
	ctx context.Context, opts BackupRunOptions, known observation.Knowledge,
) (observation.Knowledge, error) {
	series := func(string) bool { return true }
	if opts.On != "" {
		series = seriesOf(s.Config(), opts.Name)
		s.removeMarker(textfileMarker) // Metrics that can be written again must not report the earlier failure.
	}
	r, known, err := s.monitor.BuildReport(ctx, known, status.Defaults())
	if err != nil {
		return known, s.recordUnwrittenTextfile(opts, textfileMarker, opts.Textfile, err)
	}
	return known, s.writeTextfile(opts, textfileMarker, opts.Textfile, view.MetricsOf(r, series))
}
