package move

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/interrupt"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/effects"
	"github.com/requeen/requeen/plan/document"
)

// finishSuccessfulCutOver completes a successful cut-over: it makes the first backup on the new nodes, installs their
// schedules, and reports the tasks that are left for the user.
func (c *cutOverRun) finishSuccessfulCutOver(ctx context.Context, m *state.Move, digest string) error {
	view := c.viewAfterMove
	if len(m.Applications) > 0 {
		view = c.viewBeforeMove
	}
	defer func() { view.runner.SendNotificationsAndHeartbeats(view.viewLocalProgress) }()
	c.removeUnusedPrecopiedData(ctx, view, m)
	c.mover.addUserTasks(view.runner.Executor.CompareWithBackups(ctx,
		view.viewLocalProgress.Known, c.workloadsToCompareWithBackup(m))...)
	following := &document.Plan{FirstBackups: []string{m.Block}, Steps: []document.Step{{Kind: document.AwaitServices}}}
	err := c.checkNotInterrupted()
	if err == nil {
		err = c.mover.runInView(view, func(progress execution.Progress) (execution.Progress, error) {
			return view.runner.MakeBackupsAnnouncedByPlan(ctx, progress, following, execution.Options{})
		})
	}
	if due := workflow.DeclaredSchedules(view.Config()); len(due) > 0 && !interrupt.IsInterruptError(err) {
		err = c.mover.runInView(view, func(progress execution.Progress) (execution.Progress, error) {
			return view.runner.InstallSchedulesAndJoinErrors(ctx, progress, following, due, err)
		})
	}
	text, tasks := c.describeOutcome(m, view)
	isInOutcome := func(h document.Hazard) bool {
		return h.Step > 0 && (h.Code == diag.ServiceAdapted || h.Code == diag.ConstraintDropped)
	}
	c.mover.addUserTasks(slices.DeleteFunc(c.collectedHazards, isInOutcome)...)
	c.emitStep(ports.StepDone)
	remedies := lists.Map(tasks, func(h document.Hazard) string { return h.Remedy })
	c.emitJSONEvent(ports.Event{Type: ports.RunDone, Digest: digest, Text: text, Remedy: strings.Join(remedies, " ")})
	if !view.JSON {
		view.Screen(view.Out).WriteMoveOutcome(text)
		c.mover.addUserTasks(tasks...)
	}
	if err != nil {
		return moveError("The move is done, but the first backup or the installation of the schedule did not finish",
			err, "to try again: requeen apply")
	}
	return nil
}

// workloadsToCompareWithBackup lists the moved services and containers that should be compared with the move's last backup.
func (c *cutOverRun) workloadsToCompareWithBackup(m *state.Move) []document.Comparison {
	block := c.viewBeforeMove.Config().Backup(m.Block)
	if block == nil || m.Backup == "" {
		return nil
	}
	// This machine may not have the unlock key for the backup of an auto-locked swarm.
	needsUnlockKey := c.moveRecordSwarmView.lastObservation().Swarm != nil &&
		c.moveRecordSwarmView.lastObservation().Swarm.Autolock
	moved := document.Comparison{Repository: block.Repository, Backup: m.Backup}
	for _, s := range lists.Filter(m.Services, func(s state.MovedService) bool { return s.Ran && !needsUnlockKey }) {
		moved.Services = append(moved.Services, s.Name)
	}
	for _, o := range lists.Filter(m.Containers, func(o state.MovedContainer) bool { return o.IsSteady && o.IsHeld }) {
		moved.Containers = append(moved.Containers, document.ComparedContainer{Source: state.ContainerID(o.Name,
			o.Node), Node: cmp.Or(m.Successors()[o.Node], o.Node)})
	}
	return []document.Comparison{moved}
}

