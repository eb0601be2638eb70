// Package runerr has the errors with which a run ends, and the words that they are made of.
package runerr

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/rules/stale"
	"github.com/requeen/requeen/internal/runfiles/journal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// RunError is a run that ended without reaching its goal: what happened, why it
// matters and what to do.
type RunError struct {
	Diag diag.Diagnostic
	Step int // 0 before the first
	Err  error

	traits traits
}

// TraitsOf returns the traits of an error. They are hidden, because importers see RunError.
func TraitsOf(e *RunError) *traits { return &e.traits }

// traits decide what follows a failure.
type traits struct {
	Again    bool // the sequence's run can only be started over
	TimedOut bool
	Crashed  bool // an engine has failed for a cause that lasts
	// SaysRescue: it says what the host does by itself.
	SaysRescue bool
	// Untouched: it failed on this side, with nothing done on any host.
	Untouched bool
	// PlansAnew: the step has left nothing to continue, so what comes next is for a new plan to say.
	PlansAnew bool
	OfJournal bool // the journal can't be read or written
}

func (e *RunError) Error() string { return e.Diag.Error() }

// Unwrap gives the diagnostic and the cause.
func (e *RunError) Unwrap() []error {
	if e.Err == nil {
		return []error{e.Diag}
	}
	return []error{e.Diag, e.Err}
}

// StaleError says that the world is no longer what the plan was made for.
type StaleError struct {
	Step    int // the step whose guard found it, 0 before the first
	Node    string
	Changes []stale.Change
	// Closed tells that the run's journal was closed: there is nothing of it
	// to finish.
	Closed bool
	// Begun tells that earlier steps of the plan have been done.
	Begun bool
	// Back says whether a manager that was stopped was seen to be back; empty
	// when none was.
	Back string
}

// Diagnostic is the error with its remedy.
func (e *StaleError) Diagnostic() diag.Diagnostic {
	changes := lists.Map(e.Changes, func(c stale.Change) words.NodeMessage { return words.NodeMessage{Node: c.Node, Text: c.Text} })
	done := "Nothing was changed."
	if e.Begun {
		done = "No further step was started."
	}
	if e.Back != "" {
		done += " " + e.Back
	}
	return diag.Diagnostic{
		Severity: diag.Error, Code: diag.PlanStale, Node: e.Node,
		Summary: "The plan is out of date: something has changed since it was made",
		Detail:  strings.Join(append(words.MergeMessagesDifferingByNode(changes), done), " "),
		Remedy:  "Make a new plan and apply that: requeen plan",
	}
}

func (e *StaleError) Error() string { return e.Diagnostic().Error() }

// Unwrap gives the diagnostic.
func (e *StaleError) Unwrap() error { return e.Diagnostic() }

// LockLostError says that another run took over a lock, or that its heartbeat
// could not be kept.
type LockLostError struct {
	Repository string // "" for the cluster's lock
	Why        string // what the lock says of its loss, where it does
	Back       string // whether a stopped manager was seen to be back; empty when none was
	// Recovery tells that the run is one, which can go on without the lock.
	Recovery bool
	// Unseen tells that no manager answers any more: the lock is this run's as far as is
	// known, and nobody can act on the cluster.
	Unseen bool
	// IsAway reports that the repository's storage stopped answering, and is no longer waited for.
	IsAway bool
}

// Diagnostic is the error with its remedy.
func (e *LockLostError) Diagnostic() diag.Diagnostic {
	if e.Unseen {
		return diag.Diagnostic{Severity: diag.Error, Code: diag.NoClusterLock, Summary: "No manager answers any more, so the cluster's lock is gone",
			Detail: strings.TrimSpace("This run started nothing more. " + e.Back), Remedy: "To see what the swarm needs: requeen plan. Once it answers, continue: requeen apply"}
	}
	code, summary := diag.LockHeld, words.Capital(LockName(e.Repository))+" was lost"
	remedy := "To see who has it: requeen plan. When no other run is active, continue: requeen apply"
	if e.IsAway {
		code, summary, remedy = diag.StorageAway,
			fmt.Sprintf("The storage of repository %q is unreachable", e.Repository), diag.Remedy(diag.StorageAway)
	}
	if e.Recovery && e.Repository != "" {
		remedy += ". If the repository itself is gone and nobody else runs requeen: requeen apply -lock=false"
	}
	why := "Another run may now change the cluster, so this one started nothing more."
	if e.Why != "" {
		why = words.Sentence(words.Capital(e.Why)) + " So this run started nothing more."
	}
	return diag.Diagnostic{
		Severity: diag.Error, Code: code,
		Summary: summary,
		Detail:  strings.TrimSpace(why + " " + e.Back),
		Remedy:  remedy,
	}
}

func (e *LockLostError) Error() string { return e.Diagnostic().Error() }

// Unwrap gives the diagnostic.
func (e *LockLostError) Unwrap() error { return e.Diagnostic() }

// ErrInterrupted is what an interrupted run's error is.
var ErrInterrupted = errors.New("interrupted")

// IsA reports whether err is, or wraps, an error of type E.
func IsA[E error](err error) bool { return errors.As(err, new(E)) }

