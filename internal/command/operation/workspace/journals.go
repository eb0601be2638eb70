package workspace

import (
	"encoding/json"
	"fmt"
	"os"

	"github.com/requeen/requeen/apply"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/command/operation/asked"
	"github.com/requeen/requeen/internal/runfiles/planfile"
	"github.com/requeen/requeen/plan/document"
)

// InterruptedRun is a run that was started on this machine, and whose journal is still open.
type InterruptedRun struct {
	apply.Journal
	Plan        *document.Plan // nil if Broken is set
	PlanDigest  string
	PlanReadErr error // the reason why the journal's plan can't be read, or nil
}

// HasBegunDestructiveWork reports whether the run has begun to replace or destroy something.
func (r InterruptedRun) HasBegunDestructiveWork() bool {
	return r.PlanReadErr == nil && r.Plan.Replaced(r.Intended)
}

// ForResumeComparison returns the run in the form that package asked compares with a new request.
func (r InterruptedRun) ForResumeComparison() asked.Cut {
	return asked.Cut{Journal: r.Journal, Plan: r.Plan}
}

// MoveStage returns the stage of a move that the run carries out, or "".
func (r InterruptedRun) MoveStage() document.MoveStage {
	if r.Plan == nil || r.Plan.Move == nil {
		return ""
	}
	return r.Plan.Move.Stage
}

// InterruptedRuns returns the cluster's unfinished runs on this machine, the newest first.
func (w *Workspace) InterruptedRuns() ([]InterruptedRun, error) {
	journals, err := apply.Unfinished(w.JournalRoot(), w.config.Cluster.Name)
	if err != nil {
		return nil, err
	}
	var runs []InterruptedRun
	for _, j := range journals {
		if j.IsOfOtherSwarm(w.config.Cluster.ID) {
			continue
		}
		run := InterruptedRun{Journal: j}
		if run.Plan, run.PlanDigest, err = planfile.Decode(j.PlanBytes); err != nil {
			run.PlanReadErr = fmt.Errorf("the journal of an unfinished run in %s: %w", j.Dir, err)
		}
		runs = append(runs, run)
	}
	return runs, nil
}

// FindInterruptedRun returns the unfinished run of the plan with a digest, or nil if there is none.
func (w *Workspace) FindInterruptedRun(digest string) (*InterruptedRun, error) {
	runs, err := w.InterruptedRuns()
	return lists.FindPointer(runs, func(run *InterruptedRun) bool { return run.PlanDigest == digest }), err
}

// InterruptedRunRemedy is the remedy for an interrupted run that has replaced nothing.
const InterruptedRunRemedy = "Type requeen apply to finish it or clean it up, or requeen abandon to give it up."

// BackupIDsRestoredByPlan returns the IDs of the backups from which a plan restores a swarm, objects or data.
func BackupIDsRestoredByPlan(p *document.Plan) (ids []string) {
	if p.Recovery != nil && p.Recovery.Rung == document.RungRestore && p.Recovery.Backup != "" {
		ids = append(ids, p.Recovery.Backup)
	}
	for _, step := range p.Steps {
		if step.DataRestore != nil {
			ids = lists.AppendIfAbsent(ids, step.DataRestore.Backup)
		}
		if step.Objects != nil {
			ids = lists.AppendIfAbsent(ids, step.Objects.Backup)
		}
	}
	return ids
}

// ReadJSONFile decodes one of the records that lie beside the journals.
func ReadJSONFile[T any](name string) (value T, err error) {
	text, err := os.ReadFile(name)
	if err == nil {
		err = json.Unmarshal(text, &value)
	}
	return value, err
}