// removeUnusedPrecopiedData deletes the data that was copied ahead to the new nodes, but that no restore has used.
func (c *cutOverRun) removeUnusedPrecopiedData(ctx context.Context, s *clusterView, m *state.Move) {
	st, err := s.observe(ctx)
	if err != nil {
		return
	}
	for _, h := range hostsNamed(st, m.Targets()) {
		at := ports.DataRestore{Shape: ports.Shape{
			Cluster: s.Config().Cluster.Name, Node: h.Name, Token: locking.HighestRunTokenOnHosts(st), Host: h,
		}}
		if err := effects.New(s.EffectsOptions()).Restores.DropAhead(ctx, at); err != nil {
			s.Warn("Unused copies could not be removed from "+h.Name, err)
		}
	}
}

// describeOutcome returns the summary of a finished move, and the tasks that are left for the user.
func (c *cutOverRun) describeOutcome(m *state.Move, newView *clusterView) (text string, tasks []document.Hazard) {
	add := func(kind document.TaskKind, instruction string, commands ...string) {
		tasks = append(tasks, document.Hazard{Remedy: instruction}.AsTask(kind, commands...))
	}
	old := words.Some(m.Origins())
	text = "The applications run on " + words.Some(m.Targets()) + "."
	if c.downtime > 0 {
		text += fmt.Sprintf(" They were down for at most %s.", words.Span(c.downtime))
	}
	for _, n := range m.Nodes {
		switch from, to := c.viewDuringMove.Config().Node(n.Name), c.viewDuringMove.Config().Node(n.To); {
		case from == nil || to == nil:
		case movesOnlyServicesWithoutPorts(m, newView.lastObservation()): // an observation does not show networks or random ports
			add(document.TaskOptional, fmt.Sprintf(
				"If a moved service uses the host network or a random host port, point its clients to %s (%s).",
				to.Name, to.Address))
		default:
			add(document.TaskRequired, fmt.Sprintf("Where DNS or a proxy points to %s (%s), point it to %s (%s).",
				from.Name, from.Address, to.Name, to.Address))
		}
	}
	if newView.lastObservation() != nil && newView.lastObservation().Swarm != nil {
		for _, change := range stackFileEditInstructions(m, newView.lastObservation()) {
			add(document.TaskRequired, change)
		}
	}
	if len(m.Applications) > 0 {
		if len(c.approvedPlan.Move.SetAside) > 0 {
			add(document.TaskOptional,
				fmt.Sprintf("Delete the data that was set aside on %s once you trust the move", old),
				"requeen host cleanup -without-copy "+words.Arguments(m.Origins()))
		}
		if seen := newView.lastObservation(); seen != nil && len(cluster.Differences(newView.Config(), seen)) > 0 {
			add(document.TaskRequired, "Apply the node changes that were postponed during the move", "requeen apply")
		}
		return text, tasks
	}
	add(document.TaskRequired,
		fmt.Sprintf("Remove the block of %s from the configuration, but keep the replaces argument. "+
			"Where another block names %[1]s, write the new name. Then", old), "requeen apply")
	add(document.TaskOptional, fmt.Sprintf("Switch %s off once you trust the move. Its data has not been deleted. "+
		"Anything that runs there outside Docker, such as cron jobs, has not moved.", old))
	return text, tasks
}

// movesOnlyServicesWithoutPorts reports whether a move keeps the old nodes, and moves only services that publish no
// fixed port. It returns false if that is unknown.
func movesOnlyServicesWithoutPorts(m *state.Move, now *state.State) bool {
	if len(m.Applications) == 0 || len(m.Containers) > 0 {
		return false
	}
	if now == nil || now.Swarm == nil {
		return false
	}
	return !slices.ContainsFunc(m.Services, func(s state.MovedService) bool {
		a := state.FindApplication(now.Swarm.Applications, s.Name)
		return a == nil || len(a.Ports)+len(a.HostPorts) > 0
	})
}

