package observe

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/state"
)

// elsewhere finds the file:// repositories in which nothing was ever stored as this machine
// sees them, while the schedule on a host keeps backups in that very directory: this
// machine sees another disk. Such a repository was not looked at.
func elsewhere(s *state.State) {
	for i := range s.Repositories {
		r := &s.Repositories[i]
		if r.FirstUse == nil {
			continue
		}
		for _, h := range s.Hosts {
			for _, made := range h.Schedules {
				if r.FirstUse == nil || !slices.Contains(made.Seen, r.FirstUse.Directory) {
					continue
				}
				dir := r.FirstUse.Directory
				r.Looked, r.FirstUse, r.Backups, r.Room = state.Absent, nil, nil, nil
				r.Problem = &state.Problem{Code: diag.RepositoryElsewhere,
					Text: fmt.Sprintf("the schedule of backup %q on %s stores backups in %s, "+
						"but that directory has no backups on the machine that runs requeen", made.Backup, h.Name, dir),
					Remedy: fmt.Sprintf("Mount the repository's disk or share. If it is only available on %s, "+
						"run requeen there. To give this machine its own repository: %s",
						h.Name, layout.MarkerCreationShellCommand(dir))}
			}
		}
	}
}
