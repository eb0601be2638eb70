// Package interrupt decides what Ctrl-C and SIGTERM do to a command that runs a plan.
//
// While steps run, Handler.WatchSignalsDuringRun catches the signals:
//
//  1. The first signal closes a channel that package apply watches. It finishes the current step, and runs only those
//     that must follow, such as the start of a manager that it has stopped. It leaves the journal open, and returns
//     apply.ErrInterrupted. The next apply finishes that run.
//  2. If the signal arrives during the last step, the run ends normally. Handler.Err then returns apply.ErrInterrupted
//     to every later stage, so that no further plan is made, and no lock is waited for. If there is no such stage,
//     apply checks the applications without waiting for them, and can succeed.
//  3. A second signal ends the process at once, with a message about what may stay down.
//
// A cut-over calls Catch instead, once for all its runs, and returns to the source cluster after the first signal.
//
// While a command observes, plans, waits for a lock or checks the applications, it changes nothing that has to be
// finished. There a signal simply cancels the context (terminal.CancelOnInterrupt), and the stage returns
// context.Canceled. At the question for an approval, nothing catches the signal, and it ends the process.
//
// Is recognises both errors. After either, apply skips its check of the applications. operation.ExitStatus returns 130
// for apply.ErrInterrupted, and 1 for context.Canceled. A signal during the check of a successful run also gives 130.
package interrupt

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"slices"
	"syscall"
	"time"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/repository/wait"
	"github.com/requeen/requeen/plan/document"
)

// IsInterruptError reports whether an error was caused by a signal or a cancelled context.
func IsInterruptError(err error) bool {
	return errors.Is(err, apply.ErrInterrupted) || errors.Is(err, context.Canceled)
}

// Handler carries an interrupt from the run that receives it to the stages that follow, as a context carries a
// cancellation. Unlike a context, it lets the current step finish.
type Handler struct {
	cancelled              <-chan struct{}
	latestInterruptChannel <-chan struct{}
	hasSignal              bool
}

// NewHandler returns a Handler. A caller that catches signals itself, as a CI job does, closes cancelled in their place.
// Other callers pass nil.
func NewHandler(cancelled <-chan struct{}) *Handler { return &Handler{cancelled: cancelled} }

// WatchSignalsDuringRun catches signals while a plan runs. It returns a channel that the first interrupt closes, and a
// function that must be called when the run has ended.
func (h *Handler) WatchSignalsDuringRun(p *document.Plan) (interrupted <-chan struct{}, stop func()) {
	interrupted, stopCatching := CatchSignals(p)
	if h.cancelled != nil {
		interrupted = h.cancelled
	}
	h.latestInterruptChannel = interrupted
	return interrupted, func() {
		stopCatching()
		h.hasSignal = h.hasSignal || isClosed(interrupted)
	}
}

// LatestInterruptChannel returns the channel of the latest Watch, or nil before the first.
func (h *Handler) LatestInterruptChannel() <-chan struct{} { return h.latestInterruptChannel }

// WasRunInterrupted reports whether an interrupt arrived during a Watch that has ended.
func (h *Handler) WasRunInterrupted() bool { return h.hasSignal }

// Err returns an *apply.InterruptedError if no new work may start, because an earlier run was interrupted or the caller
// has cancelled the command. Otherwise it returns nil.
func (h *Handler) Err() error {
	if !h.hasSignal && !isClosed(h.cancelled) {
		return nil
	}
	return &apply.InterruptedError{Done: "the current step has finished, and no other step was started",
		Next: "to continue with the rest: requeen apply"}
}

// IgnoreCancellation disconnects the handler from its caller's cancellation, for work that undoes a cancelled operation.
func (h *Handler) IgnoreCancellation() { h.cancelled = nil }

// SleepUnlessInterrupted waits for a duration. It returns an error at once after an interrupt.
func (h *Handler) SleepUnlessInterrupted(ctx context.Context, duration time.Duration) error {
	if err := h.Err(); err != nil {
		return err
	}
	ctx, stop := terminal.CancelOnInterrupt(ctx)
	defer stop()
	return wait.Sleep(ctx, duration)
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// CatchSignals handles signals until stop is called. The first interrupt closes the returned channel. The second one ends the
// process, and the hosts finish their current work by themselves.
//
// SIGHUP and SIGPIPE are ignored. The terminal or a pager may go away, and the first Ctrl-C also ends a tee. None of
// that may abort a step.
func CatchSignals(p *document.Plan) (interrupted <-chan struct{}, stop func()) {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	stopIgnoringHangUp, stopIgnoringBrokenPipe := terminal.HangUp.Ignore(), terminal.BrokenPipe.Ignore()
	first, done := make(chan struct{}), make(chan struct{})
	go func() {
		select {
		case <-signals:
			close(first)
		case <-done:
			return
		}
		select {
		case <-signals:
			new(terminal.Terminal).ScreenOf(os.Stderr).Prose(forcedExitMessage(p))
			os.Exit(diag.ExitInterrupted)
		case <-done:
		}
	}()
	return first, func() {
		signal.Stop(signals)
		stopIgnoringHangUp()
		stopIgnoringBrokenPipe()
		close(done)
	}
}

// forcedExitMessage describes what a plan may leave behind if the process exits in the middle of a step.
func forcedExitMessage(p *document.Plan) string {
	allSteps := func(match func(document.Step) bool) bool { return lists.Count(p.Steps, match) == len(p.Steps) }
	restoresSingleFiles := func(s document.Step) bool { return s.Kind == document.RestoreFiles && len(s.DataRestore.Routes) == 0 }
	switch {
	case p.Move.IsCutOver():
		return "\nStopped immediately. The applications may be down. To continue: requeen apply -cut-over. " +
			"To return to the old nodes: requeen abandon"
	case p.Maintains():
		return "\nStopped immediately. A reboot or an installation that has started continues, and its node stays " +
			"drained. To continue: requeen apply"
	case p.Recovery != nil && p.Recovery.Rung != document.RungStart:
		return "\nStopped immediately. Until this recovery is complete, Docker may not start on its hosts, " +
			"even after a reboot. To see which hosts: requeen status. To continue: requeen apply"
	case slices.ContainsFunc(p.Steps, restoresSingleFiles):
		return "\nStopped immediately. Some of the files may already be restored. To continue: requeen apply"
	case p.Rollback != nil || allSteps(document.Step.RestoresData):
		return "\nStopped immediately. Services that wait for their data stay down. To continue: requeen apply"
	case slices.ContainsFunc(p.Steps, func(s document.Step) bool { return s.Kind == document.Quiesce }):
		return "\nStopped immediately. Some services may be scaled to 0 and stay down. " +
			"A stopped manager is restarted by its own host. To continue: requeen apply. " +
			"To give the run up and start the services again: requeen abandon"
	case allSteps(document.Step.BringsObjects):
		return "\nStopped immediately. Finished steps are not undone. To continue: requeen apply"
	case allSteps(document.Step.OnRepository):
		return "\nStopped immediately. Deleted backups are gone, and an unfinished copy does not count. " +
			"To continue: requeen apply"
	case allSteps(document.Step.Schedules):
		return "\nStopped immediately. To continue: requeen apply"
	case allSteps(document.Step.Shapes):
		return "\nStopped immediately. The swarm still finishes the current step. To continue: requeen apply"
	}
	return "\nStopped immediately. A stopped manager is restarted by its own host. To continue: requeen apply"
}
