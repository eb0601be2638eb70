// Package backup is the commands that work on stored backups, each in the file of its name.
//
//  1. The workspace opens the repositories, and package catalog finds the backup that an ID, a time or "latest" means.
//  2. list, show, diff, find, rows, files, dump and get read it, and change nothing. ui.go serves the same to a browser.
//  3. verify and pin write a note beside it. check.go tries a repository before its first use.
//  4. copy, import and remove change a repository under a lock (locks.go).
//
// backup run is in package schedule, and backup drill in package drill. A restore and a prune are plans.
package backup

import (
	"github.com/requeen/requeen/internal/command/drill"
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
)

// Commands are the commands on stored backups.
type Commands struct {
	*workspace.Workspace
	planner *planning.Planner
	driller *drill.Driller
}

// New returns the Commands of a workspace.
func New(ws *workspace.Workspace) *Commands {
	return &Commands{Workspace: ws, planner: planning.NewPlanner(ws), driller: drill.New(ws)}
}
