package operation

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/move"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/schema"
)

// Abandon gives up an open cut-over, or else the interrupted runs that have replaced nothing, after a question. With
// undoesMove it also gives up a move that is finished, or whose new nodes don't answer.
func (c *Commands) Abandon(ctx context.Context, undoesMove bool) (summary.Summary, error) {
	if err := c.ws.Open(); err != nil {
		return summary.Summary{}, err
	}
	isMove, progress, err := move.Abandon(ctx, c.runner, undoesMove)
	if !isMove && err == nil {
		progress, err = c.abandonRuns(ctx)
	}
	return summary.Of(progress), err
}

func (c *Commands) abandonRuns(ctx context.Context) (progress execution.Progress, err error) {
	ws := c.ws
	runs, err := ws.InterruptedRuns()
	if err != nil {
		return progress, err
	}
	st, err := c.observeInterruptibly(ctx, observe.Options{VolumeHolders: true})
	if err != nil {
		return progress, err
	}
	found, err := findAbandonable(lists.Map(runs, func(run workspace.InterruptedRun) abandonedRun {
		return abandonedRun{run, run.HasBegunDestructiveWork() && run.Plan.Stands(st)}
	}), cluster.LeftRecoveries(ws.Config(), st))
	if err != nil {
		return progress, err
	}
	hasUncheckedHosts := observation.ReportHostsUncheckedForLeftovers(ws, st, nil)
	waiting := plan.Waiting(ws.Config(), st)
	found.print(ws.Out, len(waiting) > 0 || !st.UnfinishedMaintenance().IsZero(), hasUncheckedHosts)

	if len(found.runs)+len(found.recoveries) > 0 {
		if progress, err = c.askAndGiveUp(ctx, found); err != nil {
			return progress, err
		}
		if st.UnfinishedMaintenance().IsZero() {
			fmt.Fprintln(ws.Out, "Done. To see what to do next: "+ws.WithGlobalFlags("requeen plan"))
		}
		if st, err = c.observeInterruptibly(ctx, observe.Options{}); err != nil {
			return progress, err
		}
		waiting = plan.Waiting(ws.Config(), st)
	}
	locking.RequestHeartbeatFromQuietHolder(ctx, ws, st) // so that the next try can tell whether the holder has died
	if obstacles := slices.Concat(found.obstacles, waiting); len(obstacles) > 0 {
		row, _ := diag.Lookup(diag.NotGivenUp)
		return progress, diag.Diagnostic{Severity: diag.Error, Code: diag.NotGivenUp, Summary: row.Title,
			Detail: strings.Join(obstacles, " "), Remedy: row.Remedy}
	}
	return progress, errorIfMaintenanceUnfinished(cluster.Join(ws.Config(), st))
}

// errorIfMaintenanceUnfinished reports a maintenance, which only a plan can end because its node has to be brought back.
func errorIfMaintenanceUnfinished(c *cluster.Cluster) error {
	unfinished := c.Drift.UnfinishedMaintenance()
	if len(unfinished) == 0 {
		return nil
	}
	detail := unfinished[0].Reason
	remedy := "To bring the current node back and leave the others alone: requeen apply -reboot=cancel"
	if c.Observed.NodeInMaintenance() != nil {
		detail += " The node may still be drained, and the services with data on it are then down."
	}
	if c.Observed.IsMaintenanceRunning() {
		detail, remedy = "Its run still holds the cluster's lock.",
			"Stop that run with Ctrl-C where it runs, or wait for it. If it has died, try again in a minute."
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.MaintenanceUnfinished,
		Summary: "abandon can't end a reboot or an upgrade", Detail: detail, Remedy: remedy}
}

func (c *Commands) observeInterruptibly(ctx context.Context, options observe.Options) (*state.State, error) {
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	return c.runner.Observer.Observe(ctx, options)
}

// abandonedRun is an interrupted run that abandon considers.
type abandonedRun struct {
	workspace.InterruptedRun
	// oldSwarmRuns reports that the run has begun to replace a swarm which still answers. Closing the run keeps that swarm,
	// and the next plan gives it its managers back.
	oldSwarmRuns bool
}

// abandonable is what abandon can give up, and why it can't give up the rest.
type abandonable struct {
	runs []abandonedRun
	// recoveries are those that the hosts show, and that have no journal on this machine.
	recoveries []cluster.LeftRecovery
	// obstacles holds a sentence for each run or recovery that can't be given up.
	obstacles []string
}

// findAbandonable judges this machine's interrupted runs, and the unfinished recoveries that the hosts show.
func findAbandonable(runs []abandonedRun, onHosts []cluster.LeftRecovery) (abandonable, error) {
	var found abandonable
	hasJournal := map[string]bool{} // by the recovery's ID
	for _, run := range runs {
		if run.Running {
			return found, &journal.BusyError{Journal: run.Dir}
		}
		if run.PlanReadErr != nil {
			return found, run.PlanReadErr
		}
		obstacle := ""
		if recovery := run.Plan.Recovery; recovery != nil {
			hasJournal[recovery.ID] = true
			obstacle = lists.Find(onHosts, func(l cluster.LeftRecovery) bool { return l.ID == recovery.ID }).Stuck
		}
		if run.HasBegunDestructiveWork() && obstacle == "" {
			obstacle = "It has already started to replace something"
		}
		if obstacle == "" || run.oldSwarmRuns {
			found.runs = append(found.runs, run)
			continue
		}
		found.obstacles = append(found.obstacles,
			fmt.Sprintf("The run that started at %s (%s): %s.", words.Time(run.BeganAt), run.Plan.Summary, obstacle))
	}
	for _, l := range onHosts {
		switch {
		case hasJournal[l.ID]:
		case l.Ends():
			found.recoveries = append(found.recoveries, l)
		case l.Stuck != "":
			found.obstacles = append(found.obstacles, fmt.Sprintf("Recovery %s: %s.", l.ID, l.Stuck))
		default:
			found.obstacles = append(found.obstacles, fmt.Sprintf(
				"Recovery %s: %s. The journal on the machine where it was started has more information.", l.ID, l.Unseen))
		}
	}
	return found, nil
}

