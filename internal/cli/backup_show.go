package cli

import (
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"
)

type showFlags struct {
	repositoryFlags
	contents, all bool
	reveal        []string
}

func newBackupShowCommand(a *app) *cobra.Command {
	var f showFlags
	cmd := &cobra.Command{
		Use:   "show ID|latest",
		Short: "Show what a backup contains",
		Long: `Shows which swarm a backup is from, what it contains and what it does not, and what a
restore needs. ID may be shortened.

If this machine has the key (identity) and, for an auto-locked swarm, the unlock key,
requeen decrypts the backup in memory and lists the names of services, secrets, configs,
networks and nodes. -contents=false skips that. To check that all files of a backup are
intact, use requeen backup verify.

Secret values are shown only with -reveal. Join tokens and keys are never shown.`,
		Example:           "  requeen backup show latest\n  requeen backup show -reveal=db_password latest",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.backupShow(cmd, f, args[0])
		},
	}
	f.register(cmd)
	f.jsonFlag(cmd)
	cmd.Flags().BoolVar(&f.contents, "contents", true, "decrypt the backup and list the names in it, if the keys are available")
	cmd.Flags().BoolVar(&f.all, "all", false, "list every volume, directory and image that was found, not only the largest")
	cmd.Flags().StringArrayVar(&f.reveal, "reveal", nil, "show the value of the secret `NAME`; may be repeated")
	return cmd
}

func (a *app) backupShow(cmd *cobra.Command, f showFlags, id string) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	open, err := a.openRepositories(ctx, &f.repositoryFlags)
	if err != nil {
		return err
	}
	repo, b, err := open.findWhole(ctx, id)
	if err != nil {
		return err
	}
	shown := shownBackup{Backup: b}
	var secrets map[string][]byte
	screen := screenOf(a.out)
	screen.All = f.all
	if f.contents || len(f.reveal) > 0 {
		list, values, why, err := a.contents(ctx, open, repo, b, f.reveal)
		if err == nil {
			err = a.revealed(b.ID, f.reveal, values)
		}
		if err != nil {
			return err
		}
		shown.Holds, shown.NotOpened, secrets = held(list), why, values
		if !f.json {
			screen.Backup(b, repo.Name(), a.now())
			screen.Contents(list)
		}
	} else if !f.json {
		screen.Backup(b, repo.Name(), a.now())
	}
	if f.json {
		if len(secrets) > 0 {
			shown.Revealed = inBase64(secrets)
		}
		return writeLines(a.out, shown)
	}
	if shown.NotOpened != "" {
		fmt.Fprintf(a.out, "  not decrypted: %s\n", shown.NotOpened)
	}
	for _, name := range slices.Sorted(maps.Keys(secrets)) {
		fmt.Fprintf(a.out, "  value of secret %s: %s\n", shownText([]byte(name)), shownText(secrets[name]))
	}
	return nil
}
