// Package step runs one step: probe, guard, intent, effect, wait and outcome. It has the table that the rooms fill,
// and the waits and guards that they share.
package step

import (
	"context"
	"errors"

	"github.com/requeen/requeen/apply/journal"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan"
)

// Kind is how the steps of one kind are run. T is the task of its room. A nil function is one that the
// kind has no need of.
type Kind[T any] struct {
	// Payload refuses a step that does not say what it is to do, before any step runs.
	Payload func(plan.Step) error
	// Probe tells whether the step's effect is there already and what shows it.
	Probe func(context.Context, T) (done bool, seen string, err error)
	// Guard checks the precondition on a fresh look, immediately before act.
	Guard func(context.Context, T) error
	// Act has the effect.
	Act func(context.Context, T) error
	// Wait waits for the outcome and tells what was seen.
	Wait func(context.Context, T) (seen string, err error)

	// Finishes reports that the step brings back what its sequence has stopped, so it runs after an interrupt, too.
	Finishes bool
	// Announces reports that act journals when it begins to replace something. Until then the run can be given up.
	Announces bool
	// Owed tells what people have to do where a recovery is given up and the step fails. A kind
	// with it runs even then.
	Owed string
}

// run carries a step out unless its probe finds it done, and journals how it has ended.
func (k Kind[T]) run(ctx context.Context, t *Task, own T) error {
	t.Emit(ports.Event{Type: ports.StepStarted, Text: t.Step.Reason})
	if k.Probe != nil {
		done, seen, err := k.Probe(ctx, own)
		if err != nil {
			return t.Failed(err)
		}
		if done {
			return t.Skip(seen)
		}
	}
	seen, err := k.carryOut(ctx, t, own)
	if errors.Is(err, ErrMet) {
		t.Sequence.Met = true
		return t.Skip(t.Sequence.MetBy())
	}
	if err == nil {
		err = t.Record(journal.Record{Type: journal.Outcome, Text: seen, Kept: t.Kept})
	}
	if err != nil {
		return t.Failed(err)
	}
	t.Emit(ports.Event{Type: ports.StepDone, Text: seen})
	return nil
}

// carryOut is guard, intent, effect and wait.
func (k Kind[T]) carryOut(ctx context.Context, t *Task, own T) (string, error) {
	if k.Guard != nil {
		if err := k.Guard(ctx, own); err != nil {
			return "", err
		}
	}
	if err := t.RecordIntent(k.Announces); err != nil {
		return "", err
	}
	if k.Act != nil {
		if err := t.Locks.MayAct(); err != nil {
			return "", err
		}
		t.Locks.LeaveOld()
		if err := k.Act(ctx, own); err != nil {
			return "", err
		}
	}
	if k.Wait == nil {
		return "", nil
	}
	return k.Wait(ctx, own)
}

// Table has a row for each kind of step and each of its purposes. The rooms fill it.
type Table map[key]Row

// Find returns the row of a step, or one without functions.
func (table Table) Find(s plan.Step) Row {
	purpose := s.Purpose()
	if purpose == plan.ForBackup && s.Kind == plan.Archive && s.Live {
		purpose = ForLiveBackup
	}
	return table[key{purpose, s.Kind}]
}

type key struct {
	purpose plan.Purpose
	kind    plan.Kind
}

// Row is a kind as the runner sees it.
type Row struct {
	Payload  func(plan.Step) error
	Run      func(context.Context, *Task) error
	Finishes bool
	Owed     string
}

// ForLiveBackup is the purpose under which the table has the copy of a running manager.
const ForLiveBackup plan.Purpose = "live backup"

// Add adds a room's kinds to the table. One with neither an effect nor a wait can't be run.
func Add[T any](table Table, purpose plan.Purpose, newTask func(*Task) T, kinds map[plan.Kind]Kind[T]) {
	for name, k := range kinds {
		if k.Act != nil || k.Wait != nil {
			run := func(ctx context.Context, t *Task) error { return k.run(ctx, t, newTask(t)) }
			table[key{purpose, name}] = Row{k.Payload, run, k.Finishes, k.Owed}
		}
	}
}

// ErrMet is a guard's word for a backup that somebody else has made just now.
var ErrMet = errors.New("the goal is met")
