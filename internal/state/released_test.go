package state

import (
	"slices"
	"testing"
)

func TestReleasedSentencesKeepTheirMeaning(t *testing.T) {
	for pin, want := range map[Pin]string{{Reason: "undoes the rollback r1"}: "r1", {Reason: "other words", Undoes: "r2"}: "r2", {Reason: "audit"}: ""} {
		if have := pin.UndoneRollback(); have != want {
			t.Errorf("%+v undoes %q, want %q", pin, have, want)
		}
	}
	postponed, incomplete := Proof{Reason: "the day's time for drills was over"}, Proof{Reason: "the backup lacks volume.db"}
	if !postponed.IsPostponed() || postponed.IsIncomplete() || !incomplete.IsIncomplete() || incomplete.IsPostponed() {
		t.Error("a released result of a drill is misread")
	}
	b := Backup{Suspect: []string{"in a drill on w1 it did not come back whole: x", "it has no services", "in a check on m1 it was damaged: y"}}
	if b.Drilled(Drill{Node: "w1"}); !slices.Equal(b.Suspect, []string{"it has no services"}) {
		t.Errorf("after a whole drill: %q", b.Suspect)
	}
}
