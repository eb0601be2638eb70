// Package wal runs the steps that create and drop replication slots, and that store and delete PostgreSQL's WAL.
package wal

import (
	"context"
	"fmt"

	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/step"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan/document"
)

// Runner runs the WAL steps of one plan.
type Runner struct{ Keeper ports.WALKeeper }

// task holds the state of a running WAL step.
type task struct {
	*step.Task
	keeper  ports.WALKeeper
	outcome string
}

// RegisterStepKinds registers the WAL steps in the table. Their effects may be repeated and check their own outcome.
func (r *Runner) RegisterStepKinds(table step.ImplementationTable) {
	newTask := func(t *step.Task) *task { return &task{Task: t, keeper: r.Keeper} }
	kind := func(act func(context.Context, *task) error) step.Kind[*task] {
		return step.Kind[*task]{
			Validate:           validateStep,
			CheckPreconditions: func(ctx context.Context, t *task) error { return t.Locks.StillHolds(ctx) },
			Act:                act,
			Wait:               func(_ context.Context, t *task) (string, error) { return t.outcome, nil },
		}
	}
	step.Register(table, document.ForWAL, newTask, map[document.Kind]step.Kind[*task]{
		document.CreateSlot: kind(storeWAL), document.StoreWAL: kind(storeWAL), document.DropSlot: kind(dropSlot),
	})
	step.Register(table, document.ForKeeping, newTask, map[document.Kind]step.Kind[*task]{document.PruneWAL: kind(pruneWAL)})
}

func validateStep(s document.Step) error {
	if s.WAL == nil || s.WAL.Database == "" {
		return fmt.Errorf("step %d (%s) does not say which database it is for", s.ID, s.Kind)
	}
	return nil
}

func (t *task) source() ports.WALSource {
	return ports.WALSource{Database: t.Step.WAL.Database, Node: t.Step.Node, Repositories: t.Step.WAL.Repositories}
}

// failure returns the step's error for a cause, which may be nil.
func (t *task) failure(ctx context.Context, code, summary string, cause error) error {
	if cause == nil || ctx.Err() != nil {
		return cause
	}
	detail, remedy := words.Capital(words.Sentence(runerr.WhatHappened(cause))), runerr.FixAndApply
	if told, isDiagnostic := runerr.DiagnosticOf(cause); isDiagnostic && told.Code == diag.WALRefused {
		code, detail, remedy = told.Code, told.Detail, told.Remedy
	}
	failure := runerr.OfStep(t.Step, code, summary, detail, remedy, cause)
	runerr.TraitsOf(failure).PlansAnew = true
	return failure
}

func storeWAL(ctx context.Context, t *task) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	name := t.Step.WAL.Database
	stored, err := t.keeper.StoreWAL(call, t.source())
	if err != nil && t.Step.WAL.PrecedesRestore && ctx.Err() == nil {
		t.outcome = fmt.Sprintf("The newest WAL of %s was not stored, so no later restore to a time reaches its last commits: %s",
			name, words.Clause(runerr.WhatHappened(err)))
		return nil
	}
	if err != nil {
		return t.failure(ctx, diag.WALNotStored, "The WAL of "+name+" could not be stored", err)
	}
	if stored.Uncopied != nil {
		t.Note(t.Step, "not every repository has the WAL of %s yet: %s", name, runerr.WhatHappened(stored.Uncopied))
	}
	t.outcome = fmt.Sprintf("Stored the WAL of %s up to %s", name, words.Second(stored.Until.UTC()))
	return nil
}

func dropSlot(ctx context.Context, t *task) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	name := t.Step.WAL.Database
	t.outcome = "Dropped the replication slot of " + name
	return t.failure(ctx, diag.HostUnreachable, "The replication slot of "+name+" could not be dropped",
		t.keeper.DropSlot(call, t.source()))
}

func pruneWAL(ctx context.Context, t *task) error {
	call, cancel := t.WithStepDeadline(ctx)
	defer cancel()
	work := t.Step.WAL
	pruned, err := t.keeper.PruneWAL(call, t.Step.Repository, work.Database, work.Expired)
	t.outcome = fmt.Sprintf("Deleted %s of expired WAL of %s", words.RoundSize(pruned.Bytes), work.Database)
	if pruned.IsRetained {
		t.outcome += ". The storage's retention policy keeps the rest"
	}
	return t.failure(ctx, diag.RepositoryUnusable, "The expired WAL of "+work.Database+" could not be deleted", err)
}
