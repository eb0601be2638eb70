package state

import "strings"

// Releases up to 0d3a156c stored the facts in this file only as sentences. The texts here are therefore part of the
// stored format, and must never change.

// drillSuspicionPrefix and checkSuspicionPrefix are the prefixes of the reasons that Drill.Doubt returns. In a signed
// manifest, nothing else shows that a reason in Backup.Suspect comes from a drill or a check.
const drillSuspicionPrefix, checkSuspicionPrefix = "in a drill on ", "in a check on "

// UndoneRollback returns the ID of the rollback that restoring the pinned backup would undo, or "" if the backup is
// pinned for another reason.
func (p Pin) UndoneRollback() string {
	if id, isReleased := strings.CutPrefix(p.Reason, "undoes the rollback "); isReleased && p.Undoes == "" {
		return id
	}
	return p.Undoes
}

// IsPostponed reports whether the drill was put off because other drills had used up the day's time. The application
// keeps its place in the queue.
func (p Proof) IsPostponed() bool {
	return p.Postponed || p.Reason == "the day's time for drills was over"
}

// IsIncomplete reports whether the drill started nothing, because a part of the application is not in the backup.
func (p Proof) IsIncomplete() bool {
	return p.Incomplete || strings.HasPrefix(p.Reason, "the backup lacks ")
}
