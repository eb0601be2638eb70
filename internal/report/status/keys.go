package status

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/base/diag"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/plan"
)

// keys judges where the keys lie without which no backup opens (safety rule 24).
func (j *judge) keys() {
	for _, r := range j.in.Config.Repositories {
		nodes := cluster.NodesWithOnlyIdentity(j.in.Config, j.in.State, r.Name)
		isReported := slices.ContainsFunc(j.r.Findings, func(f Finding) bool { return f.Code == diag.IdentityOnNode && f.Severity != Note })
		if len(nodes) > 0 && !isReported {
			j.find(Note, diag.IdentityOnNode, nodes[0], fmt.Sprintf("The only known key to repository %q is on %s, and would be lost with %s.",
				r.Name, words.List(nodes), words.Plural(len(nodes), "that node", "those nodes")), cluster.CopyIdentityRemedy(r.Name))
		}
		if why := j.in.Here.CannotSign[r.Name]; why != "" {
			j.find(Note, diag.NoSignKey, "", fmt.Sprintf("Backups for repository %q can't be signed on this machine, so none can be made from here: %s", r.Name, words.Sentence(why)), "If this machine should make backups, set sign_key in the repository block.")
		}
	}
	if plan.UnlockKeyNowhere(j.in.Config, j.in.State) {
		j.find(NeedsHand, diag.UnlockKeyNowhere, "", "The swarm is auto-locked, and as far as requeen can tell only the running managers know the unlock key. If all of them stop, the swarm can't be unlocked and no backup can be restored.", "")
	}
}
