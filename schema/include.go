package schema

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
)

// Included returns the patterns of the only applications that a block takes. It is nil for a block that is not limited.
func (b Backup) Included() []string {
	if b.Applications == nil {
		return nil
	}
	return b.Applications.Include
}

// TakesAllApplications reports whether a block has applications without include.
func (b Backup) TakesAllApplications() bool { return b.Applications != nil && len(b.Included()) == 0 }

func (l *loader) readInclude(c *content) []string {
	f := l.strs(c, "include", scope{})
	if f.ok && len(f.val) == 0 {
		l.err(c.attrs["include"].Expr.Range(), "Empty include", "It would take no application.", `Name one, such as "application.shop", or remove include.`)
	}
	for i, pattern := range f.val {
		name, isApplication := strings.CutPrefix(pattern, "application.")
		if _, err := path.Match(pattern, ""); err != nil || !isApplication || name == "" {
			l.err(itemRange(c.attrs["include"].Expr, i, len(f.val)), "Not a pattern of applications", fmt.Sprintf("%q can't match an application.", pattern),
				`Write "application." and the name that requeen status shows, such as "application.shop".`)
		}
	}
	return f.val
}

// checkIncluded refuses include without a block from which a swarm can be recovered.
func (l *loader) checkIncluded(b Backup, at hcl.Range) {
	if len(b.Included()) > 0 && !l.broken && !slices.ContainsFunc(l.cfg.Backups, Backup.TakesAllApplications) {
		l.err(at, "No block takes all applications", fmt.Sprintf("Backup %q has include, so no swarm is recovered from it.", b.Name),
			"Add a backup block with applications {}. To back up only a few applications, leave the others out with exclude instead.")
	}
}
