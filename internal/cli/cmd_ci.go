package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/ci"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/privatedir"
)

func newCICommand(a *app) *cobra.Command {
	var approval string
	var validateOnly bool
	cmd := &cobra.Command{
		Use:   "ci",
		Short: "Plan pull requests and apply merges, in a CI job",
		Long: `Detects GitHub, GitLab, Gitea or Forgejo, and the event that started the job.

  pull request  validate, plan, and show the plan in one comment
  merge queue   validate, and fail unless an approval counts
  merge         apply the approved effects, and add the result to that comment
  schedule      fail on drift, or if status fails
  manual run    plan REQUEEN_REQUEST; with that plan's REQUEEN_DIGEST, apply it

To pass flags such as -restore, add them to the pull request in a file requests/NAME.txt.

The job needs the file known_hosts beside the configuration, and these secrets:

  REQUEEN_SSH_KEY   the private key for the hosts
  REQUEEN_IDENTITY  the key that decrypts backups
  REQUEEN_CI_TOKEN  reads the repository, and writes comments and commit statuses`,
		Example: "  requeen ci\n  requeen -chdir=prod ci -approval=merge\n  requeen ci -validate-only",
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := oneOf("approval", approval, "review", "merge"); err != nil {
				return err
			}
			ctx, stop := terminal.CancelOnInterrupt(cmd.Context())
			defer stop()
			// A runner closes the log of a cancelled job, whose result still has to be reported.
			stopIgnoringBrokenPipe := terminal.BrokenPipe.Ignore()
			defer stopIgnoringBrokenPipe()

			cluster := &ciCluster{parent: a, mergeApproves: approval == "merge"}
			err := a.runCI(ctx, cluster, validateOnly)
			switch {
			case err != nil && ctx.Err() != nil:
				_, _ = fmt.Fprintln(a.Err, "The job was cancelled.")
				return terminal.SilentExitStatus(diag.ExitInterrupted)
			case errors.Is(err, ci.ErrJobFailedAndLogged):
				return terminal.SilentExitStatus(diag.ExitError)
			}
			return err
		},
	}
	cmd.Flags().StringVar(&approval, "approval", "review",
		"the `ACTION` that approves a plan: review, or merge for a single maintainer")
	cmd.Flags().BoolVar(&validateOnly, "validate-only", false,
		"only check the configuration and its format; needs no secret")
	mayBe(cmd, "approval", cobra.CompletionWithDesc("review", "another person approves"),
		cobra.CompletionWithDesc("merge", "merging approves"))
	return cmd
}

// runCI runs the current CI job. It removes the secrets from the environment, and keeps the keys in a private
// directory until the job ends. Pull requests from forks and from Dependabot are only validated.
func (a *app) runCI(ctx context.Context, cluster *ciCluster, validateOnly bool) (err error) {
	secrets, missingSecret := ci.ReadSecrets(a.Getenv)
	for _, name := range ci.HiddenSecretEnvNames {
		if err := os.Unsetenv(name); err != nil {
			return err
		}
	}
	if _, err := privatedir.Sweep(); err != nil {
		_, _ = fmt.Fprintf(a.Err, "Warning: The keys left behind by a killed job could not be removed: %v\n", err)
	}
	job, err := forge.DetectJob(a.Getenv)
	switch {
	case validateOnly:
		return ci.Validate(ctx, cluster).Err()
	case err != nil:
		return diag.Diagnostic{Severity: diag.Error, Summary: "This is not a job that requeen ci can run",
			Detail: err.Error() + ".",
			Remedy: "run it in a workflow for pull requests, pushes, schedules and manual runs. Outside CI: " +
				"requeen plan"}
	case job.IsPullRequestFromFork:
		a.PrintfUnlessJSON("A pull request from a fork is only validated. For a plan, push its commits to a branch.\n")
		return ci.Validate(ctx, cluster).Err()
	case job.IsDependabot:
		a.PrintfUnlessJSON("A pull request from Dependabot is only validated, since its job has no secrets.\n")
		return ci.Validate(ctx, cluster).Err()
	case missingSecret != nil:
		return missingSecret
	}
	directory, err := workingDirInCheckout(job.CheckoutDir)
	if err != nil {
		return err
	}
	client, err := forge.NewClient(job, secrets.Token, a.Err)
	if err != nil {
		return err
	}
	private, err := privatedir.New(ctx, "ci")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, private.Close()) }()
	keys, err := secrets.WriteKeysAndSSHConfig(private.Dir(), "known_hosts", a.Getenv("RQ_SSH_CONFIG"))
	if err != nil {
		return err
	}
	if err := os.Setenv("RQ_SSH_CONFIG", keys.SSHConfigPath); err != nil {
		return err
	}
	a.IdentityFileOverride, a.Cancelled = keys.IdentityPath, ctx.Done()
	cluster.tempJournalDir = filepath.Join(private.Dir(), "journal")
	cluster.planFilePath = filepath.Join(private.Dir(), "requeen.plan")
	runner := ci.Runner{
		Job: job, Forge: client, Cluster: cluster, ConfigDir: directory, ConfigDirFS: os.DirFS("."),
		CommentSigningKey: secrets.CommentSecret, MergeCountsAsApproval: cluster.mergeApproves,
		ManualRunRequestText: a.Getenv(ci.RequestEnvName), ManualRunDigestText: a.Getenv(ci.DigestEnvName),
		Log: a.Out, Now: a.Now, After: time.After,
	}
	return runner.Run(ctx)
}

// workingDirInCheckout returns the working directory relative to the root of the checkout.
func workingDirInCheckout(workspace string) (string, error) {
	current, err := syscall.Getwd() // unlike os.Getwd, without symbolic links
	if err != nil {
		return "", err
	}
	root, err := filepath.EvalSymlinks(workspace)
	if err != nil {
		return "", err
	}
	for parent := current; len(parent) > len(root); parent = filepath.Dir(parent) {
		if _, err := os.Stat(filepath.Join(parent, ".git")); err == nil { // the checkout is in a subdirectory
			root = parent
		}
	}
	relative, err := filepath.Rel(root, current)
	if err != nil || !filepath.IsLocal(relative) {
		return "", fmt.Errorf("the configuration in %s is outside the job's checkout %s", current, root)
	}
	return relative, nil
}
