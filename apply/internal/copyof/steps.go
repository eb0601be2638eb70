// Package copyof runs the steps that seal the hosts of a copy, and that delete the data which a refresh has replaced.
package copyof

import (
	"context"
	"errors"
	"fmt"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// Runner runs the steps of one plan that only a copy has.
type Runner struct {
	Hosts   ports.CopyHosts
	Stopper ports.Stopper
}

type task struct {
	*step.Task
	runner *Runner
}

// RegisterStepKinds registers the steps in the table. Their effects may be repeated, and check their own outcome.
func (r *Runner) RegisterStepKinds(table step.ImplementationTable) {
	newTask := func(t *step.Task) *task { return &task{Task: t, runner: r} }
	step.Register(table, document.ForCopy, newTask, map[document.Kind]step.Kind[*task]{
		document.Seal:         {Validate: validateStep, CheckPreconditions: guardHost, Act: seal},
		document.DeleteFormer: {Validate: validateStep, CheckPreconditions: guardHost, Act: deleteFormerData},
	})
}

func validateStep(s document.Step) error {
	if s.Node == "" {
		return fmt.Errorf("step %d (%s) does not say which node it is for", s.ID, s.Kind)
	}
	return nil
}

// guardHost refuses the step unless its host answers, and is the planned machine.
func guardHost(ctx context.Context, t *task) error {
	if err := t.Observe(ctx); err != nil {
		return err
	}
	if t.IsUnreachable(t.Step.Node) {
		return t.failure(ctx, diag.HostUnreachable, t.Step.Node+" can't be reached", errors.New("its host does not answer"))
	}
	if changes := t.DetectMachineChange(); len(changes) > 0 {
		return t.StalePlanError(changes)
	}
	return t.Locks.StillHolds(ctx)
}

// failure returns the step's error for a cause, which may be nil.
func (t *task) failure(ctx context.Context, code, summary string, cause error) error {
	if cause == nil || ctx.Err() != nil {
		return cause
	}
	return runerr.OfStep(t.Step, code, summary, words.Capital(words.Sentence(runerr.WhatHappened(cause))), runerr.FixAndApply, cause)
}

func (t *task) request() ports.Shape {
	return ports.Shape{Cluster: t.Plan.Cluster, Node: t.Step.Node, Token: t.Locks.HighestLock(), Host: t.LastObservedHost(t.Step.Node)}
}

func seal(ctx context.Context, t *task) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	installed, err := t.runner.Hosts.Seal(call, t.request(), t.Step.Allowed)
	if err == nil {
		err = sealFault(installed, t.Step.Allowed)
	}
	return t.failure(ctx, diag.CopyNotSealed, t.Step.Node+" could not be sealed", err)
}

func sealFault(installed state.Seal, allowed []string) error {
	switch test := installed.Test; {
	case !installed.Enforces(allowed):
		return errors.New("its packet filter is not as it was installed")
	case test == nil:
		return nil
	case test.HasConnected:
		return errors.New("a test container has reached its host in spite of the packet filter")
	case test.Failure != "":
		return errors.New("the seal can't be tested: " + test.Failure)
	}
	return nil
}

func deleteFormerData(ctx context.Context, t *task) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	at := t.request()
	holders, err := t.runner.Stopper.ListHolders(call, at.Node)
	if holders = lists.Filter(holders, t.isOfFinishedRestore); err == nil && len(holders) > 0 {
		err = t.runner.Stopper.ReleaseHolders(call, at.Node, holders)
	}
	if err != nil {
		return t.failure(ctx, diag.HostUnreachable, "The requeen-holder-* containers could not be removed", err)
	}
	for _, aside := range lists.Filter(at.Host.SetAsides, t.mayDelete) {
		if err := t.runner.Hosts.DeleteSetAside(call, at, aside); err != nil {
			return t.failure(ctx, runerr.CodeOf(err, diag.HostUnreachable), "The former data in "+aside.Path+" could not be deleted", err)
		}
	}
	return nil
}

// mayDelete reports whether the plan has shown the deletion of some data, and their restore no longer needs them.
func (t *task) mayDelete(a state.SetAside) bool {
	return t.Step.Former.Includes(a) && a.IsReplacedDataOf(t.Plan.Cluster) && !a.Unfinished
}

// isOfFinishedRestore reports whether a holder has protected the former data during a restore. It has that data mounted.
func (t *task) isOfFinishedRestore(h state.PlaceholderContainerOwner) bool {
	swarm, isTemporary := t.LatestObservation.Swarm, h.RestoreID != "" || h.TemporarilyStoppedService != ""
	return isTemporary && swarm != nil && !swarm.RecordsOwnerAsStopped(h)
}
