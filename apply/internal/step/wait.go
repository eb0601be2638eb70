package step

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/internal/meter"
	"github.com/requeen/requeen/apply/internal/runerr"
	"github.com/requeen/requeen/apply/internal/runstate"
	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

// NonRetryable marks an error so that Poll returns it at once instead of retrying.
func NonRetryable(err error) error { return nonRetryableError{err} }

type nonRetryableError struct{ error }

func (f nonRetryableError) Unwrap() error { return f.error }

// Poll calls check until it reports done, returns a non-retryable error, or the step's deadline passes. It keeps
// waiting for an unreachable host, because a backup's unit continues there meanwhile. what describes the awaited
// condition in messages.
func (t *Task) Poll(ctx context.Context, what string, check func(context.Context) (bool, error)) error {
	began := t.Clock.Now()
	reportedAt, diagnosed := began, began
	for {
		done, err := t.pollOnce(ctx, check)
		if done || err != nil {
			return err
		}
		if !t.IsObserveOnly {
			if err := t.Locks.MayAct(); err != nil {
				return err
			}
		}
		t.AcknowledgeInterrupt()
		if t.Clock.Now().Sub(diagnosed) >= crashCheckInterval {
			if crash := t.detectEngineCrash(ctx); crash != nil {
				return crash
			}
			diagnosed = t.Clock.Now()
		}
		now := t.Clock.Now()
		if !now.Before(t.Deadline) {
			return t.timeoutError(what)
		}
		if now.Sub(reportedAt) >= runstate.ProgressInterval {
			reportedAt = now
			t.Emit(ports.Event{Type: ports.StepProgress, Text: fmt.Sprintf("waiting until %s (timeout %s)",
				what, words.Span(t.currentTimeout()))})
		}
		pause := t.Request.PollEvery
		if (t.Step.RestoresData() || t.Step.Kind == document.Quiesce) && now.Sub(began) < runstate.FastPollingPeriod {
			pause /= 5
		}
		if err := t.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// PollWithDescription is like Poll for a condition that also describes what it has observed. It returns the last description.
func (t *Task) PollWithDescription(
	ctx context.Context,
	what string,
	observe func(context.Context) (bool, string, error),
) (seen string, err error) {
	err = t.Poll(ctx, what, func(ctx context.Context) (done bool, err error) {
		done, seen, err = observe(ctx)
		return done, err
	})
	return seen, err
}

// PollHost waits until observe succeeds for the step's host.
func (t *Task) PollHost(ctx context.Context, observe func(context.Context) error) error {
	return t.Poll(ctx, t.Step.Node+" can be reached", func(ctx context.Context) (bool, error) {
		err := observe(ctx)
		return err == nil, err
	})
}

// pollOnce evaluates a polled condition one time. It notes a temporary error and stores it in LastPollError, instead of
// returning it.
func (t *Task) pollOnce(ctx context.Context, check func(context.Context) (bool, error)) (bool, error) {
	done, err := check(ctx)
	if err == nil {
		if t.LastPollError != nil {
			t.Note(t.Step, "%s answers again", t.unresponsiveSwarmOrNodeName(t.LastPollError))
		}
		t.LastPollError = nil
		return done, nil
	}
	if ctx.Err() != nil {
		return false, ctx.Err()
	}
	var f nonRetryableError
	if errors.As(err, &f) {
		return false, f.error
	}
	if runerr.Permanent(err) {
		return false, err
	}
	if t.LastPollError == nil {
		what := t.describeAutoRestart()
		if what == "" {
			what = "retrying until " + TimeOfDay(t.Deadline)
		}
		t.Run.Emit(ports.Event{
			Type:  ports.Note,
			Step:  t.Step.ID,
			Kind:  string(t.Step.Kind),
			Node:  t.Step.Node,
			Error: err.Error(),
			Text:  t.unresponsiveSwarmOrNodeName(err) + " does not answer. " + words.Capital(what),
		})
	}
	t.LastPollError = err
	return false, nil
}

// unresponsiveSwarmOrNodeName returns the name of what failed to answer: "the swarm" or the step's node.
func (t *Task) unresponsiveSwarmOrNodeName(err error) string {
	if errors.Is(err, ports.ErrNoManager) || t.Step.Node == "" {
		return "the swarm"
	}
	return t.Step.Node
}

// AcknowledgeInterrupt checks for a new interrupt, and tells the operator once that the current work is finished first.
func (t *Task) AcknowledgeInterrupt() {
	if t.Interrupted || !t.IsStopRequested() {
		return
	}
	if t.Sequence.OnData {
		t.Emit(ports.Event{
			Type: ports.Interrupted,
			Text: "Finishing this step and scaling the services back up first. A second interrupt exits at once, " +
				"and leaves that to the next apply",
		})
		return
	}
	if p := t.Step.Purpose(); p != document.ForBackup && p != document.ForRecovery {
		t.Emit(ports.Event{
			Type: ports.Interrupted,
			Text: "Finishing this step first. A second interrupt exits at once, and requeen apply continues from there",
		})
		return
	}
	t.Emit(ports.Event{Type: ports.Interrupted, Text: "Finishing this step first, so that no manager stays stopped. " +
		"A second interrupt exits at once, and the host continues by itself"})
}

// SaveDescriptionUnlessDone returns its arguments unchanged. Unless done is set, it saves seen in LastPollDescription
// for the timeout message.
func (t *Task) SaveDescriptionUnlessDone(done bool, seen string, err error) (bool, string, error) {
	if t.LastPollDescription = seen; done {
		t.LastPollDescription = ""
	}
	return done, seen, err
}

// WithStepDeadline returns a context that ends at the step's deadline, but no sooner than runstate.EngineCallTimeout from
// now.
func (t *Task) WithStepDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, max(runstate.HostCallTimeout, t.Deadline.Sub(t.Clock.Now())))
}

