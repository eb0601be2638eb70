package move

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/locking"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// StopNew stops the applications on the new nodes, before they return to the old ones.
func (c *cutOverRun) StopNew(ctx context.Context, m *state.Move) error {
	c.beginReturnToOldNodes(ctx, m)
	c.hadStartedOnNewNodes = true
	view := c.viewForStage(document.StageStart, m.Whole)
	st, err := view.observe(ctx)
	if err != nil {
		return err
	}
	var reached []string
	for _, name := range m.Targets() {
		if didDockerAnswer(st, name) {
			reached = append(reached, name)
		} else if !slices.Contains(c.newNodesConfirmedOff, name) {
			return diag.Diagnostic{Severity: diag.Error, Code: diag.MoveFailed, Node: name,
				Summary: "Docker on " + name + " does not answer, so the applications may still be running there",
				Detail:  "The applications stay stopped on the old nodes.", Remedy: "Bring Docker on " + name +
					" back, then: requeen abandon. If that host is off and stays off: requeen abandon -move"}
		}
	}
	newNodes := c.mover.swarmEffects(view, c.swarmID)
	err = newNodes.HoldTargetVolumesThen(ctx, m, reached, c.noteUnheldTarget, func(ctx context.Context) (err error) {
		if !m.Whole {
			err = errors.Join(c.oldSwarmEffects.StopWorkloads(ctx, m, reached, true, c.noteDatabaseSaveFailure),
				c.drainNewNodes(ctx, m))
		}
		for _, name := range reached {
			at := ports.Shape{Cluster: view.Config().Cluster.Name, Node: name, Token: max(locking.HighestRunTokenOnHosts(st), 1),
				Host: *st.Host(name)}
			err = errors.Join(err, newNodes.ClearTargetNode(ctx, m, at))
		}
		return err
	})
	if m.Whole && err == nil {
		c.removeVolumeHolderContainers(ctx, m, view, reached)
		err = c.removeSchedules(ctx, view, reached)
	}
	return err
}

func (c *cutOverRun) noteUnheldTarget(node string, cause error) {
	c.printNote("the data written on " + node + " is not protected from a prune: " + diag.Hide(cause.Error()))
}

// didDockerAnswer reports whether the Docker daemon of a node answered in an observation.
func didDockerAnswer(st *state.State, node string) bool {
	h := st.Host(node)
	return h != nil && h.Engine.Answered == state.Present
}

// confirmUnreachableNewNodesOff returns the new nodes that don't answer, after the user has confirmed that they are switched off.
// After a finished move, -auto-approve is no confirmation: -move is required in that case anyway, so the flag says
// nothing about the nodes.
func (s *mover) confirmUnreachableNewNodesOff(ctx context.Context, m *state.Move) ([]string, error) {
	st, err := s.openView(s.ConfigAsLoaded().DuringMove()).observe(ctx)
	if err != nil {
		return nil, err
	}
	unreachable := lists.Filter(m.Targets(), func(name string) bool { return !didDockerAnswer(st, name) })
	if len(unreachable) == 0 {
		return nil, nil
	}
	s.PrintfWrappedUnlessJSON("  %s does not answer or is not declared, so requeen can't stop its applications. "+
		"If they are still running, they will run on both the old and the new nodes.\n", words.List(unreachable))
	if s.AutoApprove && !m.IsDecided() {
		return unreachable, nil
	}
	return unreachable, s.RequireTypedAnswer("\nType \"off\" if the host is switched off and will stay off: ", "off",
		"Nothing was changed.", "the new nodes to the configuration and make them reachable, or run this on a terminal")
}

// drainNewNodes drains the new nodes, if the move replaces nodes within a swarm.
func (c *cutOverRun) drainNewNodes(ctx context.Context, m *state.Move) error {
	if !m.ReplacesNodes() {
		return nil
	}
	st, err := c.viewDuringMove.observe(ctx)
	if err != nil {
		return err
	}
	for _, n := range c.joinedNewNodes(st, m) {
		err = errors.Join(err, c.oldSwarmEffects.SetAvailability(ctx, n.ID, schema.AvailabilityDrain))
	}
	return err
}

// StartOld starts the applications on the old nodes again. A service that fails to start is reported, but does not keep
// the move open.
func (c *cutOverRun) StartOld(ctx context.Context, m *state.Move) (err error) {
	c.beginReturnToOldNodes(ctx, m)
	homes := map[string]string{}
	for _, n := range m.Nodes {
		homes[n.Name] = n.ID
		if m.ReplacesNodes() {
			err = errors.Join(err, c.oldSwarmEffects.SetAvailability(ctx, n.ID, n.Availability))
		}
	}
	if !m.Whole {
		originalConstraints := func(s state.MovedService) []string { return s.Constraints }
		err = errors.Join(err, c.oldSwarmEffects.SetPlacementConstraints(ctx, m, originalConstraints))
	}
	err = errors.Join(err, c.oldSwarmEffects.RevertImagesAndVolumes(ctx, m),
		c.oldSwarmEffects.SetServiceHostnames(ctx, m, m.Origins()))
	if err != nil {
		return err
	}
	if err := errors.Join(c.oldSwarmEffects.StartServices(ctx, m, homes), c.oldSwarmEffects.StartContainers(ctx, m)); err != nil {
		return err
	}
	c.nonFatalReturnErrors = errors.Join(c.planAndExecuteStage(ctx, document.StageReturn, m),
		c.oldSwarmEffects.StartServices(ctx, m, homes))
	if m.Whole {
		c.removeVolumeHolderContainers(ctx, m, c.moveRecordSwarmView, m.Origins())
	} else {
		c.removeVolumeHolderContainers(ctx, m, c.viewDuringMove, slices.Concat(m.Origins(), m.Targets()))
	}
	if m.ReplacesNodes() {
		c.nonFatalReturnErrors = errors.Join(c.nonFatalReturnErrors, c.planAndExecuteStage(ctx, document.StageExpel, m))
	}
	c.undoOrCloseStagesOrWarn(ctx, m)
	if m.Whole {
		return nil
	}
	// Record the old nodes as the data homes, so that the copies restored on the new nodes never count as current.
	_, err = c.mover.recordDataHomes(ctx, c.viewDuringMove)
	return err
}

