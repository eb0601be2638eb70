package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
)

func newForceUnlockCommand(a *app) *cobra.Command {
	var f repositoryFlags
	var force bool
	cmd := &cobra.Command{
		Use:   "force-unlock NUMBER",
		Short: "Remove the locks of a dead run",
		Long: `Removes the locks of a run whose machine is gone for good, both in the swarm and in the
repositories. NUMBER is in the message of the command that was refused. If the run is
still alive after all, it notices and starts no further step.

You rarely need this: if a run has died, the next apply takes over its lock after a
minute. With -repository, requeen removes only the lock of that repository and contacts
no host. On a terminal, it asks first.`,
		Example: "  requeen force-unlock 12",
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			number, err := strconv.ParseUint(args[0], 10, 64)
			if err != nil {
				return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("%q is not the number of a lock", args[0]),
					Remedy: "use the number in the message of the refused command"}
			}
			if !force && isTerminal(a.in) {
				question := fmt.Sprintf("If the run that holds lock %d still works, it stops after its current step.\nType yes to remove the lock: ", number)
				if yes, err := a.agreed(question, "yes", "Nothing was removed.", "-force"); !yes {
					return err
				}
			}
			ctx, stop := interruptible(cmd) // an interrupt ends the question, and the program
			defer stop()
			return a.forceUnlock(ctx, f, number)
		},
	}
	f.register(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "don't ask")
	return cmd
}

// forceUnlock removes every lock of the number. One place that can't be looked at keeps
// no other locked.
func (a *app) forceUnlock(ctx context.Context, f repositoryFlags, number uint64) error {
	open, err := a.openRepositories(ctx, &f)
	if err != nil {
		return err
	}
	removed := false
	var unseen []error
	tell := func(lock *state.Lock, where string, err error) {
		if err != nil {
			unseen = append(unseen, err)
		} else if lock != nil {
			removed = true
			fmt.Fprintf(a.out, "Lock %d of %s removed from %s.\n", number, lock.Owner, where)
		}
	}
	if f.only == "" {
		s, err := a.connect(open.cfg, &f.configFlags)
		if err != nil {
			return err
		}
		defer s.close()
		lock, err := effects.New(s.effects()).ForceUnlock(ctx, number)
		tell(lock, "the swarm", err)
	}
	for _, r := range open.cfg.Repositories {
		repo := open.repositories[r.Name]
		if repo == nil {
			continue
		}
		lock, err := repo.ReadLock(ctx)
		if lock != nil && lock.Number != number {
			lock = nil
		}
		if err == nil && lock != nil {
			err = repo.ForceUnlock(ctx, number)
		}
		tell(lock, "repository "+r.Name, err)
	}
	switch {
	case removed:
		for _, err := range unseen {
			fmt.Fprintf(a.err, "Could not be checked: %v\n", err)
		}
		return nil
	case len(unseen) > 0:
		return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("requeen found no lock %d, but could not check every place", number),
			Detail: unseenPlaces(unseen), Remedy: "fix that, then try again. To see what is wrong: requeen status"}
	}
	return diag.Diagnostic{Severity: diag.Error, Summary: fmt.Sprintf("Nobody holds lock %d", number),
		Remedy: "the lock may already be released. Try again: requeen plan"}
}

// unseenPlaces is a sentence for each place whose lock could not be looked at. Why managers don't answer,
// and what to do about a repository, status tells.
func unseenPlaces(list []error) string {
	var told []string
	for _, err := range list {
		text := err.Error()
		if d := (diag.Diagnostic{}); errors.As(err, &d) {
			text = d.Summary
		}
		if errors.Is(err, apply.ErrNoManager) {
			text = apply.ErrNoManager.Error()
		}
		told = append(told, words.Capital(words.Sentence(text)))
	}
	return strings.Join(told, " ")
}
