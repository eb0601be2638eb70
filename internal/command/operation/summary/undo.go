package summary

import (
	"fmt"

	"github.com/requeen/requeen/apply/ports"
	"github.com/requeen/requeen/internal/command/operation/workspace"
)

// printUndoCommand prints the command that undoes a restore or rollback, if the command has replaced anything.
func (s Summary) printUndoCommand(ws *workspace.Workspace) {
	if s.undo == nil {
		return
	}
	screen := ws.Screen(ws.Out)
	screen.Invocation.AsOf = "" // it would hide the new backup
	command, undone := s.undo.Command(screen.Invocation), "restore"
	if s.undoesRollback {
		undone = "rollback"
	}
	if ws.JSON {
		writeNote(ws, ports.Event{Backup: s.undo.Backup, Text: "this backup undoes the " + undone, Remedy: command})
		return
	}
	screen.Prose(fmt.Sprintf("\nTo undo the %s:\n$ %s\n", undone, command))
}
