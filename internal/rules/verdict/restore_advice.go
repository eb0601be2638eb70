package verdict

import (
	"fmt"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/cluster/restorepoint"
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
// the loss by its ID. Unless the stored WAL shows the transaction, only the user can tell when the data was lost.
func (l foundLoss) offer(c *cluster.Cluster, r cmdline.Restore) string {
	if l.isWhole {
		r = c.History.WithStoredCommits(r, l.sourceIDs...)
	}
	hasLaterCommits := r.Backup == l.before.ID && c.History.HasCommitsAfter(l.before, l.sourceIDs...)
	if !hasLaterCommits || c.Advisor.Refusal(r) != "" {
		return c.Advisor.Offer(r)
	}
	for _, loss := range c.Observed.WALLosses {
		exact := r.From(state.TimeArgument(loss.RestoreTo))
		if loss.Backup == l.before.ID && loss.Source == l.sourceIDs[0] && c.Advisor.Refusal(exact) == "" {
			return fmt.Sprintf("a transaction %s at %s. To restore every commit before it: %s. "+
				"If rows were missing before that, give up all commits since the backup: %s",
				loss.Deed, words.Second(loss.CommittedAt.UTC()), exact, r)
		}
	}
	search := ""
	if held := l.before.Source(l.sourceIDs[0]); held != nil {
		if names := restorepoint.DatabasesWithWAL(c.Declared, c.Observed, l.before.ID, *held); len(names) > 0 {
			search = ". To find that second: requeen backup history " + words.Argument(names[0])
		}
	}
	return "restore the second before the loss: " + r.From(cmdline.AnyTime).String() + search +
		". Or give up all commits since the backup: " + r.String()
}