// print describes what will be given up, and the consequences. hasOtherWork reports that the swarm shows unfinished work
// that may have no journal on this machine.
func (a abandonable) print(out io.Writer, hasOtherWork, hasUncheckedHosts bool) {
	switch {
	case len(a.runs)+len(a.recoveries)+len(a.obstacles) > 0 || hasOtherWork:
	case hasUncheckedHosts:
		fmt.Fprintln(out, "requeen found no interrupted run on the hosts that it could check. "+
			"Try again once every host can be checked: requeen abandon")
	default:
		fmt.Fprintln(out, "requeen found no interrupted run, so there is nothing to give up.")
	}
	for _, run := range a.runs {
		fmt.Fprintf(out, "The run that started at %s: %s\n", words.Time(run.BeganAt), run.Plan.Summary)
		if run.oldSwarmRuns {
			fmt.Fprintln(out, "  The swarm that this run was to replace is running, and is kept. "+
				"The next plan restarts the managers that the run has stopped.")
		}
	}
	for _, l := range a.recoveries {
		fmt.Fprintf(out, "Recovery %s on %s, started from another machine or with another journal\n",
			l.ID, strings.Join(l.Nodes, ", "))
		if len(l.Held) > 0 {
			fmt.Fprintf(out, "  requeen starts Docker on %s again.\n", strings.Join(l.Held, ", "))
		}
		if len(l.Staged) > 0 {
			fmt.Fprintf(out, "  requeen deletes the directory that it prepared on %s.\n", strings.Join(l.Staged, ", "))
		}
	}
}

func (c *Commands) askAndGiveUp(ctx context.Context, found abandonable) (progress execution.Progress, err error) {
	if !c.ws.AutoApprove {
		err := c.ws.RequireTypedAnswer("\nGive this up? Type \"yes\" to do it: ", "yes", "Nothing was changed.", "-auto-approve")
		if err != nil {
			return progress, err
		}
	}
	err = c.runner.NewLockWaiter().RetryWhileLocked(ctx, func() (err error) {
		for _, run := range found.runs {
			if progress, err = c.giveUpRun(ctx, progress, run); err != nil {
				return err
			}
		}
		if len(found.recoveries) > 0 {
			progress, err = c.giveUpOnHosts(ctx, progress, found.recoveries)
		}
		return err
	})
	return progress, err
}

func (c *Commands) giveUpRun(ctx context.Context, progress execution.Progress, run abandonedRun) (execution.Progress, error) {
	job := execution.ResumeJob(run.InterruptedRun, execution.Options{})
	if run.oldSwarmRuns {
		return c.runner.UndoOrCloseInterruptedRun(ctx, progress, job)
	}
	result := c.runner.Executor.UndoInterruptedRun(ctx, progress.PriorForNextRun(), job)
	return progress.WithRun(result), result.Err
}

// giveUpOnHosts gives up recoveries that have no journal on this machine. Their runs may still be active, so it takes all
// locks and observes again first. It does without the lock of an unusable repository, which must not keep Docker down.
func (c *Commands) giveUpOnHosts(
	ctx context.Context, progress execution.Progress, recoveries []cluster.LeftRecovery,
) (execution.Progress, error) {
	ws := c.ws
	st, err := c.runner.Observer.Observe(ctx, observe.Options{})
	if err != nil {
		return progress, err
	}
	token, release, err := locking.LockClusterAndRepositories(ctx, ws, effects.New(ws.EffectsOptions()).Locks, st, locking.Request{
		RunDescription: "abandon",
		Repositories:   lists.Map(ws.Config().Repositories, func(r schema.Repository) string { return r.Name }),
		MaySkipFailedRepository: func(name string, err error) bool {
			ws.Noticef("Continuing without the lock of repository %q: %v\n", name, err)
			return true
		},
	})
	defer release()
	if err != nil {
		return progress, locking.ExplainLockHeldError(err, "It may be the run that you want to give up, so nothing was changed",
			"press Ctrl-C where it runs, or wait until it ends")
	}
	if st, err = c.runner.Observer.Observe(ctx, observe.Options{}); err != nil {
		return progress, err
	}
	current := cluster.LeftRecoveries(ws.Config(), st)
	for _, l := range recoveries {
		if !slices.ContainsFunc(current, func(o cluster.LeftRecovery) bool { return o.ID == l.ID && o.Ends() }) {
			return progress, &apply.NotGivenUpError{Reason: "Recovery " + l.ID + " has changed in the meantime"}
		}
		left := apply.LeftOnHosts{Cluster: ws.Config().Cluster.Name, Recovery: l.ID, Hosts: st.Hosts, Token: token}
		run := c.runner.Executor.UndoRecoveryWithoutJournal(ctx, progress.PriorForNextRun(), left)
		if progress = progress.WithRun(run); run.Err != nil {
			return progress, run.Err
		}
	}
	return progress, nil
}
