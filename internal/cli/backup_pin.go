package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/repository"
	"github.com/requeen/requeen/internal/repository/repoerr"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

// longestReason bounds what is stored with a pin.
const longestReason = 500

func newBackupPinCommand(a *app) *cobra.Command {
	var f repositoryFlags
	var reason string
	cmd := &cobra.Command{
		Use:   "pin ID|latest",
		Short: "Keep a backup, whatever the rules of keep say",
		Long: `Pins a backup: neither apply nor backup prune removes it until you unpin it. Do this
before an upgrade, for example. ID may be shortened.

Each declared repository that holds the backup is told. Copies that are made later are
pinned, too. To pin a backup again changes the reason.

Releases of requeen before this one know no pins: their prune removes the backup.

Exit status: 0 if the backup is pinned wherever it is; 1 after an error, or if a
repository can't be reached.`,
		Example:           "  requeen backup pin latest -reason=upgrade\n  requeen backup pin 20250310T030001Z-5f0c9a",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(reason) > longestReason || strings.ContainsAny(reason, "\n\r") {
				return diag.Diagnostic{Severity: diag.Error, Summary: "The reason is too long", Detail: fmt.Sprintf("It is one line of at most %d bytes.", longestReason), Remedy: "shorten -reason"}
			}
			pin := state.Pin{At: a.now().UTC().Truncate(time.Second), Reason: reason}
			return a.changePin(cmd, f, args[0], "pinned", func(ctx context.Context, r *repository.Repository, id string) error { return r.Pin(ctx, id, pin) })
		},
	}
	f.register(cmd)
	cmd.Flags().StringVar(&reason, "reason", "", "say why, as `TEXT`: backup list and plans show it")
	return cmd
}

func newBackupUnpinCommand(a *app) *cobra.Command {
	var f repositoryFlags
	cmd := &cobra.Command{
		Use:   "unpin ID|latest",
		Short: "Let the rules of keep remove a pinned backup again",
		Long: `Takes the pin off a backup, in each declared repository that holds it. The next apply
or backup prune removes the backup if no rule of keep keeps it. ID may be shortened.

Exit status: 0 if the backup is pinned nowhere; 1 after an error, or if a repository
can't be reached.`,
		Example:           "  requeen backup unpin 20250310T030001Z-5f0c9a",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: completeLatest,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.changePin(cmd, f, args[0], "not pinned", func(ctx context.Context, r *repository.Repository, id string) error { return r.Unpin(ctx, id) })
		},
	}
	f.register(cmd)
	return cmd
}

// changePin changes the pin of a backup wherever it is, and says where that was done. One repository
// that can't be reached keeps no other from it.
func (a *app) changePin(cmd *cobra.Command, f repositoryFlags, id, is string, change func(context.Context, *repository.Repository, string) error) error {
	ctx, stop := interruptible(cmd)
	defer stop()
	open, err := a.openRepositories(ctx, &f)
	if err != nil {
		return err
	}
	_, b, err := open.findBackupThat(ctx, id, func(b state.Backup) bool { return canBeRestored(&b) })
	if err != nil {
		return err
	}
	if is == "pinned" && !canBeRestored(&b) {
		fmt.Fprintf(a.err, "Warning: nobody has shown that backup %s can be restored. To check it: requeen backup verify %s\n", b.ID, b.ID)
	}
	var names []string
	var failures []error
	for _, r := range open.cfg.Repositories {
		repo := open.repositories[r.Name]
		if repo == nil {
			continue
		}
		err := change(ctx, repo, b.ID)
		switch {
		case err == nil:
			names = append(names, r.Name)
		case !errors.Is(err, repoerr.ErrNotFound):
			failures = append(failures, err)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(a.out, "Backup %s is %s in %s.\n", b.ID, is, words.List(names))
	}
	return errors.Join(failures...)
}
