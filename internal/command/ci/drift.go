package ci

import (
	"context"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/world/forge"
)

const driftMessage = "The swarm has drifted from the configuration. This pull request changes neither the " +
	"configuration nor a request, so its merge applies nothing. To correct the drift, start a manual run."

// checkDrift fails if the swarm has drifted from the default branch, or if requeen status fails.
func (r *Runner) checkDrift(ctx context.Context) error {
	if err := r.trust(ctx, r.branch.HeadCommit); err != nil {
		return err
	}
	return r.Cluster.CheckDriftAndStatus(ctx).Err()
}

// hasEffectsWithoutInputChange reports whether a plan has effects although its pull request changes nothing that the plan
// depends on. The effects are then drift, or the changes of an earlier merge.
func (r *Runner) hasEffectsWithoutInputChange(ctx context.Context, number int64, requestFiles []string, p *Plan) (bool, error) {
	if len(requestFiles) > 0 || p.Effects.HasOnlyRoutineBackups() {
		return false, nil
	}
	changesInput, err := r.pullChangesPlanInputFile(ctx, number, p.ConfigInputFiles)
	return !changesInput, err
}

// pullChangesPlanInputFile reports whether a pull request changes a file that plans depend on. inputs is
// Plan.ConfigInputFiles, or nil if the job has no plan.
func (r *Runner) pullChangesPlanInputFile(ctx context.Context, number int64, inputs []string) (bool, error) {
	changed, err := r.Forge.ChangedFiles(ctx, number)
	return slices.ContainsFunc(changed, func(file forge.ChangedFile) bool {
		return r.isPlanInputFile(file.Path, inputs) || r.isPlanInputFile(file.PreviousPath, inputs)
	}), err
}

// isPlanInputFile reports whether plans depend on a file. It also checks the extension, because inputs can't name a file that
// was deleted.
func (r *Runner) isPlanInputFile(name string, inputs []string) bool {
	if path.Base(name) == "requeen.pin" || name == path.Join(r.ConfigDir, "known_hosts") {
		return true
	}
	if path.Dir(name) == r.ConfigDir && slices.Contains([]string{".hcl", ".rqvars"}, path.Ext(name)) {
		return true
	}
	return slices.ContainsFunc(inputs, func(input string) bool { return path.Join(r.ConfigDir, input) == name })
}
