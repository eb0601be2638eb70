// Package status is the command status: it observes, has package status judge, and writes the result to the
// terminal, a file of metrics or a page, once or repeatedly.
package status

import (
	"github.com/requeen/requeen/internal/command/operation/planning"
	"github.com/requeen/requeen/internal/command/operation/workspace"
)

// Monitor shows the state of a cluster.
type Monitor struct {
	*workspace.Workspace
	planner *planning.Planner
}

// New returns a Monitor that observes with the observer of a planner.
func New(planner *planning.Planner) *Monitor {
	return &Monitor{Workspace: planner.Workspace, planner: planner}
}
