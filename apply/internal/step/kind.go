// Package step runs a single step of a plan: it probes, guards, journals the intent, acts, waits and journals the
// outcome. It provides the table in which the runners register their step kinds, and the waits and guards that they
// share.
package step

import (
	"context"
	"errors"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/plan/document"
)

// Kind defines how the steps of one kind are run. T is the task type of the runner that owns the kind. Functions that
// the kind does not need are nil.
type Kind[T any] struct {
	// Validate returns an error if a step lacks a required field. It is called before any step runs.
	Validate func(document.Step) error
	// IsAlreadyDone reports whether the step's effect is already in place, with a description of the evidence.
	IsAlreadyDone func(context.Context, T) (done bool, seen string, err error)
	// CheckPreconditions checks the step's preconditions against a new observation, immediately before Act.
	CheckPreconditions func(context.Context, T) error
	// Act makes the step's change.
	Act func(context.Context, T) error
	// Wait waits for the change to take effect, and returns the step's outcome text.
	Wait func(context.Context, T) (seen string, err error)

	// RunsAfterInterrupt is set if the step restarts something that earlier steps have stopped, so that it runs even
	// after an interrupt.
	RunsAfterInterrupt bool
	// ActJournalsReplacementStart is set if Act itself journals the moment when it begins to replace something. Until then the
	// run can be abandoned.
	ActJournalsReplacementStart bool
	// ManualRemedyDuringAbandon tells the operator what to do by hand if the step fails while a recovery is being
	// abandoned. A kind that sets it runs even during the abandonment.
	ManualRemedyDuringAbandon string
}

// runUnlessAlreadyDone executes a step unless its probe finds it done, and journals the outcome.
func (k Kind[T]) runUnlessAlreadyDone(ctx context.Context, t *Task, own T) error {
	t.Emit(ports.Event{Type: ports.StepStarted, Text: t.Step.Reason})
	if k.IsAlreadyDone != nil {
		done, seen, err := k.IsAlreadyDone(ctx, own)
		if err != nil {
			return t.RecordFailure(err)
		}
		if done {
			return t.JournalNothingToDo(seen)
		}
	}
	seen, err := k.holdGuardActAndWait(ctx, t, own)
	if errors.Is(err, ErrBackupAlreadyMade) {
		t.Sequence.Met = true
		return t.JournalNothingToDo(t.Sequence.MetBy())
	}
	if err == nil {
		err = t.Record(journal.Record{Type: journal.Outcome, Text: seen, Kept: t.KeptExistingData})
	}
	if err != nil {
		return t.RecordFailure(err)
	}
	t.Emit(ports.Event{Type: ports.StepDone, Text: seen})
	return nil
}

// holdGuardActAndWait runs the step once the workloads that it evicts are held. The guard comes second, so that its
// observation is fresh when the step acts.
func (k Kind[T]) holdGuardActAndWait(ctx context.Context, t *Task, own T) (seen string, err error) {
	isHeld := false
	err = t.HoldThen(ctx, t, func(ctx context.Context) (err error) {
		isHeld = true
		seen, err = k.guardActAndWait(ctx, t, own)
		return err
	})
	if !isHeld && k.CheckPreconditions != nil && ctx.Err() == nil {
		if cause := k.CheckPreconditions(ctx, own); cause != nil { // such as a host that has just failed
			return "", cause
		}
	}
	return seen, err
}

// guardActAndWait runs the guard, journals the intent, acts and waits. It returns the step's outcome text.
func (k Kind[T]) guardActAndWait(ctx context.Context, t *Task, own T) (string, error) {
	if k.CheckPreconditions != nil {
		if err := k.CheckPreconditions(ctx, own); err != nil {
			return "", err
		}
	}
	if err := t.JournalStepIntent(k.ActJournalsReplacementStart); err != nil {
		return "", err
	}
	if k.Act != nil {
		if err := t.Locks.MayAct(); err != nil {
			return "", err
		}
		t.Locks.DropOldSwarmLock()
		if err := k.Act(ctx, own); err != nil {
			return "", err
		}
	}
	if k.Wait == nil {
		return "", nil
	}
	return k.Wait(ctx, own)
}

// ImplementationTable maps each combination of a step's purpose and kind to its implementation. The runners fill it.
type ImplementationTable map[key]Implementation

// Find returns the implementation of a step, or the zero Implementation if there is none.
func (table ImplementationTable) Find(s document.Step) Implementation {
	purpose := s.Purpose()
	if purpose == document.ForBackup && s.Kind == document.Archive && s.Live {
		purpose = ForLiveBackup
	}
	return table[key{purpose, s.Kind}]
}

// Get returns the implementation of a kind for a purpose, or the zero Implementation if there is none.
func (table ImplementationTable) Get(purpose document.Purpose, kind document.Kind) Implementation {
	return table[key{purpose, kind}]
}

// Set adds or replaces the implementation of a kind for a purpose.
func (table ImplementationTable) Set(purpose document.Purpose, kind document.Kind, row Implementation) {
	table[key{purpose, kind}] = row
}

type key struct {
	purpose document.Purpose
	kind    document.Kind
}

// Implementation is a Kind without its type parameter, as the run loop uses it.
type Implementation struct {
	Validate                  func(document.Step) error
	Run                       func(context.Context, *Task) error
	RunsAfterInterrupt        bool
	ManualRemedyDuringAbandon string
}

// ForLiveBackup is the table's purpose for the step that copies a manager's state without stopping its engine.
const ForLiveBackup document.Purpose = "live backup"

// Register registers a runner's step kinds in the table. It ignores kinds that have neither Act nor Wait.
func Register[T any](table ImplementationTable, purpose document.Purpose, newTask func(*Task) T, kinds map[document.Kind]Kind[T]) {
	for name, k := range kinds {
		if k.Act != nil || k.Wait != nil {
			run := func(ctx context.Context, t *Task) error { return k.runUnlessAlreadyDone(ctx, t, newTask(t)) }
			table[key{purpose, name}] = Implementation{k.Validate, run, k.RunsAfterInterrupt, k.ManualRemedyDuringAbandon}
		}
	}
}

// ErrBackupAlreadyMade is returned by a guard if somebody else has just made the backup, so that its steps are skipped.
var ErrBackupAlreadyMade = errors.New("the goal is met")
