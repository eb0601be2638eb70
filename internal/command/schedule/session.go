// Package schedule is the backups that run unattended.
//
//  1. Apply installs the files and values of operation/schedulespec on a host, and content.go reads them there.
//     The units' texts are in host/systemd.
//  2. rehearsal.go tries on that host whether its runs reach the nodes and the repositories.
//  3. The timer starts backup run (run.go), which waits for other runs, plans one block's backup and applies it.
//  4. It probes the bucket (safety.go), notifies, writes the metrics, and drills within its budget (drills.go).
//  5. After a failed or killed run, after.go reports that and scales the services back.
//
// quick.go is backup run -only. node_add.go renews the schedules for a new node.
package schedule

import (
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/notify"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	statuscommand "github.com/requeen/requeen/internal/command/status"
)

// Runner prepares schedules, and makes their runs.
type Runner struct {
	*workspace.Workspace

	stages   *workflow.Runner
	notifier *notify.Notifier
	driller  *drill.Driller
	monitor  *statuscommand.Monitor
}

// New returns a Runner that composes the given stages.
func New(stages *workflow.Runner) *Runner {
	return &Runner{Workspace: stages.Workspace, stages: stages, notifier: stages.Notifier,
		driller: drill.New(stages.Workspace), monitor: statuscommand.New(stages.Planner)}
}
