package schema

import (
	"fmt"
	"regexp"

	"github.com/hashicorp/hcl/v2"

	"github.com/requeen/requeen/internal/base/diag"
)

// namePattern is for names that become directories, objects and lines on a
// screen.
var namePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$`)

const nameRemedy = "Use up to 63 letters, digits, dots, hyphens and underscores, beginning with a letter or digit."

// IsName tells whether a cluster, node, repository or backup may be called so.
func IsName(name string) bool { return namePattern.MatchString(name) }

func (l *loader) goodName(name string, at hcl.Range) bool {
	if diag.HasSecret(name) {
		l.errHidden(at, "Key in place of a name", "This name is a private key or a token, and names are shown everywhere.", "Choose another name, and make a new key if others can read the files.")
		return false
	}
	if IsName(name) {
		return true
	}
	l.err(at, "Invalid name", fmt.Sprintf("%q is not a valid name. Names are used in paths and commands.", name), nameRemedy)
	return false
}