// currentTimeout returns the timeout that currently applies to the step's waits.
func (t *Task) currentTimeout() time.Duration {
	if t.waitTimeout > 0 {
		return t.waitTimeout
	}
	return t.Step.Timeout()
}

// timeoutError returns the error for a step whose deadline passed while it waited for the condition what.
func (t *Task) timeoutError(what string) error {
	code, detail, saysRescue := "", "The timeout of "+t.currentTimeout().String()+" has passed.", false
	remedy := "Run requeen apply again to continue from this step."
	if t.LastPollError != nil {
		code = diag.HostUnreachable
		detail = fmt.Sprintf("There was still no answer when the timeout of %s passed: %v.", t.currentTimeout(), t.LastPollError)
		if by := t.describeAutoRestart(); by != "" {
			detail += " " + words.Capital(by) + "."
			saysRescue = true
		}
	} else if t.ManagerBackupUnit != nil && t.ManagerBackupUnit.Phase() != "" {
		detail += " The backup on the host is in this phase: " + string(t.ManagerBackupUnit.Phase()) + "."
	}
	if t.LastPollError == nil && t.LastPollDescription != "" {
		detail += " " + words.Capital(t.LastPollDescription) + "."
	}
	if t.Sequence.Purpose == document.ForData && t.Step.Kind == document.Quiesce && t.LastPollError == nil {
		remedy = "docker service ps " + strings.Join(t.Step.DataRestore.Services, " ") +
			" shows the tasks that are still running. Once they have ended, run requeen apply again to continue " +
			"from this step."
	}
	waitsForEngine := t.Sequence.Purpose != document.ForShape && !t.Sequence.OnData && t.Sequence.Purpose != document.ForData
	if t.LastPollError == nil && t.LastPollDescription != "" && waitsForEngine {
		remedy += " If this persists while Docker is running, restart Docker: systemctl restart " +
			t.LastObservedHost(t.Step.Node).Service.Typed() + " on " + t.Step.Node + "."
	}
	if t.Step.BringsBack() {
		remedy += t.skipNodeRemedy()
	}
	if t.Step.Kind == document.Unlock {
		code = diag.ManagerLeftLocked
		remedy = "Run requeen apply again, or docker swarm unlock on " + t.Step.Node + "."
	}
	e := runerr.OfStep(t.Step, code, "Timed out waiting until "+what, detail, remedy, t.LastPollError)
	runerr.TraitsOf(e).TimedOut, runerr.TraitsOf(e).SaysRescue = true, saysRescue
	return e
}

// OverrideTimeout sets the step's deadline to limit from now. The returned function restores the previous deadline.
func (t *Task) OverrideTimeout(limit time.Duration) (restore func()) {
	deadline, was := t.Deadline, t.waitTimeout
	t.Deadline, t.waitTimeout = t.Clock.Now().Add(limit), limit
	return func() { t.Deadline, t.waitTimeout = deadline, was }
}

// WithIdleTimeout runs a transfer, and cancels it if moved is not called for the duration of limit. The total time is
// unlimited, because it depends on the data size and the bandwidth, and a transfer that always timed out would start
// over forever.
func WithIdleTimeout[T any](
	ctx context.Context,
	limit time.Duration,
	move func(call context.Context, moved func()) (T, error),
) (T, error) {
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	still := time.AfterFunc(limit, cancel)
	done, err := move(call, func() { still.Reset(limit) })
	if !still.Stop() && err != nil && ctx.Err() == nil {
		err = fmt.Errorf("nothing of it moved for %s", limit)
	}
	return done, err
}