// IsInterrupt reports whether the operator has ended what failed.
func IsInterrupt(err error) bool {
	return errors.Is(err, ErrInterrupted) || errors.Is(err, context.Canceled)
}

// IsHeld reports whether another run holds a lock that was asked for.
func IsHeld(err error) bool { return IsA[*ports.HeldError](err) }

// InterruptedError is a run that stopped because it was asked to. It is
// ErrInterrupted.
type InterruptedError struct {
	Done string // what was finished or undone
	Next string // what to type
}

func (e *InterruptedError) Error() string {
	return fmt.Sprintf("interrupted: %s (%s)", e.Done, e.Next)
}

// Unwrap gives ErrInterrupted.
func (e *InterruptedError) Unwrap() error { return ErrInterrupted }

// JournalFailed makes a journal that can't be read or written the failure of a run.
func JournalFailed(err error) error {
	if failed, is := errors.AsType[*journal.Error](err); is {
		return &RunError{Err: failed.Err, Diag: failed.Diagnostic(), traits: traits{OfJournal: true}}
	}
	return err
}

// OfStep makes a step's failure. detail may end with what is known of the
// manager's return.
func OfStep(s document.Step, code, summary, detail, remedy string, err error) *RunError {
	return &RunError{Step: s.ID, Err: err, Diag: diag.Diagnostic{
		Severity: diag.Error, Code: code, Node: s.Node,
		Summary: summary, Detail: detail, Remedy: remedy,
	}}
}

// DiagnosticOf finds the diagnostic that an error carries.
func DiagnosticOf(err error) (diag.Diagnostic, bool) {
	var d diag.Diagnostic
	if errors.As(err, &d) {
		return d, true
	}
	var has interface{ Diagnostic() diag.Diagnostic }
	if errors.As(err, &has) {
		return has.Diagnostic(), true
	}
	return d, false
}

// Permanent tells an error that no waiting mends.
func Permanent(err error) bool {
	d, ok := DiagnosticOf(err)
	if !ok {
		return false
	}
	switch d.Code {
	case diag.RunTokenRefused, diag.HostKeyChanged, diag.HostKeyUnknown, diag.WrongCluster,
		diag.OneMachineTwice, diag.NoUnlockKey, diag.NotRoot, diag.NoRoom:
		return true
	}
	return false
}

const FixAndApply = "Once this is fixed, run requeen apply again."

// Unready is the failure of a step whose needs can't be met. Summary and remedy are for an error that has none;
// outcome says what the run has not done.
func Unready(s document.Step, err error, summary, remedy, outcome string) error {
	d, ok := DiagnosticOf(err)
	if !ok {
		d = diag.Diagnostic{Summary: summary, Detail: err.Error() + ".", Remedy: remedy}
	}
	d.Severity, d.Node = diag.Error, s.Node
	d.Detail = strings.TrimSpace(d.Detail + " " + outcome)
	return &RunError{Step: s.ID, Err: err, Diag: d}
}

// NotReady is unready for a backup.
func NotReady(s document.Step, err error) error {
	return Unready(s, err, s.Node+" can't be prepared for its backup", FixAndApply, "No manager was stopped for it.")
}

// CodeOf is the RQ code that an error carries, or another.
func CodeOf(err error, other string) string {
	if d, ok := DiagnosticOf(err); ok && d.Code != "" {
		return d.Code
	}
	return other
}

// WhatHappened is an error without what to do about it.
func WhatHappened(err error) string {
	if d, is := DiagnosticOf(err); is {
		return strings.TrimSpace(words.Sentence(d.Summary) + " " + d.Detail)
	}
	return OneText(err)
}

func OneText(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// SentencesOf returns an error's summary and detail.
func SentencesOf(err error) string {
	if d, _ := DiagnosticOf(err); d.Summary != "" {
		return words.Sentence(d.Summary) + " " + words.Sentence(d.Detail)
	}
	return words.Sentence(err.Error())
}

// Change is one that only a run sees.
func Change(kind stale.ChangeKind, node, format string, args ...any) stale.Change {
	return stale.Change{Kind: kind, Node: node, Text: words.Capital(fmt.Sprintf(format, args...)) + ".", Remedy: diag.Remedy(diag.PlanStale)}
}

func ProblemText(p *state.Problem, otherwise string) string {
	if p == nil || p.Text == "" {
		return otherwise
	}
	return p.Text
}

// NeedsRepository ends a run of which nothing is left but what a new plan finds by itself once the
// repository is back.
func NeedsRepository(name string, err error) *StaleError {
	return &StaleError{Closed: true, Begun: true, Changes: []stale.Change{
		Change(stale.RepositoryGone, "",
			"The remaining steps need repository %q, which can't be used now: %s", name, OneText(err))}}
}

func NotDelivered(s document.Step, err error) error {
	row, _ := diag.Lookup(diag.KeyNotDelivered)
	return OfStep(s, diag.KeyNotDelivered, row.Title, words.Capital(strings.TrimSuffix(err.Error(), "."))+". "+row.Meaning, row.Remedy, err)
}

// LockName names a lock in a sentence.
func LockName(repository string) string {
	if repository == "" {
		return "the cluster's lock"
	}
	return "the lock of repository " + strconv.Quote(repository)
}

var ErrNoEffects = errors.New("the run has lost its lock and makes no further changes")
