package operation

import (
	"context"

	"github.com/requeen/requeen/internal/atomicfile"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/status"
	"github.com/requeen/requeen/internal/ui"
)

// writeOverview writes the overview of the last observation as a whole: a web server reads it at any time, as another user.
func (s *Session) writeOverview(file string, r *status.Report) error {
	text := ui.Public(ui.Overview{Config: s.cfg, Repositories: s.seen.Repositories, Report: r, Now: s.Now().Local()})
	if err := atomicfile.WriteMode(file, []byte(text), 0o644); err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: file + " can't be written", Detail: err.Error() + ".", Remedy: "name a file in a directory that exists, and that you may write to"}
	}
	return nil
}

// leaveOverview writes the file that a schedule's html names, on the schedule's host.
func (s *Session) leaveOverview(ctx context.Context, opts BackupRunOptions) {
	b := s.cfg.Backup(opts.Name)
	declaresOverview := b != nil && b.Schedule != nil && b.Schedule.HTML != ""
	if isScheduledRun := opts.On != ""; !isScheduledRun || !declaresOverview {
		return
	}
	r, err := s.judge(ctx, status.Defaults())
	if err == nil {
		err = s.writeOverview(b.Schedule.HTML, r)
	}
	if err != nil {
		s.warnOf("The overview could not be written to "+b.Schedule.HTML, err)
	}
}
