// Package backup implements the commands that work on stored backups. Each command is in the file with its name.
//
//  1. The workspace opens the repositories, and package catalog resolves an ID, a time or "latest" to a backup.
//  2. list, show, diff, find, rows, history, files, dump and get only read the backup. ui.go serves the same data to a browser.
//  3. verify and pin store a record next to the backup. check.go tests a repository before its first use.
//  4. copy, import and remove change a repository under a lock (locks.go).
//
// backup run is in package schedule, and backup drill in package drill. Restoring and pruning are steps of a plan.
package backup

import (
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
)

// Commands implements the commands that work on stored backups.
type Commands struct {
	*workspace.Workspace
	planner *planning.Planner
	driller *drill.Driller
}

// New returns the Commands of a workspace.
func New(ws *workspace.Workspace) *Commands {
	return &Commands{Workspace: ws, planner: planning.NewPlanner(ws), driller: drill.New(ws)}
}
