package status

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/plan"
)

// keys judges where the keys lie without which no backup opens (safety rule 24).
func (j *judge) keys() {
	for _, r := range j.in.Config.Repositories {
		if node := j.in.Here.IdentityOn[r.Name]; node != "" {
			j.find(Note, diag.IdentityOnNode, node, fmt.Sprintf("The key to repository %q is on %s, and would be lost with that node.", r.Name, node),
				"Keep a copy of the key outside the swarm.")
		}
		if why := j.in.Here.CannotSign[r.Name]; why != "" {
			j.find(Note, diag.NoSignKey, "", fmt.Sprintf("Backups for repository %q can't be signed on this machine, so none can be made from here: %s", r.Name, words.Sentence(why)), "If this machine should make backups, set sign_key in the repository block.")
		}
	}
	if plan.UnlockKeyNowhere(j.in.Config, j.in.State) {
		j.find(NeedsHand, diag.UnlockKeyNowhere, "", "The swarm is auto-locked, and as far as requeen can tell only the running managers know the unlock key. If all of them stop, the swarm can't be unlocked and no backup can be restored.", "")
	}
}
