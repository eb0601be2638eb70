package view

import (
	"fmt"
	"slices"
	"time"

	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/output/layout"
	"github.com/requeen/requeen/plan"
)

// foldedSteps tracks a group of similar steps that share one row of the plan's table. During the run, the steps that
// finish with nothing to report also share one line.
type foldedSteps struct {
	stepTitle
	numbers []int // the numbers of the steps in the group

	unreportedCount    int           // the number of finished steps that have no line yet
	unreportedDuration time.Duration // the total duration of the unreported steps
	previous           activity      // the progress of the last finished step, whose transfer the next step continues
}

// folds returns a foldedSteps value for each row of the plan's table that stands for several steps.
func (v planView) folds() (folds []*foldedSteps) {
	for _, group := range v.stepGroups() {
		if len(group) > 1 && !group[0].Maintains() { // A maintenance finishes one node before it begins the next.
			numbers := lists.Map(group, func(s plan.Step) int { return s.ID })
			folds = append(folds, &foldedSteps{stepTitle: v.groupTitle(group).printable(), numbers: numbers})
		}
	}
	return folds
}

// foldOf returns the fold that contains a step, or nil.
func (r *Run) foldOf(number int) *foldedSteps {
	return lists.Find(r.folds, func(f *foldedSteps) bool { return slices.Contains(f.numbers, number) })
}

// reportFoldIfComplete writes the line of a fold once all of its steps have ended. f may be nil.
func (r *Run) reportFoldIfComplete(f *foldedSteps) {
	if f != nil && !slices.ContainsFunc(f.numbers, func(number int) bool { return r.results[number] == "" }) {
		r.reportFold(f)
	}
}

// reportFolds writes the lines of all folds, including those whose steps have not all ended.
func (r *Run) reportFolds() {
	for _, f := range r.folds {
		r.reportFold(f)
	}
}

// reportFold writes one line for the finished steps of a fold that have no line yet, if there are any.
func (r *Run) reportFold(f *foldedSteps) {
	if f.unreportedCount == 0 {
		return
	}
	title, count := f.stepTitle, fmt.Sprint(len(f.numbers))
	if f.unreportedCount < len(f.numbers) {
		count = fmt.Sprintf("%d of %d", f.unreportedCount, len(f.numbers))
	}
	title.action += " (" + count + " steps)"
	r.out.writeTitledLine(f.numbers[0], title, "done in "+formatElapsed(f.unreportedDuration), layout.Good)
	r.reportedAt = r.clock.Now()
	f.unreportedCount, f.unreportedDuration = 0, 0
}
