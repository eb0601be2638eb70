package state

import "strings"

// Releases up to 0d3a156c stored only a sentence for these facts. The words in this file never change.

// Each Doubt of a drill begins with one of these. Signed manifests have no other mark for it.
const drillDoubt, checkDoubt = "in a drill on ", "in a check on "

// UndoneRollback returns the ID of the rollback that the pinned backup undoes, or "".
func (p Pin) UndoneRollback() string {
	if id, isReleased := strings.CutPrefix(p.Reason, "undoes the rollback "); isReleased && p.Undoes == "" {
		return id
	}
	return p.Undoes
}

// IsPostponed reports whether other drills had left too little time. The application keeps its turn.
func (p Proof) IsPostponed() bool {
	return p.Postponed || p.Reason == "the day's time for drills was over"
}

// IsIncomplete reports whether the drill started nothing, because a part is not in the backup.
func (p Proof) IsIncomplete() bool {
	return p.Incomplete || strings.HasPrefix(p.Reason, "the backup lacks ")
}
