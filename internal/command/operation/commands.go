package operation

import (
	"github.com/requeen/requeen/internal/command/operation/workflow"
	"github.com/requeen/requeen/internal/command/operation/workspace"
)

// Commands implements plan, apply, abandon, backup prune, observe and force-unlock for one workspace.
type Commands struct {
	ws     *workspace.Workspace
	runner *workflow.Runner
}

// New returns the commands that use a runner's stages.
func New(runner *workflow.Runner) *Commands { return &Commands{ws: runner.Workspace, runner: runner} }
