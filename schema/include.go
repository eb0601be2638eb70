package schema

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
)

// Included returns the patterns to which the backup block's applications are limited, such as application.shop. It
// returns nil if the block has no such limit.
func (b Backup) Included() []string {
	if b.Applications == nil {
		return nil
	}
	return b.Applications.Include
}

// TakesAllApplications reports whether the backup has an applications block that is not limited by include.
func (b Backup) TakesAllApplications() bool { return b.Applications != nil && len(b.Included()) == 0 }

func (l *loader) readIncludePatterns(c *content) []string {
	f := l.strs(c, "include", scope{})
	if f.ok && len(f.val) == 0 {
		l.err(c.attrs["include"].Expr.Range(), "Empty include", "An empty include list would back up no application.",
			`Name one, such as "application.shop", or remove include.`)
	}
	for i, pattern := range f.val {
		name, isApplication := strings.CutPrefix(pattern, "application.")
		if _, err := path.Match(pattern, ""); err != nil || !isApplication || name == "" {
			l.err(itemRange(c.attrs["include"].Expr, i, len(f.val)), "Invalid application pattern",
				fmt.Sprintf("%q can't match an application.", pattern),
				`Write "application." and the name that requeen status shows, such as "application.shop".`)
		}
	}
	return f.val
}

// checkFullBackupExists reports an error if backup b is limited by include, and no other block backs up all
// applications. A swarm can only be recovered from such a complete backup.
func (l *loader) checkFullBackupExists(b Backup, at hcl.Range) {
	if len(b.Included()) == 0 || l.broken {
		return
	}
	if !slices.ContainsFunc(l.cfg.Backups, Backup.TakesAllApplications) {
		l.err(at, "No backup covers all applications",
			fmt.Sprintf("Backup %q has include, so it can't be used to recover the swarm.", b.Name),
			"Add a backup block with applications {}. To back up only a few applications, leave the others out "+
				"with exclude instead.")
	}
}
