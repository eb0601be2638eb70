package backup

import (
	"cmp"
	"slices"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/cluster/lineage"
	"github.com/requeen/requeen/plan/document"
)

// markForks marks the copies whose hosts do not continue what is stored of them, unless the run accepts or has restored
// them. Only the plan knows the stored WAL, and only the run's observation what has happened since a saved plan was made.
func (t *managerBackupTask) markForks(list []ports.StoredData) {
	if t.Step.IsForUndo() {
		return
	}
	planned, continuity := t.plannedSources(), lineage.NewContinuity(t.LatestObservation, t.Clock.Now())
	for i := range list {
		d := &list[i].Data
		isRestored := slices.ContainsFunc(t.Plan.Steps, func(s document.Step) bool {
			return s.ID < t.Step.ID && s.RestoresWhole(d.ID())
		})
		fork := cmp.Or(planned[d.ID()].Fork, continuity.ForkOf(d.Node, d.ID()))
		if !d.IsOnHostDisk() {
			continue
		}
		d.ForksEndedAt = continuity.ForksEndedAt(d.Node, d.ID())
		switch {
		case fork == nil:
		case isRestored:
			d.ForksEndedAt = t.Clock.Now().UTC()
		case t.Request.Approval.AcceptsFork(d.Node):
			d.IsAccepted, d.HasAcceptedFork, d.ForksEndedAt = true, true, t.Clock.Now().UTC()
		default:
			d.Fork = fork
		}
	}
}

// noteUnrecorded reports a host that has not taken the record of the backup.
func (t *managerBackupTask) noteUnrecorded(problem error) { t.Note(t.Step, "%v", problem) }