// beginReturnToOldNodes starts the step that returns to the old nodes, and must be called before that step changes anything. An
// interrupt that caused the return does not also cancel it.
func (c *cutOverRun) beginReturnToOldNodes(ctx context.Context, m *state.Move) {
	if c.currentStep == document.GoBack {
		return
	}
	if c.checkNotInterrupted() != nil {
		c.interrupt = nil
		c.wasInterrupted = true
		for _, v := range []*clusterView{c.viewBeforeMove, c.viewDuringMove, c.viewAfterMove} {
			v.runner.Interrupts.IgnoreCancellation() // a cancelled CI job must still finish the return
		}
	}
	c.hasStepFailed = true
	c.beginStep(document.GoBack)
	c.undoOrCloseStagesOrWarn(ctx, m)
}

// undoOrCloseStagesOrWarn undoes the move's interrupted stages, or else closes their journals. A failure is only a
// warning, because an open journal keeps no application stopped.
func (c *cutOverRun) undoOrCloseStagesOrWarn(ctx context.Context, m *state.Move) {
	if err := c.undoOrCloseInterruptedStages(ctx, m.Whole); err != nil {
		c.viewBeforeMove.Warn("An interrupted part of the move could not be cleaned up", err)
	}
}

// abandonCutOverAfterApproval returns the applications to the old nodes after asking for approval, and reports whether
// it has handled the command. It returns false if no cut-over is open and isForced (the -move flag) is not set.
func (s *mover) abandonCutOverAfterApproval(ctx context.Context, isForced bool) (bool, error) {
	record := s.openMoveRecordSwarmView()
	if _, err := record.observe(ctx); err != nil {
		return false, err
	}
	m := record.moveRecord()
	switch {
	case m.HasLeft() && isForced:
	case m.IsOpen() && m.IsDecided():
		return true, diag.Diagnostic{Severity: diag.Error, Code: diag.NotGivenUp,
			Summary: "The applications already run on " + words.Some(m.Targets()),
			Remedy:  "to finish the move: requeen apply -cut-over"}
	case m.IsOpen():
	case isForced && record.lastObservation().Swarm == nil:
		return true, diag.Diagnostic{Severity: diag.Error, Code: diag.NotGivenUp,
			Summary: "The old swarm does not answer",
			Detail: "The old swarm stores the record of the move. It may have lost its quorum if a new manager joined " +
				"it and is now down.", Remedy: "Bring the swarm back first: requeen apply. Then: requeen abandon -move"}
	case isForced:
		return true, diag.Diagnostic{Severity: diag.Error, Code: diag.NotGivenUp, Summary: "There is no move to abandon",
			Detail: "No cut-over is in progress, and requeen reaches no swarm that has been moved. " +
				"To undo a finished move within a swarm, make another move.",
			Remedy: "to see the state of the swarm: requeen status"}
	default:
		return false, nil
	}
	oldNodes, newNodes := words.Some(m.Origins()), words.Some(m.Targets())
	s.PrintfWrappedUnlessJSON("To abandon the cut-over from %s to %s, "+
		"requeen will start the applications on %[1]s again, with the data that they had there.\n", oldNodes, newNodes)
	if m.HasStarted {
		s.PrintfWrappedUnlessJSON("  It will first stop them on %s. Data written since the cut-over stays in the volumes there, "+
			"and is not copied back.\n", newNodes)
	}
	var offNodes []string
	if isForced && m.HasStarted {
		var err error
		if offNodes, err = s.confirmUnreachableNewNodesOff(ctx, m); err != nil {
			return true, err
		}
	}
	if !s.AutoApprove {
		const question = "\nAbandon the cut-over? Type \"yes\" to do it: "
		if err := s.RequireTypedAnswer(question, "yes", "Nothing was changed.", "-auto-approve"); err != nil {
			return true, err
		}
	}
	return true, s.withMoveLock(ctx, &document.Plan{}, func(ctx context.Context, c *cutOverRun, now *state.Move) error {
		if now == nil || now.Label() != m.Label() {
			return errors.New("the move has changed in the meantime; try again")
		}
		c.newNodesConfirmedOff = offNodes
		if err := ReturnToOldNodes(ctx, c, now); err != nil {
			return err
		}
		if due := workflow.DeclaredSchedules(c.viewBeforeMove.Config()); m.IsDecided() && len(due) > 0 {
			failure := s.runInView(c.viewBeforeMove, func(progress execution.Progress) (execution.Progress, error) {
				return c.viewBeforeMove.runner.InstallSchedules(ctx, progress, due)
			})
			c.nonFatalReturnErrors = errors.Join(c.nonFatalReturnErrors, failure)
		}
		if c.nonFatalReturnErrors != nil {
			return moveError(fmt.Sprintf("The move was abandoned, but %s could not be fully returned to the "+
				"earlier state", oldNodes), c.nonFatalReturnErrors, "to see the current state: requeen status")
		}
		s.PrintfWrappedUnlessJSON("\nThe applications run on %s again. If DNS points to %s, change it back.\n",
			oldNodes, newNodes)
		return nil
	})
}
