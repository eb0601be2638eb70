package view

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan/document"
)

// similarStepGroup tracks a group of similar steps that share one row of the plan's table. During the run, the steps that
// finish with nothing to report also share one line.
type similarStepGroup struct {
	stepTitle
	stepNumbers []int // the numbers of the steps in the group

	unreportedCount    int           // the number of finished steps that have no line yet
	unreportedDuration time.Duration // the total duration of the unreported steps
	totalDuration      time.Duration // the total duration of all steps that have ended
	lastStepProgress   stepProgress  // the progress of the last finished step, whose transfer the next step continues
}

// similarStepGroups returns a similarStepGroup value for each row of the plan's table that stands for several steps.
func (v planView) similarStepGroups() (folds []*similarStepGroup) {
	for _, group := range v.stepsGroupedByRow() {
		if len(group) > 1 && !group[0].Maintains() { // A maintenance finishes one node before it begins the next.
			numbers := lists.Map(group, func(s document.Step) int { return s.ID })
			folds = append(folds, &similarStepGroup{stepTitle: v.groupTitle(group).printable(), stepNumbers: numbers})
		}
	}
	return folds
}

// groupOfStep returns the fold that contains a step, or nil.
func (r *Run) groupOfStep(number int) *similarStepGroup {
	return lists.Find(r.folds, func(f *similarStepGroup) bool { return slices.Contains(f.stepNumbers, number) })
}

// reportGroupIfComplete writes the line of a fold once all of its steps have ended. f may be nil.
func (r *Run) reportGroupIfComplete(f *similarStepGroup) {
	if f != nil && !slices.ContainsFunc(f.stepNumbers, func(number int) bool { return r.results[number] == "" }) {
		r.reportFinishedStepsOfGroup(f)
	}
}

// reportAllGroups writes the lines of all folds, including those whose steps have not all ended.
func (r *Run) reportAllGroups() {
	for _, f := range r.folds {
		r.reportFinishedStepsOfGroup(f)
	}
}

// reportFinishedStepsOfGroup writes one line for the finished steps of a group that have no line yet, if there are any.
// If all steps have succeeded, the line stands for the whole group, as in the plan.
func (r *Run) reportFinishedStepsOfGroup(f *similarStepGroup) {
	if f.unreportedCount == 0 {
		return
	}
	title, count, took := f.stepTitle, fmt.Sprint(len(f.stepNumbers)), f.totalDuration
	if slices.ContainsFunc(f.stepNumbers, func(number int) bool { return !r.results[number].isSuccess() }) {
		count, took = fmt.Sprintf("%d of %d", f.unreportedCount, len(f.stepNumbers)), f.unreportedDuration
	}
	title.action += " (" + count + " steps)"
	r.out.writePermanentLineWithTitle(f.stepNumbers[0], title, "done in "+formatElapsed(took), layout.Good)
	r.reportedAt = r.clock.Now()
	f.unreportedCount, f.unreportedDuration = 0, 0
}
