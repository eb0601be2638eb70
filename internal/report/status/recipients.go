package status

import (
	"fmt"
	"strings"

	"github.com/requeen/requeen/internal/base/diag"
)

// checkIdentityMatchesRecipients adds a finding for each repository whose identity is on this machine but matches none
// of its recipients. An identity that is absent is normal, as in CI and on a schedule's host.
func (j *judge) checkIdentityMatchesRecipients() {
	for _, r := range j.in.Config.Repositories {
		if keys := j.in.Here.OpensNone[r.Name]; len(keys) > 0 {
			text := fmt.Sprintf("The identity of repository %q matches none of its recipients, "+
				"so it can't decrypt new backups.", r.Name)
			remedy := fmt.Sprintf("Set identity to the right file, or add this identity's public key (%s) to recipients "+
				"and make a new backup: requeen apply -backup", strings.Join(keys, ", "))
			j.find(NeedsHand, diag.NeverOpened, "", text, remedy)
		}
	}
}
