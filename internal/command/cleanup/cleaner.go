// Package cleanup implements the host cleanup command. It lists what restores have set aside, asks for approval,
// acquires the locks, observes the hosts again, and deletes whatever is still safe to delete.
package cleanup

import (
	"context"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/command/operation/observation"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
)

// Cleaner deletes the directories and containers that restores and recoveries have left on hosts.
type Cleaner struct {
	*workspace.Workspace
	observer *observation.Observer
}

// New returns the Cleaner of a workspace.
func New(ws *workspace.Workspace) *Cleaner {
	return &Cleaner{Workspace: ws, observer: observation.NewObserver(ws)}
}

// observeWithVolumeHolders observes the cluster, including the containers with which recoveries protect volumes.
func (s *Cleaner) observeWithVolumeHolders(ctx context.Context) (*state.State, error) {
	return s.observer.Observe(ctx, observe.Options{VolumeHolders: true})
}

// checkNoInterruptedRun returns an error while a run on this machine is unfinished, because that run may still need the
// data that it set aside.
func (s *Cleaner) checkNoInterruptedRun() error {
	runs, err := s.InterruptedRuns()
	if err != nil || len(runs) == 0 {
		return err
	}
	row, _ := diag.Lookup(diag.UnfinishedRun)
	return diag.Diagnostic{Severity: diag.Error, Code: diag.UnfinishedRun, Summary: row.Title,
		Detail: "The run may still need what it set aside, so nothing was deleted. Its journal is in " +
			runs[0].Dir + ".",
		Remedy: workspace.InterruptedRunRemedy}
}
