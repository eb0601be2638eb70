package verdict_test

import (
	"testing"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

func TestAWarningIsSentOnce(t *testing.T) {
	night := verdict.Night{Warnings: []state.Problem{{Text: "A deployment can ruin db. It starts first.", Remedy: "Stop first."}}}
	first := night.News(verdict.History{})
	if title, _ := first.Message(); !first.IsDue || !night.IsWhole() || title != "A deployment can ruin db" {
		t.Errorf("due %v, whole %v, title %q", first.IsDue, night.IsWhole(), title)
	}
	if !night.News(first.Undelivered(verdict.History{})).IsDue {
		t.Error("a warning that reached nobody is not sent again")
	}
	if without := (verdict.Night{}).News(first.After); without.IsDue || night.News(without.After).IsDue {
		t.Error("a second message is due")
	}
}
