package cli

import (
	"encoding/json"
	"slices"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/backup"
	"github.com/requeen/requeen/internal/command/notify"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/report/status"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/schema"
)

func newValidateCommand(a *app) *cobra.Command {
	var asJSON, look bool
	cmd := &cobra.Command{
		Use:   "validate",
		Short: "Check the configuration",
		Long: `Checks the configuration and reports all errors at once, each with its file, its line and
how to fix it. It warns of keys that are not on this machine. No host is contacted.

With -repository, it also checks the repositories: that they can be read and written, that
the disk or share of a file:// repository is mounted, and that the storage supports locking.
In an S3 bucket it also tests whether this machine's key can permanently delete a small test
file, and reads the expiry rules. The result of that test does not change the exit status.

Exit status: 0 if everything is valid (warnings are allowed); 1 otherwise.`,
		Example: "  requeen validate\n  requeen validate -repository\n  requeen -chdir=clusters/prod validate -json",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, ds := schema.Load(".", schema.Options{Inputs: a.VariableInputs, Environ: a.Environ(), WarnMissing: true})
			if cfg != nil {
				ds = append(ds, notify.ValidateURLs(cfg, diag.Error)...)
			}
			var found []backup.RepositoryCheck
			if look && !ds.HasErrors() {
				ctx, stop := terminal.CancelOnInterrupt(cmd.Context())
				defer stop()
				found = a.backups.CheckRepositories(ctx, cfg)
				for i, r := range found {
					if r.Usable && !r.IsReadOnly {
						safety := a.schedule.ProbeSafety(ctx, cfg, r.Name)
						found[i].Safety = &safety
					}
				}
				if ctx.Err() != nil {
					return ctx.Err()
				}
			}
			if asJSON {
				return a.validateJSON(ds, found)
			}
			if ds.HasErrors() {
				return ds
			}
			a.ScreenOf(a.Err).Diagnostics(ds)
			managers := len(planning.ManagerNames(cfg))
			a.PrintfWrappedUnlessJSON("The configuration is valid: cluster %q with %s and %s, %s, in %s.\n", cfg.Cluster.Name,
				words.Count(managers, "manager", "managers"), words.Count(len(cfg.Nodes)-managers, "worker", "workers"), words.Count(len(cfg.Backups), "backup", "backups"), words.Count(len(cfg.Files), "file", "files"))
			return a.sayRepositories(found)
		},
	}
	a.varFlags(cmd)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON document")
	cmd.Flags().BoolVar(&look, "repository", false, "also check the repositories")
	return cmd
}

// sayRepositories tells what was found of each repository; the error is that some can't be
// used.
func (a *app) sayRepositories(found []backup.RepositoryCheck) error {
	var broken diag.Diagnostics
	for _, r := range found {
		ds := r.Diagnostics()
		if ds.HasErrors() {
			broken = append(broken, ds...)
			continue
		}
		a.PrintfWrappedUnlessJSON("%s", r.Summary())
		if r.Safety != nil {
			a.PrintfWrappedUnlessJSON("%s", safetyFromHere(r.Name, *r.Safety))
		}
		if r.Safety != nil && !r.Safety.CheckedAt.IsZero() {
			a.PrintfWrappedUnlessJSON("requeen did not test changes to the bucket's settings, or other keys on the server. " +
				"For the result with the schedule's key: requeen status -all")
		}
		a.ScreenOf(a.Err).Diagnostics(ds)
	}
	if len(broken) > 0 {
		return broken
	}
	return nil
}

// safetyFromHere returns the line on a repository, and says whose key a probe has used.
func safetyFromHere(name string, s state.Safety) string {
	if s.CheckedAt.IsZero() {
		return status.DeletionSafetyLine(name, s, "")
	}
	return status.DeletionSafetyLine(name, s, ", if the server has this machine's key")
}

func (a *app) validateJSON(ds diag.Diagnostics, found []backup.RepositoryCheck) error {
	out := struct {
		FormatVersion int              `json:"format_version"`
		Valid         bool             `json:"valid"`
		Errors        int              `json:"error_count"`
		Warnings      int              `json:"warning_count"`
		Diagnostics   diag.Diagnostics `json:"diagnostics"`
		// Repositories are there with -repository.
		Repositories []backup.RepositoryCheck `json:"repositories,omitempty"`
	}{FormatVersion: 1, Valid: !ds.HasErrors(), Diagnostics: diag.Diagnostics{}, Repositories: found}
	for _, d := range ds {
		if d.Severity == diag.Error {
			out.Errors++
		} else {
			out.Warnings++
		}
		out.Diagnostics = append(out.Diagnostics, d)
	}
	enc := json.NewEncoder(a.Out)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	if err := enc.Encode(out); err != nil {
		return err
	}
	if !out.Valid || slices.ContainsFunc(found, func(r backup.RepositoryCheck) bool { return !r.Usable }) {
		return terminal.SilentExitStatus(diag.ExitError)
	}
	return nil
}
