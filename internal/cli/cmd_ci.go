package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/ci"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/privatedir"
)

type ciFlags struct{ validateOnly, checkDrift, manual bool }

func newCICommand(a *app) *cobra.Command {
	var approval string
	var flags ciFlags
	cmd := &cobra.Command{
		Use:   "ci",
		Short: "Apply approved merges and plan pull requests",
		Long: `Makes one pass over a repository on GitHub, GitLab, Gitea or Forgejo. It applies the approved
merges in order, and plans each pull request whose comment is out of date. Only the default
branch's configuration gets the keys. Run it in a job of that branch, or from a timer.

To pass flags such as -restore, add them to the pull request in a file requests/NAME.txt.
These comments on a pull request instruct the next pass:

  /requeen retry              plan again, or try the newest merge again
  /requeen plan [DIR] COMMIT  from a maintainer: plan this commit with access to the hosts

The pass needs a Git clone, the file known_hosts beside the configuration, and these secrets:

  REQUEEN_SSH_KEY   the private key for the hosts
  REQUEEN_IDENTITY  the key that decrypts backups
  REQUEEN_CI_TOKEN  reads the repository and its roles, and writes comments and commit
                    statuses. GitLab needs a Maintainer, and Gitea an administrator

A job on GitHub names its environment in REQUEEN_ENVIRONMENT. A timer sets REQUEEN_FORGE,
REQUEEN_FORGE_URL and REQUEEN_FORGE_REPOSITORY.`,
		Example: "  requeen ci\n  requeen -chdir=prod ci -approval=merge -check-drift\n  requeen ci -validate-only",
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
			err := a.runCI(ctx, cluster, flags)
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
	cmd.Flags().BoolVar(&flags.checkDrift, "check-drift", false, "also fail on drift, or if status fails")
	cmd.Flags().BoolVar(&flags.manual, "manual", false,
		"plan REQUEEN_REQUEST; with that plan's REQUEEN_DIGEST, apply it")
	cmd.Flags().BoolVar(&flags.validateOnly, "validate-only", false,
		"only check the configuration and its format; needs no secret")
	mayBe(cmd, "approval", cobra.CompletionWithDesc("review", "another person approves"),
		cobra.CompletionWithDesc("merge", "merging approves"))
	return cmd
}

// runCI makes one pass. It removes the secrets from the environment, and keeps the keys in a private directory until
// the pass ends.
func (a *app) runCI(ctx context.Context, cluster *ciCluster, flags ciFlags) (err error) {
	secrets, missingSecret := ci.ReadSecrets(a.Getenv)
	for _, name := range ci.HiddenSecretEnvNames {
		if err := os.Unsetenv(name); err != nil {
			return err
		}
	}
	if _, err := privatedir.Sweep(); err != nil {
		_, _ = fmt.Fprintf(a.Err, "Warning: The keys left behind by a killed job could not be removed: %v\n", err)
	}
	if flags.validateOnly {
		return ci.Validate(ctx, cluster).Err()
	}
	job, err := ci.DetectJob(a.Getenv)
	if err := cmp.Or(err, missingSecret); err != nil {
		return err
	}
	client, err := forge.NewClient(job, secrets.Token, a.Err)
	if err != nil {
		return err
	}
	clone, directory, err := ci.OpenClone(ctx, secrets.Token)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, clone.Close()) }()
	start, err := os.Getwd()
	if err != nil {
		return err
	}
	private, err := privatedir.New(ctx, "ci")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.Chdir(start), private.Close()) }()
	runnerConfig := a.Getenv("RQ_SSH_CONFIG")
	if runnerConfig != "" && !filepath.IsAbs(runnerConfig) {
		runnerConfig = filepath.Join(start, runnerConfig)
	}
	cluster.writeKeys = func() (ci.KeyFiles, error) {
		return secrets.WriteKeysAndSSHConfig(private.Dir(), "known_hosts", runnerConfig)
	}
	cluster.tempJournalDir = filepath.Join(private.Dir(), "journal")
	cluster.planFilePath = filepath.Join(private.Dir(), "requeen.plan")
	a.Cancelled = ctx.Done()
	request, digest := a.Getenv(ci.RequestEnvName), a.Getenv(ci.DigestEnvName)
	runner := ci.Runner{
		Job: job, Forge: client, Commits: clone, Cluster: cluster, ConfigDir: directory, WorkDir: private.Dir(),
		CommentSigningKey: secrets.CommentSecret, MergeCountsAsApproval: cluster.mergeApproves,
		ChecksDrift: flags.checkDrift, IsManual: flags.manual || request != "" || digest != "",
		ManualRunRequestText: request, ManualRunDigestText: digest,
		Log: a.Out, Now: a.Now, After: time.After,
	}
	return runner.Run(ctx)
}
