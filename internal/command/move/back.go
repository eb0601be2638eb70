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
	"github.com/requeen/requeen/plan"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// StopNew implements Sides.
func (c *cutOver) StopNew(ctx context.Context, m *state.Move) error {
	c.beginReturn(ctx, m)
	c.hadStarted = true
	side := c.sideOf(document.StageStart, m.Whole)
	st, err := side.observe(ctx)
	if err != nil {
		return err
	}
	var reached []string
	for _, name := range m.Targets() {
		if answers(st, name) {
			reached = append(reached, name)
		} else if !slices.Contains(c.areOff, name) {
			return diag.Diagnostic{Severity: diag.Error, Code: diag.MoveFailed, Node: name,
				Summary: "Docker on " + name + " does not answer, so the applications may still be running there",
				Detail:  "The applications stay stopped on the old nodes.", Remedy: "Bring Docker on " + name +
					" back, then: requeen abandon. If that host is off and stays off: requeen abandon -move"}
		}
	}
	if !m.Whole {
		err = errors.Join(c.old.Stop(ctx, m, reached, c.noteUnsaved, c.noteError), c.drainTargets(ctx, m))
	}
	for _, name := range reached {
		at := ports.Shape{Cluster: side.Config().Cluster.Name, Node: name, Token: max(locking.HighestToken(st), 1), Host: *st.Host(name)}
		err = errors.Join(err, c.command.swarmIn(side, c.swarmID).Vacate(ctx, m, at))
	}
	if m.Whole && err == nil {
		c.releaseHolders(ctx, side, reached)
		err = c.unschedule(ctx, side, reached)
	}
	return err
}

// answers reports whether the engine of a node was reached.
func answers(st *state.State, node string) bool {
	h := st.Host(node)
	return h != nil && h.Engine.Answered == state.Present
}

// confirmOff returns the new nodes that don't answer, once the user has said that they are off. After a finished move
// only a person can say that, because -move is needed there in any case.
func (s *mover) confirmOff(ctx context.Context, m *state.Move) ([]string, error) {
	st, err := s.openView(s.Declared().DuringMove()).observe(ctx)
	if err != nil {
		return nil, err
	}
	silent := lists.Filter(m.Targets(), func(name string) bool { return !answers(st, name) })
	if len(silent) == 0 {
		return nil, nil
	}
	s.Sayf("  %s does not answer or is not declared, so requeen can't stop its applications. "+
		"If they are still running, they will run on both the old and the new nodes.\n", words.List(silent))
	if s.AutoApprove && !m.IsDecided() {
		return silent, nil
	}
	return silent, s.Confirm("\nType \"off\" if the host is switched off and will stay off: ", "off",
		"Nothing was changed.", "the new nodes to the configuration and make them reachable, or run this on a terminal")
}

func (c *cutOver) drainTargets(ctx context.Context, m *state.Move) error {
	if !m.ReplacesNodes() {
		return nil
	}
	st, err := c.during.observe(ctx)
	if err != nil {
		return err
	}
	for _, n := range c.targetEntries(st, m) {
		err = errors.Join(err, c.old.SetAvailability(ctx, n.ID, schema.AvailabilityDrain))
	}
	return err
}

