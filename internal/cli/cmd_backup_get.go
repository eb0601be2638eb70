package cli

import (
	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/operation"
)

func newBackupGetCommand(a *app) *cobra.Command {
	var opts operation.GetOptions
	var config bool
	cmd := &cobra.Command{
		Use:   "get -config -out DIR [ID|latest]",
		Short: "Get the configuration files out of a backup",
		Long: `Writes the configuration files of a backup into the new or empty directory of -out.
Without an ID, it takes the newest backup that has them.

On a new machine you only need -url, the URL of the repository, and -identity, the file
with the key. If the backups are signed, also give the public key with -verify-key.
Otherwise somebody who can write to the repository could give you a false configuration.

Values from the environment or from -var are in no backup. Files of -var-file from other
directories are in outside/.

To restore the swarm itself: requeen plan -restore=latest`,
		Example: "  requeen backup get -config -out prod -url file:///mnt/nas/swarm-backups -identity requeen-identity.txt",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.checkGet(opts, config); err != nil {
				return err
			}
			return a.GetConfig(cmd.Context(), opts, append(args, "latest")[0])
		},
	}
	a.repositoryFlags(cmd)
	a.jsonFlag(cmd)
	cmd.Flags().BoolVar(&config, "config", false, "get the configuration files (required)")
	cmd.Flags().StringVar(&opts.Out, "out", "", "write them into the new or empty directory `DIR` (required)")
	cmd.Flags().StringVar(&opts.URL, "url", "", "use the repository at `URL`; needs no configuration")
	cmd.Flags().StringVar(&opts.Identity, "identity", "", "with -url: decrypt with the key (identity) in `FILE`")
	cmd.Flags().StringArrayVar(&opts.VerifyKeys, "verify-key", nil, "with -url: only accept backups signed with the public key `KEY`; may be repeated")
	cmd.Flags().StringVar(&opts.Cluster, "cluster", "", "with -url: the cluster `NAME`, if the repository has several")
	return cmd
}

func (a *app) checkGet(opts operation.GetOptions, config bool) error {
	refuse := func(summary, detail, remedy string) error {
		return diag.Diagnostic{Severity: diag.Error, Summary: summary, Detail: detail, Remedy: remedy}
	}
	switch {
	case !config:
		return refuse("backup get needs -config", "It only gets configuration files. plan and apply restore the swarm itself.",
			"add -config. To restore the swarm: requeen plan -restore=latest")
	case opts.Out == "":
		return refuse("-out is missing", "requeen needs a new or empty directory for the files.", "add -out DIR")
	case opts.URL == "" && (opts.Identity != "" || opts.Cluster != "" || len(opts.VerifyKeys) > 0):
		return refuse("-identity, -cluster and -verify-key need -url", "Without -url, requeen takes them from the configuration.", "add -url, or remove them")
	case opts.URL != "" && (a.Repository != "" || len(a.Inputs) > 0):
		return refuse("-url can't be used with -repository, -var or -var-file", "With -url, requeen reads no configuration.", "remove them")
	}
	return nil
}
