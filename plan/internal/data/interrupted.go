package data

import (
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan/document"
)

// StepsDoneEarlier returns the steps by which an interrupted run has restored the sources of r. Each source must have its
// host's record.
func (p *Planner) StepsDoneEarlier(r Restore) (steps []document.Step) {
	for _, d := range r.Sources {
		held, to := d.BackupRecord, d.Destination
		payload := document.DataRestore{
			ID: r.ID, Backup: backupActuallyStoringSource(r.From.Backup, held).ID,
			Kind: to.Kind, Name: to.Name, Volume: to.Volume, Path: to.Path,
			Inside: held.Inside, Outer: held.OuterPath(), Nested: held.NestedPaths(),
			Replace: r.ReplacesExistingData, Gone: cluster.HostRestoreOf(p.Cluster.Membership.Nodes, r.ID, held.ID()).WasEmpty,
		}
		if !d.IsDump() {
			payload.Replays = p.replaysFor(r, d)
		}
		steps = append(steps, document.Step{Kind: document.RestoreVolume, Risk: document.Safe, Node: to.Node, DataRestore: &payload})
	}
	return steps
}
