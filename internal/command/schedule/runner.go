// Package schedule implements backup run, the command that makes backups unattended.
//
//  1. Apply installs the files and values of operation/schedulespec on a host, and content.go reads them on that host.
//     The systemd units are defined in host/systemd.
//  2. preflight.go tests on that host whether its runs can reach the nodes and the repositories.
//  3. The timer starts backup run (run.go), which waits for other runs, plans one block's backup and applies the plan.
//  4. The run checks the bucket's safety (safety.go), sends notifications, writes the metrics, and drills applications
//     within its budget (drills.go).
//  5. After a failed or killed run, after.go reports the failure and scales the stopped services up again.
//
// quick.go implements backup run -only. node_add.go updates the schedules for a new node.
package schedule

import (
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/notify"
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	statuscommand "github.com/requeen/requeen/internal/command/status"
)

// Runner runs unattended backups and the preflight checks of their schedules.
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
