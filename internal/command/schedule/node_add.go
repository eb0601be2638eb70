package schedule

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/requeen/requeen/internal/base/atomicfile"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/command/operation/execution"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/schedulespec"
	"github.com/requeen/requeen/internal/command/operation/summary"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/output/terminal"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/internal/world/observe"
	"github.com/requeen/requeen/plan/document"
	"github.com/requeen/requeen/schema"
)

// UndeclaredNodes observes the swarm, and returns the configuration and the swarm's nodes that it does not declare.
func (s *Runner) UndeclaredNodes(ctx context.Context) (*schema.Config, []*state.SwarmNode, error) {
	if err := s.Open(); err != nil {
		return nil, nil, err
	}
	st, err := s.stages.Observer.Observe(ctx, observe.Options{})
	if err != nil {
		return nil, nil, err
	}
	c := cluster.Join(s.Config(), st)
	if !c.Quorum.IsSwarmUsable() {
		return nil, nil, diag.Diagnostic{Severity: diag.Error, Summary: "No manager answers for the swarm",
			Detail: "Without a manager, requeen can't list the nodes. Nothing was changed.",
			Remedy: "to see why: requeen status"}
	}
	if unmatched := c.Membership.UnmatchedNodes(); len(unmatched) > 0 {
		return nil, nil, diag.Diagnostic{Severity: diag.Error,
			Summary: "requeen can't tell which node of the swarm is " + strings.Join(unmatched, ", "),
			Detail:  "A node could get a second block. Nothing was changed.",
			Remedy:  "bring that host back, or remove its node block. To see what is wrong: requeen status"}
	}
	return s.Config(), c.Drift.UndeclaredEntries(), nil
}

// NodeFile is a new configuration file that contains the block of one node.
type NodeFile struct {
	Name string
	Text []byte
}

// AddNodesAndUpdateSchedules writes the node files, and updates the installed schedules so that their runs reach the
// new nodes. If that update can't be planned, it removes the files again.
func (s *Runner) AddNodesAndUpdateSchedules(ctx context.Context, files []NodeFile) (summary.Summary, error) {
	var written []string
	undo := func(cause error) error {
		for _, name := range written {
			cause = errors.Join(cause, os.Remove(name))
		}
		return cause
	}
	for _, f := range files {
		if err := createNewNodeFile(f); err != nil {
			return summary.Summary{}, undo(err)
		}
		written = append(written, f.Name)
	}
	p, progress, err := s.planScheduleUpdateForNewNodes(ctx)
	if err != nil {
		_, _ = fmt.Fprintln(s.Err, "No node was added, and nothing was changed.")
		return summary.Summary{}, undo(err)
	}
	_, _ = fmt.Fprintf(s.Out, "Wrote %s.\n", strings.Join(written, ", "))
	if p == nil || len(p.Steps) == 0 {
		return summary.Summary{}, nil
	}
	s.Screen(s.Out).Changes(p)
	if progress, err = s.stages.ExecuteScheduleInstallPlan(ctx, progress, p); err != nil {
		unfinished := diag.Diagnostic{Severity: diag.Error,
			Summary: "The node is declared, but scheduled runs may not reach it yet",
			Detail:  "The node's file was kept.", Remedy: "to update the schedules: requeen apply"}
		err = errors.Join(append(terminal.ErrorDiagnostics(err), unfinished), err)
	}
	return summary.Of(progress), err
}

// createNewNodeFile writes a node file, and fails if the file already exists.
func createNewNodeFile(f NodeFile) error {
	if err := atomicfile.Create(f.Name, f.Text, 0o644); err != nil {
		return diag.Diagnostic{Severity: diag.Error, Summary: "Can't write " + f.Name,
			Detail: err.Error() + ". Nothing was changed.",
			Remedy: "if a file with that name exists, rename it. Otherwise make the directory writable"}
	}
	return nil
}

// planScheduleUpdateForNewNodes reloads the configuration, and returns a plan that only updates the schedules, or nil
// if there are no schedules. It returns an error if a schedule can't be updated, or its update needs approval.
func (s *Runner) planScheduleUpdateForNewNodes(ctx context.Context) (_ *document.Plan, progress execution.Progress, _ error) {
	s.CloseAndForgetConfig()
	if err := s.Open(); err != nil {
		return nil, progress, err
	}
	schedules := workflow.DeclaredSchedules(s.Config())
	for i, due := range schedules {
		schedules[i].MustKeepVersions = true // Nobody has approved this shell's key.
		if _, err := schedulespec.BuildInstallation(s.Workspace, nil, due.Backup); err != nil {
			return nil, progress, err
		}
	}
	if len(schedules) == 0 {
		return nil, progress, nil
	}
	p, progress, err := s.stages.Plan(ctx, progress, planning.Request{OnlyInstallSchedules: schedules})
	if err != nil {
		return nil, progress, err
	}
	if need := document.CodesNeedingApproval(p); len(need) > 0 {
		return nil, progress, diag.Diagnostic{Severity: diag.Error, Code: need[0],
			Summary: "The schedule can't be updated without approval",
			Detail:  "The installed schedule may belong to another configuration.",
			Remedy:  "review the change first: requeen plan"}
	}
	return p, progress, workflow.CheckSchedulesPlanned(s.Workspace, p, schedules)
}
