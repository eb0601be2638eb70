package document

import (
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/rules/health"
	"github.com/requeen/requeen/internal/rules/outcome"
	"github.com/requeen/requeen/internal/state"
)

// Trouble is a current problem of a service or a standalone container.
type Trouble struct {
	Name string `json:"name"`           // Name is the name of the service or container.
	Node string `json:"node,omitempty"` // Node is the node of a standalone container. It is absent for a service.
	// State is waits, update_stuck, short, crashes, given_up, stopped, starting, differs or without_data.
	State string `json:"state"`
	Code  string `json:"code"` // Code is the problem's RQ code.
	// Text describes the problem in sentences. The first sentence omits its subject, which is Name.
	Text   string `json:"text"`
	Remedy string `json:"remedy,omitempty"` // Remedy explains how to fix the problem, and ends with the command to run.
	// IfDisposable explains how to mark the service's missing data as disposable.
	IfDisposable string `json:"if_disposable,omitempty"`
	// GiveUp is the command that deliberately accepts the problem. It is set only if the problem fails an apply.
	GiveUp string `json:"give_up,omitempty"`
	// HasCrashed reports that recent tasks have failed, or that an update has not completed.
	HasCrashed bool `json:"has_crashed,omitempty"`
	// Fails reports that an apply exits with status 1 because of the problem. In a plan, it is absent if a step is
	// expected to fix the problem.
	Fails bool `json:"fails,omitempty"`
}

// IsTrouble reports whether a health finding should be shown as a problem. A task that is starting counts only if an
// earlier run left a pending check for it, or if it takes long.
func IsTrouble(f health.Finding) bool {
	isTransient := f.State == health.Starting && !f.IsLasting || f.IsInOtherHands
	if f.Fails() {
		return true
	}
	return f.Blame() != health.Nobody && f.State != health.Idle && !isTransient
}

// TroubleOf converts a health finding to the Trouble that plans and the end of a run show.
func TroubleOf(f health.Finding) Trouble {
	t := Trouble{
		Name:   health.Finding{Name: f.Name}.Subject(),
		Node:   f.Node,
		State:  string(f.State),
		Code:   diag.ServiceWontRun,
		Text:   f.Text(),
		Remedy: f.Remedy,
		Fails:  f.Fails(),
	}
	switch {
	case f.State == health.WithoutData:
		t.Code, t.IfDisposable = diag.DataLeftBehind, state.DeclareDisposableAdvice(f.Data...)
	case f.State == health.Waits, f.Fails() && f.Debt.MayWait && f.Unplaced > 0:
		t.Code = diag.ServiceWaits
	case f.Fails():
		t.Code = diag.ServicesDown
	}
	if t.Fails {
		t.GiveUp = f.GiveUp
	}
	return t
}

// OpenGoals returns the unmet goals that fail an apply regardless of the applications' state. Goals about a service's
// data and about the state record are left out, because they are judged after the steps.
func (p *Plan) OpenGoals() []cluster.Unmet { return outcome.GoalsThatFailApply(p.Unmet) }

// WillFail reports whether applying the plan is certain to exit with status 1 even if all its steps succeed.
func (p *Plan) WillFail() bool { return p.ExpectedResultIfStepsSucceed().Fails() }

// AnyFails reports whether any problem in list fails an apply.
func AnyFails(list []Trouble) bool {
	return slices.ContainsFunc(list, func(t Trouble) bool { return t.Fails })
}

// TroubleWords returns a clause that names the services and containers in list, and summarises what is wrong with them.
func TroubleWords(list []Trouble) string {
	names := words.Few(lists.Map(list, func(t Trouble) string { return t.Name }), 4)
	if !slices.ContainsFunc(list, func(t Trouble) bool { return t.State != string(health.Waits) || t.Fails }) {
		return names + words.Plural(len(list), " waits", " wait") + " for a drained node"
	}
	return names + words.Plural(len(list), " does not run as it should", " do not run as they should")
}
