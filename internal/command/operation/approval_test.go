package operation

import (
	"io"
	"strings"
	"testing"

	"github.com/requeen/requeen/plan"
)

// Nobody is asked where nobody can answer, or nobody is to be asked: the error says
// which, and how it is done without a question.
func TestNobodyIsAsked(t *testing.T) {
	p := &plan.Plan{Cluster: "prod", Steps: []plan.Step{{ID: 1, Kind: plan.Stop, Node: "m1", Risk: plan.Interrupts}}}
	s := newSession(io.Discard, io.Discard)
	s.In = strings.NewReader("yes\n")
	for questions, why := range map[bool]string{false: "-input=false is set", true: "not a terminal"} {
		s.NoInput, s.AutoApprove = !questions, false
		_, err := s.ask(ApplyOptions{}, p)
		if err == nil || !strings.Contains(err.Error(), why) || !strings.Contains(err.Error(), "-auto-approve") {
			t.Errorf("questions %t: %v", questions, err)
		}
		s.AutoApprove = true
		if _, err := s.ask(ApplyOptions{}, p); err != nil {
			t.Errorf("-auto-approve: %v", err)
		}
	}
	s.NoInput, s.AutoApprove = false, false
	t.Setenv("RQ_INPUT", "0")
	if _, err := s.ask(ApplyOptions{}, p); err == nil || !strings.Contains(err.Error(), "RQ_INPUT=0 is set") {
		t.Errorf("RQ_INPUT=0: %v", err)
	}
}
