package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/view"
	"github.com/requeen/requeen/plan/planfile"
)

func newBackupPruneCommand(a *app) *cobra.Command {
	f := applyFlags{wish: wish{prune: true}}
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "prune",
		Short: "Delete backups that your keep rules no longer cover",
		Long: `Deletes the backups that your keep blocks no longer cover. It first shows which backups
go and which stay, and why, and asks you. apply does the same after each backup.

The newest verified backup always stays, and so does the newest one with each volume or
directory, unless keep { forget } names it. Nothing is deleted while the swarm has
problems or is being recovered.

Exit status: 0; or 1 after an error, or if no backups may be deleted now.`,
		Example: "  requeen backup prune -dry-run\n  requeen backup prune",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return a.told(f.json, a.prune(cmd, f, dryRun))
		},
	}
	f.register(cmd)
	f.journalFlag(cmd)
	a.compactFlag(cmd)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be deleted, and delete nothing")
	cmd.Flags().BoolVar(&f.auto, "auto-approve", false, "don't ask")
	cmd.Flags().BoolVar(&f.json, "json", false, "print JSON lines (see requeen schema -for=apply-stream); needs -dry-run or -auto-approve")
	f.questionsFlag(cmd)
	f.lockTimeoutFlag(cmd)
	f.lock = true
	return cmd
}

// prune plans what goes, asks and removes it.
func (a *app) prune(cmd *cobra.Command, f applyFlags, dryRun bool) error {
	if f.json && !f.auto && !dryRun {
		return diag.Diagnostic{Severity: diag.Error, Summary: "-json needs -dry-run or -auto-approve",
			Detail: "prune would have to ask a question in the middle of the JSON lines.", Remedy: "add one of them"}
	}
	s, err := a.open(&f.configFlags)
	if err != nil {
		return err
	}
	defer s.close()
	return s.prune(cmd.Context(), f, dryRun)
}

func (s *session) prune(ctx context.Context, f applyFlags, dryRun bool) error {
	if err := s.warnUnfinished(); err != nil {
		return err
	}
	p, err := s.toRun(ctx, f.wish, f.json)
	if err != nil {
		return err
	}
	raw, digest, err := planfile.Encode(p)
	if err != nil {
		return err
	}
	if len(f.inputs) == 0 { // else it would judge by other values
		s.app.reasons = view.Typed(s.app.chdir, "backup prune -dry-run -json")
	}
	if err := s.printPlan(p, digest, f.json); err != nil {
		return err
	}
	if dryRun || len(p.Steps) == 0 {
		return planStatus(p, false)
	}
	typed, err := s.ask(f, p)
	if err != nil {
		return err
	}
	return s.app.turn(&f.configFlags).of(s).wait(ctx, func() error { return s.runPlan(ctx, f, p, digest, raw, typed) })
}
