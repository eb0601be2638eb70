package ci

import (
	"context"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/world/forge"
)

const driftMessage = "The swarm has drifted from the configuration. This pull request changes neither the " +
	"configuration nor a request, so its merge applies nothing. To correct the drift, run the workflow manually."

// hasUnrelatedEffects reports whether a plan has effects although its pull request changes nothing that the plan
// depends on. The effects are then drift, or the changes of an earlier merge.
func (r *Runner) hasUnrelatedEffects(ctx context.Context, number int64, requestFiles []string, p *Plan) (bool, error) {
	if len(requestFiles) > 0 || p.Effects.IsEmpty() {
		return false, nil
	}
	changesInput, err := r.changesInput(ctx, number, p.Inputs)
	return !changesInput, err
}

// changesInput reports whether a pull request changes a file that plans depend on. inputs is Plan.Inputs, or nil if the
// job has no plan.
func (r *Runner) changesInput(ctx context.Context, number int64, inputs []string) (bool, error) {
	changed, err := r.Forge.ChangedFiles(ctx, number)
	return slices.ContainsFunc(changed, func(file forge.ChangedFile) bool {
		return r.isInput(file.Path, inputs) || r.isInput(file.PreviousPath, inputs)
	}), err
}

// isInput reports whether plans depend on a file. It also checks the extension, because inputs can't name a file that
// was deleted.
func (r *Runner) isInput(name string, inputs []string) bool {
	if path.Base(name) == "requeen.pin" || name == path.Join(r.Directory, "known_hosts") {
		return true
	}
	if path.Dir(name) == r.Directory && slices.Contains([]string{".hcl", ".rqvars"}, path.Ext(name)) {
		return true
	}
	return slices.ContainsFunc(inputs, func(input string) bool { return path.Join(r.Directory, input) == name })
}
