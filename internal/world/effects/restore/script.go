package restore

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/application/database"
	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/world/engine"
	"github.com/requeen/requeen/internal/world/host"
)

// runScript prepares a database's staged files for a copy. Those count as unpacked only afterwards, so no interruption
// can put them into place unprepared.
func (e *Effects) runScript(ctx context.Context, d ports.DataRestore, script ports.Script, staged host.StagedData) error {
	name, copyOf := script.Server.Database.Name, e.Reach.CopyOf
	if copyOf == nil || script.Masks != (copyOf.SQL[name] != "") {
		return errors.New("the configuration has changed")
	}
	script.Began()
	image, err := e.findOrPullImage(ctx, d.Node, script.Server.Images)
	if err != nil {
		return err
	}
	r := &replay{effects: e, restore: d, server: ports.RestoredServer{Database: script.Server.Database},
		image: image, stagedPath: staged.Path}
	start, scriptFile := r.timelineStart(), ""
	if _, err := r.inspect(ctx, &start); err != nil {
		return err
	}
	if r.input = copyOf.SQL[name]; script.Masks {
		scriptFile = engine.IsolatedCommandInputPath
	}
	command := start.PrepareCopyCommand(scriptFile, copyOf.PublicColumns[name])
	output, err := r.run(ctx, replayTimeout, start.Owner, command, r.sourceMount())
	if hasNoServer := output == "" && !script.Masks && script.Server.Database.Program == ""; err != nil || hasNoServer {
		return err
	}
	prepared, err := database.ParsePreparedCopy(output)
	if err != nil {
		return err
	}
	if len(prepared.Survivors) > 0 {
		return survivorsError(prepared.Survivors)
	}
	script.Ended(prepared)
	return nil
}

// survivorsError lists the columns that still have values which a script has removed elsewhere.
type survivorsError []database.ServerObject

func (e survivorsError) Error() string {
	var parts []string
	for _, group := range words.GroupBy(e, func(o database.ServerObject) string { return o.Database }) {
		parts = append(parts, fmt.Sprintf("%s of database %q", words.List(lists.Map(group, objectName)), group[0].Database))
	}
	return "Values that the script has changed or deleted are still in " + strings.Join(parts, ", and in ") + "."
}

func objectName(o database.ServerObject) string { return o.Name }

func (e *Effects) scriptFailure(d ports.DataRestore, script ports.Script, cause error) error {
	name := script.Server.Database.Name
	failure := diag.Diagnostic{
		Severity: diag.Error, Code: diag.ScriptFailed, Node: d.Node, Summary: "The script of " + name + " has failed",
		Detail: "The cause: " + words.Sentence(diag.Hide(cause.Error())), Remedy: "Fix the cause, and repeat the command.",
	}
	if !script.Masks {
		failure.Summary = name + " could not be disconnected from the original's systems"
		failure.Detail += " Its data was not moved into place."
		return failure
	}
	if survivors, isIncomplete := errors.AsType[survivorsError](cause); isIncomplete {
		public := append(lists.Map(survivors, objectName), e.Reach.CopyOf.PublicColumns[name]...)
		columns := lists.Map(lists.SortedUnique(public), strconv.Quote)
		failure.Summary, failure.Detail = "The masking of "+name+" is incomplete", survivors.Error()
		failure.Remedy = fmt.Sprintf("Extend the script, and repeat the command. If all these values may stay, set in the "+
			"copy_of block: public_columns = { %q = [%s] }", "database."+name, strings.Join(columns, ", "))
	}
	failure.Detail += " The unmasked data was not moved into place."
	return failure
}
