package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/effects"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/words"
	"github.com/requeen/requeen/plan"
)

func newAbandonCommand(a *app) *cobra.Command {
	var f applyFlags
	cmd := &cobra.Command{
		Use:   "abandon",
		Short: "Give up an interrupted run",
		Long: `Gives up an interrupted run, so that the next plan starts from the current state.
requeen starts the managers again that the run stopped, scales up services that it
scaled to 0, and deletes what it had prepared on the hosts. This also works for a
recovery that was started on another machine.

A run that has already replaced something can't be given up. The only exception is a
restore or recovery, as long as the swarm that it should replace still has its quorum.
In all other cases requeen says why; continue with requeen plan and requeen apply.

Exit status: 0 if everything was given up, or there was nothing to give up; 1 after an
error, or if something can't be given up.`,
		Example: "  requeen abandon\n  requeen abandon -auto-approve",
		Args:    cobra.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.abandon(cmd, f) },
	}
	f.register(cmd)
	f.lockTimeoutFlag(cmd)
	f.journalFlag(cmd)
	f.timeoutFlag(cmd)
	f.lock = true
	cmd.Flags().BoolVar(&f.auto, "auto-approve", false, "don't ask")
	return cmd
}

// unwanted is what can be given up, and why the rest can't.
type unwanted struct {
	runs  []cutRun
	left  []cluster.LeftRecovery // that have no journal here
	stays []string
}

func (a *app) abandon(cmd *cobra.Command, f applyFlags) error {
	s, err := a.open(&f.configFlags)
	if err != nil {
		return err
	}
	defer s.close()
	runs, err := s.cutRuns()
	if err != nil {
		return err
	}
	ctx, stop := interruptible(cmd)
	st, err := s.observeHolders(ctx)
	stop()
	if err != nil {
		return err
	}
	for i, c := range runs {
		runs[i].stands = c.replaced() && c.plan.Stands(st)
	}
	u, err := unwantedOf(runs, cluster.LeftRecoveries(s.cfg, st))
	if err != nil {
		return err
	}
	unseen := s.tellUnseen(st, nil)
	waiting := plan.Waiting(s.cfg, st)
	u.show(a, len(waiting) > 0, unseen)
	if len(u.runs)+len(u.left) > 0 {
		if !f.auto {
			if yes, err := a.agreed("\nGive this up? Type \"yes\" to do it: ", "yes", "Nothing was changed.", "-auto-approve"); !yes {
				return err
			}
		}
		if err := a.turn(&f.configFlags).of(s).wait(cmd.Context(), func() error { return s.giveUpAll(cmd.Context(), f, u) }); err != nil {
			return err
		}
		fmt.Fprintln(a.out, "Done. To see what to do next: requeen plan")
		ctx, stop := interruptible(cmd)
		st, err = s.Observe(ctx)
		stop()
		if err != nil {
			return err
		}
		waiting = plan.Waiting(s.cfg, st)
	}
	u.stays = append(u.stays, waiting...)
	if len(u.stays) > 0 {
		row, _ := diag.Lookup(diag.NotGivenUp)
		return diag.Diagnostic{Severity: diag.Error, Code: diag.NotGivenUp, Summary: row.Title, Detail: strings.Join(u.stays, " "), Remedy: row.Remedy}
	}
	return nil
}

// unwantedOf judges the runs of this machine, and the recoveries that hosts show.
func unwantedOf(runs []cutRun, left []cluster.LeftRecovery) (unwanted, error) {
	var u unwanted
	known := map[string]bool{}
	for _, c := range runs {
		if c.Running {
			return u, &apply.BusyError{Journal: c.Dir}
		}
		if c.broken != nil {
			return u, c.broken
		}
		stuck := ""
		if c.plan.Recovery != nil {
			known[c.plan.Recovery.ID] = true
			for _, l := range left {
				if l.ID == c.plan.Recovery.ID {
					stuck = l.Stuck
				}
			}
		}
		if c.replaced() && stuck == "" {
			stuck = "It has already started to replace something"
		}
		if stuck != "" && !c.stands {
			u.stays = append(u.stays, fmt.Sprintf("The run that started at %s (%s): %s.", words.Time(c.BeganAt), c.plan.Summary, stuck))
			continue
		}
		u.runs = append(u.runs, c)
	}
	for _, l := range left {
		switch {
		case known[l.ID]:
		case l.Ends():
			u.left = append(u.left, l)
		case l.Stuck != "":
			u.stays = append(u.stays, fmt.Sprintf("Recovery %s: %s.", l.ID, l.Stuck))
		default:
			u.stays = append(u.stays, fmt.Sprintf("Recovery %s: %s. The journal on the machine where it was started has more information.", l.ID, l.Unseen))
		}
	}
	return u, nil
}

