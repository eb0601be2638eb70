package verdict

import (
	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
)

// foundLoss describes data that a backup has found to be lost.
type foundLoss struct {
	before    *state.Backup // the last backup from before the loss
	sourceIDs []string
	// isWhole is set if the sources are gone, empty or unusable, so that their stored WAL does not contain the loss.
	isWhole bool
}

// offer returns the advice that undoes the loss with as many stored commits as possible. r restores the backup before
// the loss by its ID. Only the user can tell at which second a database that still runs has lost its data.
func (l foundLoss) offer(c *cluster.Cluster, r cmdline.Restore) string {
	if l.isWhole {
		r = c.History.WithStoredCommits(r, l.sourceIDs...)
	}
	hasLaterCommits := r.Backup == l.before.ID && c.History.HasCommitsAfter(l.before, l.sourceIDs...)
	if !hasLaterCommits || c.Advisor.Refusal(r) != "" {
		return c.Advisor.Offer(r)
	}
	return "restore the second before the loss: " + r.From(cmdline.AnyTime).String() +
		". Or give up all commits since the backup: " + r.String()
}
