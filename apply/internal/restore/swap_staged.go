package restore

import (
	"context"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/plan/document"
)

// maxSwappedAtOnce is the number of sources in one swap. All of them are arguments of one command.
const maxSwappedAtOnce = 32

// swapStagedData swaps in the staged data of the step, together with that of the steps which follow it directly, so that the
// outage does not grow by their round trips. A step whose data it leaves out restores that by itself.
func (t *task) swapStagedData(ctx context.Context) error {
	if !t.runner.stagedStepIDs[t.Step.ID] {
		return nil
	}
	tasks := []*task{t}
	for _, s := range t.Plan.Steps[t.Step.ID:] {
		if s.Kind != document.RestoreVolume || s.DataRestore.ID != t.Step.DataRestore.ID || len(tasks) == maxSwappedAtOnce {
			break
		}
		if !t.WillRun(s) || t.runner.isSkippedAfterFailure(s) {
			continue
		}
		// The step's guard has just checked the swarm and the restore, which leaves each other step's own host.
		next := t.runner.task(s)
		if !t.runner.stagedStepIDs[s.ID] || t.IsUnreachable(s.Node) || len(next.DetectMachineChange()) > 0 {
			break
		}
		tasks = append(tasks, next)
	}
	var requests []ports.DataRestore
	for _, each := range tasks {
		delete(t.runner.stagedStepIDs, each.Step.ID)
		d := each.restoreRequest()
		d.Replacing = func() error {
			if err := each.JournalStepIntent(true); err != nil {
				return err
			}
			return each.journalDataReplacementStart()
		}
		requests = append(requests, d)
	}
	results, err := t.runner.Recoverer.SwapStaged(ctx, requests)
	if err != nil {
		return err
	}
	for i, result := range results {
		if result.Place != "" && result.Err == nil {
			t.runner.batchResultsByStepID[tasks[i].Step.ID] = result.DataRestored
		}
	}
	return results[0].Err
}
