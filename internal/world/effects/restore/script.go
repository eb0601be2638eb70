package restore

import (
	"context"
	"errors"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// runScript runs the script of a copy in a database's staged files. Those count as unpacked only afterwards, so no
// interruption can put them into place without it.
func (e *Effects) runScript(ctx context.Context, d ports.DataRestore, script ports.Script, staged host.StagedData) error {
	name := script.Server.Database.Name
	if e.Reach.CopyOf == nil || e.Reach.CopyOf.SQL[name] == "" {
		return errors.New("the configuration no longer has it")
	}
	script.Began()
	image, err := e.findOrPullImage(ctx, d.Node, script.Server.Images)
	if err != nil {
		return err
	}
	r := &replay{effects: e, restore: d, server: ports.RestoredServer{Database: script.Server.Database},
		image: image, stagedPath: staged.Path}
	start := r.timelineStart()
	if _, err := r.inspect(ctx, &start); err != nil {
		return err
	}
	r.input = e.Reach.CopyOf.SQL[name]
	_, err = r.run(ctx, replayTimeout, start.Owner, start.RunScriptCommand(engine.IsolatedCommandInputPath), r.sourceMount())
	return err
}

func scriptFailure(d ports.DataRestore, script ports.Script, cause error) error {
	return diag.Diagnostic{
		Severity: diag.Error, Code: diag.ScriptFailed, Node: d.Node,
		Summary: "The script of " + script.Server.Database.Name + " has failed",
		Detail:  "The cause: " + words.Sentence(diag.Hide(cause.Error())) + " The unmasked data was not moved into place.",
		Remedy:  "Fix the cause, and repeat the command.",
	}
}
