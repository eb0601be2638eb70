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

// Trouble is a service, or a container outside the swarm, that is not as it should be.
type Trouble struct {
	Name string `json:"name"`           // of the service or container
	Node string `json:"node,omitempty"` // of a container
	// State is waits, update_stuck, short, crashes, given_up, stopped, starting, differs or without_data.
	State  string `json:"state"`
	Code   string `json:"code"`             // an RQ code
	Text   string `json:"text"`             // in sentences, the first without its subject
	Remedy string `json:"remedy,omitempty"` // ends with the thing to type
	// IfDisposable says how to mark the data that a service runs without as disposable.
	IfDisposable string `json:"if_disposable,omitempty"`
	// GiveUp is the command that gives it up on purpose, where it fails an apply.
	GiveUp string `json:"give_up,omitempty"`
	// HasCrashed reports that recent tasks have failed, or that an update has not completed.
	HasCrashed bool `json:"has_crashed,omitempty"`
	// Fails reports that an apply ends with status 1 for it. In a plan, it is absent if a step is to end the trouble.
	Fails bool `json:"fails,omitempty"`
}

// IsTrouble reports whether a finding is worth a line. A task that is starting is so only if it is owed, or takes long.
func IsTrouble(f health.Finding) bool {
	isPassing := f.State == health.Starting && !f.IsLasting || f.IsInOtherHands
	return f.Fails() || f.Blame() != health.Nobody && f.State != health.Idle && !isPassing
}

// TroubleOf returns a finding as plans and the end of a run show it.
func TroubleOf(f health.Finding) Trouble {
	t := Trouble{Name: health.Finding{Name: f.Name}.Subject(), Node: f.Node, State: string(f.State), Code: diag.ServiceWontRun, Text: f.Text(), Remedy: f.Remedy, Fails: f.Fails()}
	switch {
	case f.State == health.WithoutData:
		t.Code, t.IfDisposable = diag.DataLeftBehind, state.DisposableAdvice(f.Data...)
	case f.State == health.Waits || f.Fails() && f.Debt.MayWait && f.Unplaced > 0:
		t.Code = diag.ServiceWaits
	case f.Fails():
		t.Code = diag.ServicesDown
	}
	if t.Fails {
		t.GiveUp = f.GiveUp
	}
	return t
}

// OpenGoals returns the unmet goals for which an apply fails whatever the applications do. Whether a service has its
// data, and whether the state record is usable, is judged after the steps.
func (p *Plan) OpenGoals() []cluster.Unmet { return outcome.OpenGoals(p.Unmet) }

// WillFail reports whether an apply of the plan ends with status 1, even if all its steps succeed.
func (p *Plan) WillFail() bool { return p.ExpectedResult().Fails() }

// AnyFails reports whether an apply fails for one of some troubles.
func AnyFails(list []Trouble) bool {
	return slices.ContainsFunc(list, func(t Trouble) bool { return t.Fails })
}

// TroubleWords names some troubles in a clause.
func TroubleWords(list []Trouble) string {
	names := words.Few(lists.Map(list, func(t Trouble) string { return t.Name }), 4)
	if !slices.ContainsFunc(list, func(t Trouble) bool { return t.State != string(health.Waits) || t.Fails }) {
		return names + words.Plural(len(list), " waits", " wait") + " for a drained node"
	}
	return names + words.Plural(len(list), " does not run as it should", " do not run as they should")
}
