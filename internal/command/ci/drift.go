package ci

import (
	"context"
	"path"
	"slices"

	"github.com/requeen/requeen/internal/world/forge"
)

const driftMessage = "The swarm has drifted from the configuration. This pull request changes neither the " +
	"configuration nor a request, so its merge applies nothing. To correct the drift, run the workflow manually."

// isDrift reports whether a plan has effects although its pull request changes nothing that the plan depends on.
func (r *Runner) isDrift(ctx context.Context, number int64, requestFiles []string, p *Plan) (bool, error) {
	if len(requestFiles) > 0 || p.Effects.IsEmpty() {
		return false, nil
	}
	changed, err := r.Forge.ChangedFiles(ctx, number)
	return !slices.ContainsFunc(changed, func(file forge.ChangedFile) bool {
		return r.isInput(file.Path, p) || r.isInput(file.PreviousPath, p)
	}), err
}

// isInput also goes by the file's extension, since the plan can't name a file that was deleted.
func (r *Runner) isInput(name string, p *Plan) bool {
	if path.Base(name) == "requeen.pin" || name == path.Join(r.Directory, "known_hosts") {
		return true
	}
	if path.Dir(name) == r.Directory && slices.Contains([]string{".hcl", ".rqvars"}, path.Ext(name)) {
		return true
	}
	return slices.ContainsFunc(p.Inputs, func(input string) bool { return path.Join(r.Directory, input) == name })
}
