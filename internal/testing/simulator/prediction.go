package simulator

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/output/view"
	"github.com/requeen/requeen/plan/document"
)

// prediction is what the last line of plan -json says about the result of the apply.
type prediction struct {
	WillFail bool `json:"will_fail"`
	// DependsOn names the services whose behaviour may lead to the other result.
	DependsOn []string `json:"result_depends_on"`
}

func (r *Run) predictionOf(p *document.Plan) (predicted prediction) {
	lines := view.PlanLines(p, "")
	summary, err := json.Marshal(lines[len(lines)-1])
	r.must(err)
	r.must(json.Unmarshal(summary, &predicted))
	return predicted
}

// checkPrediction checks that an apply has ended as its plan said, if nothing has happened in between. An apply that
// has got further approvals, or has first finished another run, is compared with the plan that it has printed itself.
func (r *Run) checkPrediction(saved *savedPlan, hasPlannedAgain bool, result Result) {
	isUndisturbed := result.Hit == "" && saved.changesBefore == r.changes && !r.hampersMaintenance(saved.Plan)
	if !isUndisturbed {
		return
	}
	p := saved.Plan
	if hasPlannedAgain {
		printed := r.printedPlans()
		if len(printed) == 0 {
			return
		}
		p = printed[len(printed)-1]
	}
	predicted, hasFailed := r.predictionOf(p), result.Status != 0
	switch {
	case hasPlannedAgain && strings.Contains(result.Stderr, "["+diag.PlanStale+"]"): // the end of the other run has moved a task
	case len(predicted.DependsOn) > 0 && len(r.harms) == 0 && len(saved.flags) == 0:
		r.noteWrongPrediction(predicted.DependsOn[0], "uncertain", "the plan is unsure of its result after harmless events")
	case len(predicted.DependsOn) == 0 && predicted.WillFail != hasFailed:
		r.noteWrongPrediction(result.Stderr, codePattern.FindString(result.Stderr),
			fmt.Sprintf("the plan has will_fail=%t, and its apply exits %d: %s", predicted.WillFail, result.Status, result.Stderr))
	}
}

// noteWrongPrediction keeps the first violation for the end of the script, so that it hides no graver one.
func (r *Run) noteWrongPrediction(about, cause, text string) {
	if r.wrongPrediction != nil {
		return
	}
	r.wrongPrediction = &Violation{Invariant: WrongPrediction, Cause: cause, Text: text}
	if s := r.mentionedIn(about); s != nil {
		r.wrongPrediction.Kind = s.kind
	}
	r.log("!!! " + r.wrongPrediction.Error())
}

// predictionError returns the first wrong prediction so far, or nil.
func (r *Run) predictionError() error {
	if r.wrongPrediction == nil {
		return nil
	}
	return r.wrongPrediction
}
