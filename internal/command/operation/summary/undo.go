package summary

import (
	"fmt"
	"slices"
	"strings"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/lists"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// printRollbackUndoCommand prints the command that undoes a rollback, if the command has run one or a part of it.
func (s Summary) printRollbackUndoCommand(ws *workspace.Workspace) {
	b := s.backupBeforeRollback
	if b == nil || len(s.lastEffectiveRollback.UndoParts) == 0 {
		return
	}
	screen := ws.Screen(ws.Out)
	screen.Invocation.AsOf = "" // it would hide the new backup
	undo := cmdline.ApplyRestore(b.ID).WithStoredParts(rollbackUndoFlags(s.lastEffectiveRollback, b))
	command := undo.Command(screen.Invocation)
	limit := "holds the state of " + words.Time(b.FirstRead()) + ". Later writes are only in the data that was set aside"
	if ws.JSON {
		writeNote(ws, ports.Event{Backup: b.ID, Text: "this backup undoes the rollback. It " + limit, Remedy: command})
		return
	}
	screen.Prose(fmt.Sprintf("\nBackup %s %s.\nTo undo the rollback:\n$ %s\n", b.ID, limit, command))
}

// rollbackUndoFlags returns the flags that select what a rollback has replaced, in the backup that was made before it. For a
// service that ran outside its data home, that is the copy on the node where it ran.
func rollbackUndoFlags(r *document.Rollback, b *state.Backup) []string {
	flags := slices.Clone(r.UndoParts)
	var excluded []string
	for _, flag := range flags {
		if pattern, isExclusion := strings.CutPrefix(flag, "-exclude="); isExclusion {
			excluded = append(excluded, pattern)
		}
	}
	isOther := func(application string) bool { return !slices.Contains(r.Applications, application) }
	for _, d := range b.Data {
		copyInUse := d.ID() + "@" + d.AwayOn
		isOwn := !isOther(d.Application) && !slices.ContainsFunc(d.OtherApplications, isOther)
		isSelected := isOwn || slices.Contains(flags, "-only="+d.ID())
		switch {
		case isSelected && b.Holds(copyInUse) && !state.AnyPatternMatchesID(excluded, copyInUse):
			flags = slices.DeleteFunc(flags, func(flag string) bool { return flag == "-only="+d.ID() })
			flags = lists.AppendIfAbsent(flags, "-only="+copyInUse)
		case d.Missing && !isOther(d.Application):
			flags = append(flags, "-exclude="+d.ID())
		}
	}
	return flags
}
