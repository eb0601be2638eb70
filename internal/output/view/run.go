package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

const (
	// tickInterval is how often the lines of running steps are refreshed.
	tickInterval = time.Second
	// logInterval is the time between two progress lines of a step in a log.
	logInterval = 30 * time.Second
	// scheduledLogInterval replaces logInterval in a scheduled run.
	scheduledLogInterval = 10 * time.Minute
	// noteDelay is how long a note waits for its step to end, so that it can follow the step's final line.
	noteDelay = 3 * time.Second
)

// Clock is the source of time for the view of a run.
type Clock struct {
	Now func() time.Time
	// AfterFunc calls f once after the duration d, without blocking the caller.
	AfterFunc func(d time.Duration, f func())
}

// Run prints the progress of a run, with the numbers and words of the plan's step table. Each step gets one line when
// it ends. Until then a terminal shows a line that is overwritten, and a log gets a line every 30 seconds.
// It is safe for concurrent use.
type Run struct {
	// IsScheduled selects the format for journald. It omits the steps that go as planned, wraps nothing, and holds
	// nothing back that a killed run would lose.
	IsScheduled bool

	mu    sync.Mutex
	clock Clock
	plan  *document.Plan
	out   stepWriter
	began time.Time

	running    []*stepProgress // in the order in which they started
	idle       *stepProgress   // tracks the progress of work between steps; it may be nil
	results    map[int]stepResult
	folds      []*similarStepGroup
	reportedAt time.Time // when the last step's line was written
	isTicking  bool

	hasAnnouncedPreparation bool
	// heldError is the error of the run's first failed step. The command reports it if the run ends there.
	heldError     string
	hasFailedStep bool
}

// stepResult is how a step has ended.
type stepResult string

const (
	resultDone        stepResult = "done"
	resultAlreadyDone stepResult = "already done"
	resultSkipped     stepResult = "skipped"
	resultFailed      stepResult = "failed"
	resultInterrupted stepResult = "interrupted"
	resultNotRun      stepResult = "not run"
)

func (r stepResult) isSuccess() bool { return r == resultDone || r == resultAlreadyDone }

// NewRun returns the view of a run of p that begins now.
func NewRun(s Screen, p *document.Plan, clock Clock) *Run {
	v, now := s.planView(p), clock.Now()
	r := &Run{clock: clock, plan: p, began: now, reportedAt: now, results: map[int]stepResult{}, folds: v.similarStepGroups()}
	r.out = newStepWriter(s, v.stepTitles(), r.folds)
	return r
}

// Summary returns how far the run has come, as in "23 of 25 steps done in 4 min 12 s, 1 failed, 1 not run".
func (r *Run) Summary() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	total := words.Count(len(r.out.titles), "step", "steps")
	done := r.count(resultDone, resultAlreadyDone)
	text := fmt.Sprintf("%d of %s done in %s", done, total, formatElapsed(r.clock.Now().Sub(r.began)))
	for _, result := range []stepResult{resultFailed, resultInterrupted, resultSkipped, resultNotRun} {
		if n := r.count(result); n > 0 {
			text += fmt.Sprintf(", %d %s", n, result)
		}
	}
	return text
}

// HasDoneAllSteps reports whether every step has succeeded.
func (r *Run) HasDoneAllSteps() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.count(resultDone, resultAlreadyDone) == len(r.out.titles)
}

// count returns the number of steps that have one of some results. A step without a result counts as not run.
func (r *Run) count(results ...stepResult) (n int) {
	for i := range r.out.titles {
		if slices.Contains(results, cmp.Or(r.results[i+1], resultNotRun)) {
			n++
		}
	}
	return n
}

// Event implements ports.Sink.
func (r *Run) Event(e ports.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.refresh()
	if e.Type != ports.StepProgress {
		r.idle = nil
	}
	switch e.Type {
	case ports.RunStarted:
		r.separate()
	case ports.RunResumed:
		r.resumed(e)
	case ports.StepStarted:
		r.releaseError()
		r.start(e.Step, r.clock.Now())
	case ports.StepProgress:
		r.progress(e)
	case ports.StepDone, ports.StepSkipped, ports.StepFailed:
		r.releaseError()
		r.stepEnded(e)
	case ports.Note:
		r.note(e)
	case ports.Interrupted:
		r.interrupted(e)
	case ports.RunDone:
		r.releaseError()
		r.stop(resultInterrupted)
		r.print(r.closingText(e))
	case ports.RunFailed:
		r.stop(resultFailed)
		r.reportBackupsNotRun()
		if r.out.lastWrittenStepNumber > 0 {
			r.separate()
		}
	}
}

