package view

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan/document"
)

// PostPlanStepProgress shows the progress of a backup or of the installation of schedules that follows a plan's own steps. That
// work gets its own plan only when it starts, and the whole run of that plan appears as one step. The backup
// that precedes a risky plan is shown in the same way.
type PostPlanStepProgress struct {
	run    *Run
	number int
	began  time.Time
}

// BeginSafetyBackup begins a step that shows a backup of a block before a plan's steps. It has no number, because the
// plan's table does not list it.
func BeginSafetyBackup(s Screen, block string, clock Clock) *PostPlanStepProgress {
	r := NewRun(s, &document.Plan{}, clock)
	r.out = newStepWriter(s, []stepTitle{{action: "make " + describeBackupBlocks([]string{block})}}, nil)
	r.out.isUnnumbered = true
	return &PostPlanStepProgress{run: r, number: 1, began: r.began}
}

// reportBackupsNotRun writes a line for each later backup, if a run has failed although it has reached its last step.
func (r *Run) reportBackupsNotRun() {
	if hasReachedLastStep := r.results[len(r.plan.Steps)] != "" && r.out.lastWrittenStepNumber > 0; !hasReachedLastStep {
		return
	}
	for _, s := range postPlanSteps(r.plan) {
		if s.kind == postPlanBackup && r.results[s.number] == "" {
			r.end(s.number, resultNotRun)
		}
	}
}

// BeginBackupStep begins the step that makes a backup of a block. It returns nil if the plan lists no such step.
func (r *Run) BeginBackupStep(block string) *PostPlanStepProgress {
	return r.beginPostPlanStep(func(s postPlanStep) bool {
		return s.kind == postPlanBackup && slices.Contains(s.backupBlockNames, block)
	})
}

// BeginScheduleStep begins the step that installs the schedules. It returns nil if the plan lists no such step.
func (r *Run) BeginScheduleStep() *PostPlanStepProgress {
	return r.beginPostPlanStep(func(s postPlanStep) bool { return s.kind == postPlanSchedule })
}

// beginPostPlanStep begins the first later step that matches, and reports the later steps before it as skipped if they have
// not run. It returns nil if no step matches, or if r is nil.
func (r *Run) beginPostPlanStep(matches func(postPlanStep) bool) *PostPlanStepProgress {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	steps := postPlanSteps(r.plan)
	at := slices.IndexFunc(steps, matches)
	if at < 0 {
		return nil
	}
	for _, earlier := range steps[:at] {
		if r.results[earlier.number] == "" {
			r.end(earlier.number, resultSkipped)
		}
	}
	if at > 0 && r.results[steps[at-1].number] == resultDone { // the previous backup's verdict was printed below its line
		r.separate()
	}
	return &PostPlanStepProgress{run: r, number: steps[at].number, began: r.clock.Now()}
}

// EventHandler returns the function that shows the events of the step's own plan.
func (s *PostPlanStepProgress) EventHandler(p *document.Plan) func(ports.Event) {
	r := s.run
	titles := r.out.screen.planView(p).stepTitles()
	return func(e ports.Event) {
		r.mu.Lock()
		defer r.mu.Unlock()
		defer r.refresh()
		a := r.activityOf(s.number)
		if a == nil {
			a = r.start(s.number, s.began)
		}
		switch now := r.clock.Now(); e.Type {
		case ports.RunStarted, ports.RunResumed:
		case ports.StepStarted:
			r.releaseError()
			a.currentWorkText, a.transfer = titles[e.Step-1].nodes+": "+titles[e.Step-1].action, nil
		case ports.StepProgress:
			a.update(e, now)
		case ports.StepDone, ports.StepSkipped:
			a.currentWorkText, a.transfer = "", nil
			r.note(e)
		case ports.Note:
			r.note(e)
		case ports.StepFailed:
			r.holdError(e.Error)
		case ports.Interrupted:
			r.interrupted(e)
		case ports.RunDone:
			r.end(s.number, resultDone, r.closingText(e))
		case ports.RunFailed:
			r.stop(resultFailed)
		}
	}
}

// End reports the step's result, unless the run of its plan has already done so. A nil ShownAsLaterStep reports nothing.
func (s *PostPlanStepProgress) End(err error) {
	if s == nil {
		return
	}
	r := s.run
	r.mu.Lock()
	defer r.mu.Unlock()
	switch shown := r.results[s.number]; {
	case shown == resultFailed || shown == resultInterrupted:
	case errors.Is(err, context.Canceled):
		r.end(s.number, resultInterrupted)
	case err != nil:
		r.running = []*stepProgress{{stepNumber: s.number, began: s.began}}
		r.end(s.number, resultFailed)
	case shown == "":
		r.end(s.number, resultAlreadyDone)
	}
}