// StartOld implements Sides. A service that does not run again is reported, and does not keep the move open.
func (c *cutOver) StartOld(ctx context.Context, m *state.Move) (err error) {
	c.beginReturn(ctx, m)
	homes := map[string]string{}
	for _, n := range m.Nodes {
		if homes[n.Name] = n.ID; m.ReplacesNodes() {
			err = errors.Join(err, c.old.SetAvailability(ctx, n.ID, n.Availability))
		}
	}
	if !m.Whole {
		err = errors.Join(err, c.old.PlaceServices(ctx, m, func(s state.MovedService) []string { return s.Constraints }))
	}
	if err := errors.Join(err, c.old.ResetServices(ctx, m), c.old.NameServices(ctx, m, m.Origins())); err != nil {
		return err
	}
	if err := errors.Join(c.old.StartServices(ctx, m, homes), c.old.StartContainers(ctx, m)); err != nil {
		return err
	}
	c.trouble = errors.Join(c.run(ctx, document.StageReturn, m), c.old.StartServices(ctx, m, homes))
	if m.Whole {
		c.releaseHolders(ctx, c.record, m.Origins())
	} else {
		c.releaseHolders(ctx, c.during, slices.Concat(m.Origins(), m.Targets()))
	}
	if m.ReplacesNodes() {
		c.trouble = errors.Join(c.trouble, c.run(ctx, document.StageExpel, m))
	}
	c.warnIfNotClosed(ctx, m)
	if m.Whole {
		return nil
	}
	_, err = c.command.recordHomesIn(ctx, c.during) // so that the restores on the new side never count
	return err
}

// beginReturn is called before the first effect of a return. An interrupt that has caused it does not end it.
func (c *cutOver) beginReturn(ctx context.Context, m *state.Move) {
	if c.current == plan.GoBack {
		return
	}
	if c.mayGoOn() != nil {
		c.interrupt, c.wasInterrupted = nil, true
		for _, v := range []*clusterView{c.before, c.during, c.after} {
			v.runner.Interrupts.IgnoreCancellation() // of a CI job
		}
	}
	c.hasStepFailed = true
	c.begin(plan.GoBack)
	c.warnIfNotClosed(ctx, m)
}

// warnIfNotClosed closes the journals of the stages. One that stays open keeps no application down.
func (c *cutOver) warnIfNotClosed(ctx context.Context, m *state.Move) {
	if err := c.closeInterrupted(ctx, m.Whole); err != nil {
		c.before.Warn("An interrupted part of the move could not be cleaned up", err)
	}
}

func (s *mover) abandon(ctx context.Context, isForced bool) (bool, error) {
	record := s.openRecordView()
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
	case isForced && record.latest().Swarm == nil:
		return true, diag.Diagnostic{Severity: diag.Error, Code: diag.NotGivenUp, Summary: "The old swarm does not answer",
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
	old, next := words.Some(m.Origins()), words.Some(m.Targets())
	s.Sayf("To abandon the cut-over from %s to %s, "+
		"requeen will start the applications on %[1]s again, with the data that they had there.\n", old, next)
	if m.HasStarted {
		s.Sayf("  It will first stop them on %s. Data written since the cut-over stays in the volumes there, "+
			"and is not copied back.\n", next)
	}
	var areOff []string
	if isForced && m.HasStarted {
		var err error
		if areOff, err = s.confirmOff(ctx, m); err != nil {
			return true, err
		}
	}
	if !s.AutoApprove {
		if err := s.Confirm("\nAbandon the cut-over? Type \"yes\" to do it: ", "yes", "Nothing was changed.",
			"-auto-approve"); err != nil {
			return true, err
		}
	}
	return true, s.inMove(ctx, &plan.Plan{}, func(ctx context.Context, c *cutOver, now *state.Move) error {
		if now == nil || now.Label() != m.Label() {
			return errors.New("the move has changed in the meantime; try again")
		}
		c.areOff = areOff
		if err := GoBack(ctx, c, now); err != nil {
			return err
		}
		if due := workflow.DeclaredSchedules(c.before.Config()); m.IsDecided() && len(due) > 0 {
			failure := s.in(c.before, func(progress execution.Progress) (execution.Progress, error) {
				return c.before.runner.InstallSchedules(ctx, progress, due)
			})
			c.trouble = errors.Join(c.trouble, failure)
		}
		if c.trouble != nil {
			return withCause(fmt.Sprintf("The move was abandoned, but %s could not be fully returned to the "+
				"earlier state", old), c.trouble, "to see the current state: requeen status")
		}
		s.Sayf("\nThe applications run on %s again. If DNS points to %s, change it back.\n", old, next)
		return nil
	})
}
