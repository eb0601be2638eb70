package verdict_test

import (
	"testing"

	"github.com/requeen/requeen/internal/rules/verdict"
	"github.com/requeen/requeen/internal/state"
)

func TestAWarningIsSentOnce(t *testing.T) {
	night := verdict.BackupRunResult{OneTimeWarnings: []state.Problem{{Text: "A deployment can corrupt db. It starts first.", Remedy: "Stop first."}}}
	first := night.CompareWithHistory(verdict.History{})
	if title, _ := first.TitleAndBody(); !first.IsDue || !night.ShouldSendHeartbeat() || title != "A deployment can corrupt db" {
		t.Errorf("due %v, whole %v, title %q", first.IsDue, night.ShouldSendHeartbeat(), title)
	}
	if !night.CompareWithHistory(first.HistoryIfUndelivered(verdict.History{})).IsDue {
		t.Error("a warning that reached nobody is not sent again")
	}
	if without := (verdict.BackupRunResult{}).CompareWithHistory(first.NextHistory); without.IsDue || night.CompareWithHistory(without.NextHistory).IsDue {
		t.Error("a second message is due")
	}
}