// resumed reports the start of a later attempt.
func (r *Run) resumed(e ports.Event) {
	for _, number := range e.DoneSteps {
		r.results[number] = resultAlreadyDone
	}
	r.print(e.Text)
}

// separate writes an empty line between the run and the plan or the error.
func (r *Run) separate() {
	if !r.IsScheduled {
		r.out.screen.printf("\n")
	}
}

func (r *Run) start(number int, began time.Time) *stepProgress {
	r.running = slices.DeleteFunc(r.running, func(a *stepProgress) bool { return a.stepNumber == number })
	a := &stepProgress{stepNumber: number, began: began, loggedAt: began}
	if f := r.groupOfStep(number); f != nil { // many quick steps must not leave a log silent
		a.loggedAt, a.transfer, a.samples = r.reportedAt, f.lastStepProgress.transfer, f.lastStepProgress.samples
	}
	r.running = append(r.running, a)
	delete(r.results, number)
	if r.out.screen.Verbose && !r.out.screen.Live {
		r.out.writePermanentLine(number, "started", layout.Normal)
	}
	return a
}

// activityOf returns the running step with a number, or else the one that started last. It is nil if no step is running.
func (r *Run) activityOf(number int) *stepProgress {
	if len(r.running) == 0 {
		return nil
	}
	if at := slices.IndexFunc(r.running, func(a *stepProgress) bool { return a.stepNumber == number }); at >= 0 {
		return r.running[at]
	}
	return r.running[len(r.running)-1]
}

func (r *Run) progress(e ports.Event) {
	now, a := r.clock.Now(), r.activityOf(e.Step)
	if a == nil {
		if r.idle == nil {
			r.idle = &stepProgress{began: now, loggedAt: now}
		}
		a = r.idle
	}
	a.update(e, now)
	if a == r.idle {
		r.report(a, now)
	}
}

func (r *Run) stepEnded(e ports.Event) {
	step := lists.Find(r.plan.Steps, func(s document.Step) bool { return s.ID == e.Step })
	switch text := r.detailOf(e); {
	case e.Type == ports.StepFailed:
		r.end(e.Step, resultFailed)
		r.holdError(e.Error)
	case e.FailsRun && step.Kind == document.AwaitServices: // the run's error has the count of running services
		r.end(e.Step, resultFailed)
	case e.FailsRun:
		r.end(e.Step, resultFailed, text)
	case e.Omitted:
		r.end(e.Step, resultSkipped, text)
	case r.IsScheduled && step.Kind != document.Verify:
		r.end(e.Step, resultDone)
	case e.Type == ports.StepSkipped:
		r.end(e.Step, resultAlreadyDone, text)
	default:
		r.end(e.Step, resultDone, text)
	}
}

// end reports that a step has ended. Its remaining notes and the details follow its line.
func (r *Run) end(number int, result stepResult, details ...string) {
	now := r.clock.Now()
	ended := stepProgress{began: now}
	if at := slices.IndexFunc(r.running, func(a *stepProgress) bool { return a.stepNumber == number }); at >= 0 {
		ended = *r.running[at]
		r.running = slices.Delete(r.running, at, at+1)
	}
	r.results[number] = result
	details = lists.Filter(append(ended.pendingNotes, details...), func(text string) bool { return text != "" })
	f, took := r.groupOfStep(number), now.Sub(ended.began)
	if f != nil {
		f.lastStepProgress, f.totalDuration = ended, f.totalDuration+took
	}
	switch {
	case r.IsScheduled && result.isSuccess():
	case f != nil && result.isSuccess() && len(details) == 0:
		f.unreportedCount, f.unreportedDuration = f.unreportedCount+1, f.unreportedDuration+took
	default:
		r.writeResult(number, result, took)
	}
	r.print(details...)
	r.reportGroupIfComplete(f)
}

func (r *Run) writeResult(number int, result stepResult, took time.Duration) {
	switch result {
	case resultDone:
		r.out.writePermanentLine(number, "done in "+formatElapsed(took), layout.Good)
	case resultAlreadyDone:
		r.out.writePermanentLine(number, string(result), layout.Good)
	case resultSkipped, resultInterrupted, resultNotRun:
		r.out.writePermanentLine(number, string(result), layout.Warning)
	case resultFailed:
		r.reportAllGroups() // the failure may be the run's last line
		r.out.writePermanentLine(number, "failed after "+formatElapsed(took), layout.Danger)
	}
	r.reportedAt = r.clock.Now()
}

// stop ends the steps that are still running when the run ends.
func (r *Run) stop(result stepResult) {
	r.reportAllGroups()
	for len(r.running) > 0 {
		r.end(r.running[0].stepNumber, result)
	}
	r.heldError, r.hasFailedStep = "", false
}