// stackFileEditInstructions returns an instruction for each change of the move that the user must repeat in the stack files or
// panel from which the services are deployed.
func stackFileEditInstructions(m *state.Move, now *state.State) (lines []string) {
	for _, n := range m.Nodes {
		if h := now.Host(n.To); h != nil && h.NodeID() != "" && h.NodeID() != n.ID {
			lines = append(lines, fmt.Sprintf("Where a panel names the node ID of %s (%s), enter that of %s: %s",
				n.Name, n.ID, n.To, h.NodeID()))
		}
	}
	services := map[string][]string{} // service names by the description of the change
	for _, was := range m.Services {
		a := state.FindApplication(now.Swarm.Applications, was.Name)
		if a == nil {
			continue
		}
		add := func(change string) { services[change] = append(services[change], was.Name) }
		if own := state.OwnConstraints(a.Constraints); !slices.Equal(own, was.Constraints) {
			add("the constraints: " + cmp.Or(strings.Join(own, ", "), "none"))
		}
		if a.Image != was.Image {
			add("the image: " + a.Image)
		}
		for target := range was.Anonymous {
			if volume := (state.ServiceVolume{Service: was.Name, Target: target}).Named(); a.MountsVolume(volume) {
				add("the volume: " + volume + ":" + target)
			}
		}
	}
	for _, change := range slices.Sorted(maps.Keys(services)) {
		for some := range slices.Chunk(services[change], 4) {
			lines = append(lines, fmt.Sprintf("Before you deploy %s again, set %s", words.List(some), change))
		}
	}
	return lines
}

// explainFailure converts the error of a cut-over to a message that gives the cause, and says on which nodes the
// applications now run.
func (c *cutOverRun) explainFailure(m *state.Move, err error) error {
	var failed *CutOverError
	if !errors.As(err, &failed) {
		if interrupt.IsInterruptError(err) {
			return &apply.InterruptedError{Done: "nothing was stopped", Next: "to move: requeen apply -cut-over"}
		}
		return err
	}
	oldNodes, newNodes := words.Some(m.Origins()), words.Some(m.Targets())
	switch {
	case failed.HasReturnedToOldNodes && c.nonFatalReturnErrors == nil && c.wasInterrupted:
		return &apply.InterruptedError{Done: "the applications run on " + oldNodes + " again",
			Next: "to move: requeen apply -cut-over"}
	case failed.HasReturnedToOldNodes && c.nonFatalReturnErrors == nil:
		d := moveError("The cut-over failed, and the applications run on "+oldNodes+" again", failed.Cause,
			"once the cause is fixed, try again: requeen apply -cut-over")
		if c.hadStartedOnNewNodes {
			d.Detail += fmt.Sprintf(" Data written on %s in the meantime stays in the volumes there.", newNodes)
		}
		return d
	case failed.HasReturnedToOldNodes:
		return moveError("The cut-over failed, and "+oldNodes+" could not be fully returned to the earlier state",
			errors.Join(failed.Cause, c.nonFatalReturnErrors), "to see the current state: requeen status")
	case m.IsDecided():
		return moveError("The applications run on "+newNodes+", but the move is not finished", failed.Cause,
			"once the cause is fixed, finish the move: requeen apply -cut-over")
	}
	return moveError("The cut-over is not finished, and the applications may be down",
		errors.Join(failed.Cause, failed.ReturnToOldNodesErr),
		"To continue: requeen apply -cut-over. To return to "+oldNodes+": requeen abandon")
}

// moveError returns the diagnostic for a failed move, with the text of cause as its detail. It keeps the remedies of
// cause, except those that recommend requeen apply or requeen status, which apply only outside a move.
func moveError(summary string, cause error, remedy string) diag.Diagnostic {
	var details []string
	causes := terminal.ErrorDiagnostics(cause)
	if interrupt.IsInterruptError(cause) {
		causes = diag.Diagnostics{{Summary: "The run was interrupted"}}
	}
	for _, d := range causes {
		details = append(details, words.Sentence(words.Capital(d.Summary)), d.Detail)
		isForOrdinaryRun := strings.Contains(d.Remedy, "requeen apply") || strings.Contains(d.Remedy, "requeen status")
		if d.Remedy != "" && !isForOrdinaryRun {
			details = append(details, words.Sentence(words.Capital(d.Remedy)))
		}
	}
	return diag.Diagnostic{Severity: diag.Error, Code: diag.MoveFailed, Summary: summary,
		Detail: strings.Join(strings.Fields(strings.Join(details, " ")), " "), Remedy: remedy}
}
