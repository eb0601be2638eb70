package planning

import (
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/command/operation/workspace"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/document"
)

// printKeptCredentials names the schedules that keep other storage credentials than this shell has, if a plan has no
// steps. Otherwise somebody who rotates a key would take "Nothing to do" for its installation. seen may be nil.
func printKeptCredentials(ws *workspace.Workspace, p *document.Plan, seen *state.State) {
	if seen == nil || len(p.Steps) > 0 || ws.OnlyBackupBlockName != "" {
		return
	}
	for _, h := range seen.Hosts {
		for _, s := range h.Schedules {
			if len(s.OtherCredentials) > 0 {
				ws.PrintfWrappedUnlessJSON("The schedule of backup %q keeps its own %s. To give it this shell's: %s\n\n",
					s.Backup, words.List(s.OtherCredentials), state.ReplaceCredentialsCommand)
			}
		}
	}
}