// holdError keeps back the error of the first failed step. The error of a run describes only that failure, so the
// errors of later steps are written at once.
func (r *Run) holdError(text string) {
	if r.hasFailedStep || r.IsScheduled {
		r.print(text)
		return
	}
	r.heldError, r.hasFailedStep = text, true
}

// releaseError writes the held error, because the run continues.
func (r *Run) releaseError() {
	r.print(r.heldError)
	r.heldError = ""
}

func (r *Run) note(e ports.Event) {
	a, text := r.activityOf(e.Step), r.detailOf(e)
	isPreparation := text == "" && e.Text != "" && a == nil && r.out.lastWrittenStepNumber == 0
	switch {
	case isPreparation && !r.hasAnnouncedPreparation && !r.IsScheduled:
		r.hasAnnouncedPreparation = true
		r.print("Preparing the data before anything is stopped")
	case text == "":
	case a == nil || r.IsScheduled:
		r.print(text)
	default:
		a.addNote(text, r.clock.Now())
	}
}

// interrupted handles both the acknowledgement of an interrupt by a step, and the end of an interrupted run.
func (r *Run) interrupted(e ports.Event) {
	if isEndOfRun := e.Digest != ""; isEndOfRun {
		r.releaseError()
		r.stop(resultInterrupted) // the run's error has the same text as the event
		return
	}
	if a := r.activityOf(e.Step); a != nil {
		a.addNote(e.Text, r.clock.Now())
		r.writeNotes(a, r.clock.Now())
		return
	}
	r.print(e.Text)
}

// detailOf returns the text of an event. Only -verbose shows the clauses that merely confirm the step's action.
func (r *Run) detailOf(e ports.Event) string {
	if r.out.screen.Verbose {
		return e.Text
	}
	return strings.Join(slices.DeleteFunc(strings.Split(e.Text, "; "), e.Routine.Has), "; ")
}

// closingText returns what the end of a run adds to the lines of its steps.
func (r *Run) closingText(e ports.Event) string {
	first, rest, _ := strings.Cut(e.Text, ". ")
	if e.Routine.Has(first) && !r.IsScheduled {
		return rest
	}
	return words.Capital(e.Text)
}

// print writes texts as sentences, below the last step's line.
func (r *Run) print(texts ...string) {
	for _, text := range lists.Filter(texts, func(text string) bool { return text != "" }) {
		if r.IsScheduled {
			r.out.screen.printf("%s\n", asSentence(text))
		} else {
			r.out.writeDetail(asSentence(text))
		}
	}
}

// refresh redraws or erases the live lines, and keeps a timer going while a step is running.
func (r *Run) refresh() {
	if len(r.running) == 0 {
		if r.idle == nil {
			r.out.screen.LiveLines.erase()
		}
		return
	}
	if a := r.running[len(r.running)-1]; r.out.screen.Live {
		r.report(a, r.clock.Now())
	}
	if !r.isTicking {
		r.isTicking = true
		r.clock.AfterFunc(tickInterval, r.tick)
	}
}

// tick reports on the running steps, including those that send no events.
func (r *Run) tick() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isTicking = false
	if len(r.running) == 0 { // the live lines may belong to the next run by now
		return
	}
	defer r.refresh()
	now := r.clock.Now()
	for _, a := range r.running {
		a.sampleIfStalled(now)
		if len(a.pendingNotes) > 0 && now.Sub(a.oldestPendingNoteAt) >= noteDelay {
			r.writeNotes(a, now)
		}
		if !r.out.screen.Live {
			r.report(a, now)
		}
	}
}

// report redraws the live lines of a terminal, or writes a progress line to a log if one is due.
func (r *Run) report(a *stepProgress, now time.Time) {
	interval := logInterval
	if r.IsScheduled {
		interval = scheduledLogInterval
	}
	switch {
	case r.out.screen.Live:
		r.out.drawProgress(a.stepNumber, a.statusText(now))
	case now.Sub(a.loggedAt) >= interval:
		r.logStatus(a, now)
	}
}

// logStatus writes a permanent progress line. It omits the reason for a wait, which the run's error reports if the wait
// fails.
func (r *Run) logStatus(a *stepProgress, now time.Time) {
	status, _, _ := strings.Cut(a.statusText(now), "; ")
	a.loggedAt, r.reportedAt = now, now
	r.out.writePermanentLine(a.stepNumber, status, layout.Normal)
}

// writeNotes writes the notes of a step that is still running, below a line that names the step.
func (r *Run) writeNotes(a *stepProgress, now time.Time) {
	if r.out.lastWrittenStepNumber != a.stepNumber {
		r.logStatus(a, now)
	}
	r.print(a.pendingNotes...)
	a.pendingNotes = nil
}
