package apply

import (
	"slices"

	"github.com/requeen/requeen/internal/diag"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan"
)

// Accepts reports whether the approval covers the suspect copy of a source that was reported last. RQ191:SOURCE
// covers that source. A code without a source covers each one that was reported, and no other.
func (a Approval) Accepts(source string) bool {
	return slices.ContainsFunc(a.Codes, func(code string) bool {
		return code == diag.DataShrunk+":"+source || code == diag.DataShrunk || code == diag.SuspectBackup
	})
}

// acceptedCopy returns the suspect copy before a new one, if the run's approval covers it.
func (t *task) acceptedCopy(b state.Backup, d state.BackupData) *state.BackupData {
	if d.Missing || !t.req.Approval.Accepts(d.ID()) {
		return nil
	}
	if last := plan.NewestWith(t.seen, b, d.ID()); last != nil && last.Holds(d.ID()) && last.Source(d.ID()).IsSuspect() {
		return last.Source(d.ID())
	}
	return nil
}
