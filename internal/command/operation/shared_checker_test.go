package operation

import (
	"io"
	"testing"

	"github.com/requeen/requeen/internal/report/advice"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/testing/plantest"
)

func TestVerdictsShareACheckerUntilTheirInputChanges(t *testing.T) {
	in := plantest.Given(t, plantest.DataRestoreCases()[0])
	s := newSession(io.Discard, io.Discard)
	s.cfg, s.inventoried = in.Config, in.State
	checker := func() *advice.Checker {
		s.Outcome().Verdict()
		return s.checkers.last
	}
	first := checker()
	if first == nil || checker() != first {
		t.Error("a second verdict plans the same restores again")
	}
	s.made = []state.Backup{plantest.Aged(0)}
	second := checker()
	if second == first {
		t.Error("the checker does not know the new backup")
	}
	if s.inventoried = new(*in.State); checker() == second {
		t.Error("the checker does not know the new observation")
	}
}
