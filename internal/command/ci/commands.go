package ci

import (
	"context"
	"strings"

	"github.com/requeen/requeen/internal/world/forge"
)

// retryCommand is a comment with which users instruct a pass. A command is the whole text of its comment.
const retryCommand = "/requeen retry"

// livePlanCommand returns the comment that allows a live plan. It names the directory, whose keys the commit gets, and the
// full hash, since a short one can be forged.
func (r *Runner) livePlanCommand(pull forge.PullRequest) string {
	if r.ConfigDir == "." {
		return "/requeen plan " + pull.HeadCommit
	}
	return "/requeen plan " + r.ConfigDir + " " + pull.HeadCommit
}

// commands summarises the valid commands on a pull request.
type commands struct {
	// lastID is the ID of the newest one's comment, or 0.
	lastID int64
	// livePlanAllowedBy is the maintainer who has allowed a live plan of the newest commit, or "".
	livePlanAllowedBy string
}

// findCommands returns the valid commands among the comments that were read with c. An edited comment is none, because
// on GitHub and Gitea every writer can edit a maintainer's comment.
func (r *Runner) findCommands(ctx context.Context, pull forge.PullRequest, c *comment) (found commands, err error) {
	for _, other := range c.thread {
		text := strings.Join(strings.Fields(other.Body), " ")
		allowsLivePlan := text == r.livePlanCommand(pull)
		if other.MayBeEdited || (text != retryCommand && !allowsLivePlan) {
			continue
		}
		role, err := r.roleOf(ctx, other.Author)
		switch {
		case err != nil:
			return found, err
		case allowsLivePlan && role == forge.Maintainer:
			isAuthentic, err := r.Forge.IsWrittenByAuthor(ctx, other)
			if err != nil {
				return found, err
			}
			if isAuthentic {
				found = commands{lastID: other.ID, livePlanAllowedBy: other.Author}
			}
		case !allowsLivePlan && role >= forge.Writer:
			found.lastID = other.ID
		}
	}
	return found, nil
}

// roleOf asks the forge only once in a pass, so that repeated comments don't use up the rate limit.
func (r *Runner) roleOf(ctx context.Context, user string) (forge.Role, error) {
	if role, isKnown := r.roles[user]; isKnown {
		return role, nil
	}
	role, err := r.Forge.Role(ctx, user)
	if err == nil {
		r.roles[user] = role
	}
	return role, err
}