// StoreProgressReporter returns a callback that reports a transfer's progress at the start of each stage, and then at
// most once a second. The callback calls cancel if the run has lost a lock, and is safe for concurrent use.
func (t *Task) StoreProgressReporter(cancel func()) func(ports.StoreProgress) {
	var mu sync.Mutex
	told, stage := t.Clock.Now(), ""
	return func(p ports.StoreProgress) {
		mu.Lock()
		defer mu.Unlock()
		if t.Locks.MayAct() != nil {
			cancel()
			return
		}
		t.AcknowledgeInterrupt()
		if now := t.Clock.Now(); p.Stage != stage || now.Sub(told) >= runstate.ProgressInterval {
			told, stage = now, p.Stage
			t.Emit(ports.Event{Type: ports.StepProgress, Stage: p.Stage, Bytes: p.Bytes, Total: p.Total})
		}
	}
}

// RestoreProgressReporter returns a callback that reports the progress of a restore at most once a second.
func (t *Task) RestoreProgressReporter(what string, m *meter.Meter) func(ports.StoreProgress) {
	told := t.Clock.Now()
	return func(p ports.StoreProgress) {
		t.AcknowledgeInterrupt()
		if now := t.Clock.Now(); now.Sub(told) >= runstate.ProgressInterval {
			told = now
			total := " read" // restic's stored size is not known beforehand
			if p.Total > 0 {
				total = " of " + words.RoundSize(p.Total)
			}
			t.Emit(ports.Event{
				Type:    ports.StepProgress,
				Text:    fmt.Sprintf("restoring %s, %s%s", what, words.RoundSize(p.Bytes), total),
				Overall: m.OverallProgress(),
			})
		}
	}
}

// crashCheckInterval is how often a wait for an engine checks whether the engine has crashed.
const crashCheckInterval = 5 * time.Second

// detectEngineCrash observes the hosts, and returns an error if the engines that the step starts or unlocks have failed
// for a lasting reason. It returns nil if none has, or if the other managers form a quorum without them.
func (t *Task) detectEngineCrash(ctx context.Context) *runerr.RunError {
	hasTriedEngine := t.Step.Kind.StartsEngine() && (t.ManagerBackupUnit == nil || t.ManagerBackupUnit.HasTriedEngine())
	if !hasTriedEngine || t.Observe(ctx) != nil {
		return nil
	}
	var names, details, remedies []string
	for _, name := range append([]string{t.Step.Node}, t.Step.With...) {
		h := t.LatestObservation.Host(name)
		if h == nil {
			continue
		}
		// An engine that reports an unknown error may yet find its swarm.
		d := cluster.DiagnoseEngine(h)
		if !d.WouldFailAgain() || !d.Crashed && d.Repair == cluster.FixByHand {
			continue
		}
		remedy := "requeen plan shows how " + name + " comes back."
		if d.Repair == cluster.FixByHand || !t.needsNewPlanAfterCrash() {
			remedy = words.Sentence(d.Remedy(h.Service))
		}
		detail := d.Text()
		if len(t.Step.With) > 0 {
			detail = name + ": " + detail
		}
		names, details, remedies = append(names, name), append(details, detail), append(remedies, remedy)
	}
	if len(names) == 0 || len(t.Step.With) > 0 && len(names) <= t.Step.Margin.Spare {
		return nil
	}
	e := runerr.OfStep(t.Step, "", "Docker does not come up on "+words.List(names), strings.Join(details, " "),
		strings.Join(slices.Compact(remedies), " "), nil)
	e.Diag.Node, runerr.TraitsOf(e).Crashed = names[0], true
	if t.Step.BringsBack() {
		e.Diag.Remedy += t.skipNodeRemedy()
	}
	return e
}

// needsNewPlanAfterCrash reports whether a crash of the step's engine closes the run, so that a new plan follows. That
// is so if nothing is half done.
func (t *Task) needsNewPlanAfterCrash() bool {
	return t.Step.BringsBack() || t.Step.OfRecovery() && t.Plan.Recovery.Rung == document.RungStart
}

// DamagedFileToSetAside returns the damaged file that the step must set aside on a node, or "" if the node's engine no longer
// fails on that file. A repeated step must not move the file's replacement.
func (t *Task) DamagedFileToSetAside(node string) string {
	h := t.LatestObservation.Host(node)
	if file := t.Step.SetAside[node]; h != nil && file == cluster.DiagnoseEngine(h).DamagedFilePath {
		return file
	}
	return ""
}

// skipNodeRemedy returns a sentence, with a leading space, that explains how to continue without a node that does not
// come back.
func (t *Task) skipNodeRemedy() string {
	return " To continue without this node: systemctl mask " +
		t.LastObservedHost(t.Step.Node).Service.Name() + " on " + t.Step.Node +
		", then plan again."
}

func TimeOfDay(t time.Time) string { return t.Local().Format("15:04:05") }

// describeAutoRestart returns a clause on how the backup's host restarts its engine without requeen, or "" for other
// steps.
func (t *Task) describeAutoRestart() string {
	if t.ManagerBackupUnit == nil {
		return ""
	}
	return t.ManagerBackupUnit.DescribeAutoRestart()
}
