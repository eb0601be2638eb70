package state

import (
	"slices"
	"testing"
)

func TestReleasedSentencesKeepTheirMeaning(t *testing.T) {
	for pin, want := range map[Pin]string{{Reason: "undoes the rollback r1"}: "r1", {Reason: "other words", Undoes: "r2"}: "r2", {Reason: "audit"}: ""} {
		b := Backup{Pinned: &pin}
		if b.Migrate(); b.Pinned.Undoes != want {
			t.Errorf("%+v does not undo %q", b.Pinned, want)
		}
	}
	postponed := Proof{Reason: "the day's time for drills was over"}.Migrated()
	incomplete := Proof{Reason: "the backup lacks volume.db"}.Migrated()
	if !postponed.Postponed || postponed.Incomplete || !incomplete.Incomplete || incomplete.Postponed {
		t.Error("a released result of a drill is misread")
	}
	b := Backup{Suspect: []string{"in a drill on w1 it did not come back whole: x", "it has no services", "in a check on m1 it was damaged: y"}}
	if b.Drilled(Drill{Node: "w1"}); !slices.Equal(b.Suspect, []string{"it has no services"}) {
		t.Errorf("after a whole drill: %q", b.Suspect)
	}
}