// show says what is given up, and what that does. waits tells that services are down for a
// run that has no journal here, and unseen that a host could not be checked.
func (u unwanted) show(a *app, waits, unseen bool) {
	switch {
	case len(u.runs)+len(u.left)+len(u.stays) > 0 || waits:
	case unseen:
		fmt.Fprintln(a.out, "Where requeen could look, no run was interrupted. Try again once every host can be checked: requeen abandon")
	default:
		fmt.Fprintln(a.out, "requeen found no interrupted run, so there is nothing to give up.")
	}
	for _, c := range u.runs {
		fmt.Fprintf(a.out, "The run that started at %s: %s\n", words.Time(c.BeganAt), c.plan.Summary)
		if c.stands {
			fmt.Fprintln(a.out, "  The swarm that it should replace is running, and stays. The next plan starts the managers again that the run has stopped.")
		}
	}
	for _, l := range u.left {
		fmt.Fprintf(a.out, "Recovery %s on %s, started from another machine or with another journal\n", l.ID, strings.Join(l.Nodes, ", "))
		if len(l.Held) > 0 {
			fmt.Fprintf(a.out, "  requeen starts Docker on %s again.\n", strings.Join(l.Held, ", "))
		}
		if len(l.Staged) > 0 {
			fmt.Fprintf(a.out, "  requeen deletes the directory that it prepared on %s.\n", strings.Join(l.Staged, ", "))
		}
	}
}

func (s *session) giveUpAll(ctx context.Context, f applyFlags, u unwanted) error {
	for _, c := range u.runs {
		give := s.giveUp
		if c.stands {
			give = s.giveUpOrClose
		}
		if err := give(ctx, f, c); err != nil {
			return err
		}
	}
	if len(u.left) == 0 {
		return nil
	}
	return s.giveUpOnHosts(ctx, f, u.left)
}

// giveUpOnHosts takes the lock of the cluster and of every repository, since the run that
// began this may be at work yet; looks again, and gives up what still may be. A repository that can't be
// used keeps no engine down.
func (s *session) giveUpOnHosts(ctx context.Context, f applyFlags, left []cluster.LeftRecovery) error {
	st, err := s.Observe(ctx)
	if err != nil {
		return err
	}
	world := effects.New(s.effects())
	var repositories []string
	for _, r := range s.cfg.Repositories {
		repositories = append(repositories, r.Name)
	}
	token, release, err := s.lockAll(ctx, world, st, "abandon", repositories, func(name string, err error) bool {
		fmt.Fprintf(s.app.err, "Continuing without the lock of repository %q: %v\n", name, err)
		return true
	})
	defer release()
	if err != nil {
		return keptOut(err, "It may be the run that you want to give up, so nothing was changed", "press Ctrl-C where it runs, or wait until it ends")
	}
	if st, err = s.Observe(ctx); err != nil {
		return err
	}
	now := cluster.LeftRecoveries(s.cfg, st)
	for _, l := range left {
		if !slices.ContainsFunc(now, func(o cluster.LeftRecovery) bool { return o.ID == l.ID && o.Ends() }) {
			return &apply.NotGivenUpError{Reason: "The recovery " + l.ID + " has changed in the meantime"}
		}
		on := apply.LeftOnHosts{Cluster: s.cfg.Cluster.Name, Recovery: l.ID, Hosts: declared(st, l.Nodes), Token: token}
		if err := on.GiveUp(ctx, s.ports(f, &plan.Plan{})); err != nil {
			return err
		}
	}
	return nil
}

// declared are the hosts with these names.
func declared(st *state.State, names []string) []state.Host {
	return slices.DeleteFunc(slices.Clone(st.Hosts), func(h state.Host) bool { return !slices.Contains(names, h.Name) })
}
