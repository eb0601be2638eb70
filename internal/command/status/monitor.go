// Package status implements the status command. It observes the cluster, gets the findings from report/status, and
// writes them to the terminal, a metrics file or an HTML page, once or repeatedly.
package status

import (
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
)

// Monitor reports the status of a cluster and its backups.
type Monitor struct {
	*workspace.Workspace
	planner *planning.Planner
}

// New returns a Monitor that observes with the observer of a planner.
func New(planner *planning.Planner) *Monitor {
	return &Monitor{Workspace: planner.Workspace, planner: planner}
}
