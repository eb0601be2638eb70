package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/observe"
	"github.com/requeen/requeen/internal/status"
	"github.com/requeen/requeen/internal/view"
)

type statusFlags struct {
	configFlags
	json, watch, all bool
	interval         time.Duration
	thresholds       status.Thresholds
	diskFree         int64 // MiB
	textfile         string
}

func newStatusCommand(a *app) *cobra.Command {
	f := statusFlags{thresholds: status.Defaults()}
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the state of the cluster and its backups",
		Long: `Checks the hosts, the swarm and the repositories. For each problem it says what to
type. It also names the volumes, files and images that no backup holds, and the services
that can't run. Nothing is changed.

Exit status, for monitoring: 0 no problems, 1 no problems found, but something could
not be checked, 2 problems.`,
		Example: `  requeen status
  requeen status -watch
  requeen status -json -certificate 240h -disk-free 4096`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return a.status(cmd, f) },
	}
	f.register(cmd)
	f.journalFlag(cmd)
	f.timeoutFlag(cmd)
	t := &f.thresholds
	flags := cmd.Flags()
	flags.BoolVar(&f.json, "json", false, "print JSON (with -watch one line per check)")
	flags.BoolVar(&f.watch, "watch", false, "check again and again, until you press Ctrl-C")
	flags.BoolVar(&f.all, "all", false, "show every node and every source, also in a large swarm")
	flags.StringVar(&f.textfile, "textfile", "", "also write metrics to `FILE` (*.prom), for node_exporter's textfile collector")
	durationVar(flags, &f.interval, "interval", 5*time.Second, "time between two checks of -watch")
	durationVar(flags, &t.OpenedAge, "opened-age", t.OpenedAge, "report a problem if no backup was test-decrypted for so long")
	durationVar(flags, &t.Certificate, "certificate", t.Certificate, "report certificates that expire within this time, or within a sixth of cert_expiry")
	durationVar(flags, &t.ClockSkew, "clock-skew", t.ClockSkew, "report clocks that differ by more than this")
	durationVar(flags, &t.LockAge, "lock-age", t.LockAge, "report repository locks that are older than this")
	flags.Int64Var(&f.diskFree, "disk-free", t.DiskFree>>20, "report nodes with less free disk space, in MiB")
	return cmd
}

func (a *app) status(cmd *cobra.Command, f statusFlags) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	f.thresholds.DiskFree = f.diskFree << 20
	if f.interval < time.Second {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-interval is too short",
			Detail: fmt.Sprintf("A check takes seconds, and -interval is %s.", f.interval), Remedy: "use at least 1s"}
	}
	s, err := a.open(&f.configFlags)
	if err != nil {
		return err
	}
	defer s.close()
	last := status.Unsure
	for {
		r, err := s.judge(ctx, f.thresholds)
		switch {
		case ctx.Err() != nil && f.watch:
			return verdictStatus(last)
		case err != nil:
			return err
		}
		last = r.Verdict
		if f.textfile != "" {
			if err := metricsFile(f.textfile, view.Metrics(r)); err != nil {
				return err
			}
		}
		if err := a.showStatus(r, f); err != nil || !f.watch {
			if err == nil {
				err = verdictStatus(last)
			}
			return err
		}
		select {
		case <-ctx.Done():
			return verdictStatus(last)
		case <-time.After(f.interval):
		}
	}
}

// statusSizeTime is how long hosts may take to measure what no backup holds.
const statusSizeTime = time.Second

// judge looks and judges.
func (s *session) judge(ctx context.Context, t status.Thresholds) (*status.Report, error) {
	runs, err := s.cutRuns()
	if err != nil {
		return nil, err
	}
	st, err := s.look(ctx, observe.Options{VolumeHolders: true, Storage: true, SizeTime: statusSizeTime})
	if err != nil {
		return nil, err
	}
	in := status.Input{Config: s.cfg, State: st, Now: s.app.now().UTC(), ToolVersion: version, Thresholds: t, Here: s.here(st)}
	for _, c := range runs {
		in.Unfinished = append(in.Unfinished, status.Run{Digest: c.Digest, Dir: c.Dir, BeganAt: c.BeganAt, Running: c.Running, Replaced: c.replaced() && !c.plan.Stands(st)})
	}
	return status.Judge(in)
}

// verdictStatus is the exit status for monitoring.
func verdictStatus(v status.Verdict) error {
	switch v {
	case status.Attention:
		return exitStatus(diag.ExitChanges)
	case status.Unsure:
		return exitStatus(diag.ExitError)
	}
	return nil
}

func (a *app) showStatus(r *status.Report, f statusFlags) error {
	if f.json {
		for i := range r.Nodes {
			r.Nodes[i].Labels = observe.ShownLabels(r.Nodes[i].Labels)
		}
		enc := json.NewEncoder(a.out)
		enc.SetEscapeHTML(false)
		if !f.watch {
			enc.SetIndent("", "  ")
		}
		return enc.Encode(r)
	}
	s := statusScreen(a)
	if f.watch && s.Live {
		fmt.Fprint(a.out, "\x1b[H\x1b[2J")
	}
	s.Status(r, f.all)
	if f.watch && !s.Live {
		fmt.Fprintln(a.out)
	}
	return nil
}

// statusScreen has the terminal's whole width, for a table is read better
// unbroken. COLUMNS says the width where there is no terminal; 80 is meant
// without it.
func statusScreen(a *app) view.Screen {
	s := screenOf(a.out)
	if f, ok := a.out.(*os.File); ok {
		if width, _, err := term.GetSize(int(f.Fd())); err == nil {
			s.Width = width
			return s
		}
	}
	s.Width = 80
	if n, err := strconv.Atoi(os.Getenv("COLUMNS")); err == nil && n >= 40 {
		s.Width = n
	}
	return s
}
