package ci

import (
	"cmp"
	"context"
	"crypto/hmac"
	"fmt"
	"net/url"
	"strings"
	"time"
)

const (
	// maxCommentBytes is below GitHub's limit of 65536 characters, the lowest of the forges.
	maxCommentBytes = 65000
	// maxWriteDelay is how long after WrittenAt the forge may date a job's own edit.
	maxWriteDelay = 30 * time.Second
	// reportTimeout limits the write of a result, which a cancellation does not end.
	reportTimeout = 6 * time.Minute
)

// comment is the one comment that jobs keep on a pull request for a directory.
type comment struct {
	record            // zero unless it is authentic
	number, id int64  // id is 0 if there is no comment to edit
	plan       string // as markdown
	// unverified is the status that a comment claims whose signature is wrong. It never permits an apply.
	unverified status
}

// claimedStatus also believes a comment whose signature is wrong, so it must never permit an apply.
func (c *comment) claimedStatus() status { return cmp.Or(c.Status, c.unverified) }

var headlines = map[status]string{
	planned: "Planned.", planFailed: "The plan failed.", applying: "Applying.",
	applied: "Applied.", refused: "Not applied.", applyFailed: "The apply failed.", notRepeated: "Not repeated.",
}

func (r *Runner) marker() string { return "<!-- requeen ci " + url.QueryEscape(r.Directory) + " " }

// findComment returns the first authentic comment. Without one it returns an empty comment, which replaces an edited
// one of the jobs' own account.
func (r *Runner) findComment(ctx context.Context, number int64) (*comment, error) {
	all, err := r.Forge.Comments(ctx, number)
	if err != nil {
		return nil, err
	}
	empty := &comment{number: number}
	for _, found := range all {
		rest, hasMarker := strings.CutPrefix(normalize(found.Body), r.marker())
		if !hasMarker {
			continue
		}
		header, text, _ := strings.Cut(rest, " -->\n")
		encoded, signature, _ := strings.Cut(header, " ")
		stored, err := decodeRecord(encoded)
		if err != nil || !hmac.Equal([]byte(signature), []byte(r.sign(number, found.ID, encoded, text))) {
			if found.IsOwn {
				empty.id, empty.unverified = found.ID, stored.Status
			}
			continue
		}
		// Somebody who edits a comment and restores it may have shown the reviewer another text in between.
		if wasRestored := found.EditedAt.After(stored.WrittenAt.Add(maxWriteDelay)); wasRestored && !stored.ShownAt.IsZero() {
			stored.ShownAt = found.EditedAt
		}
		return &comment{record: stored, number: number, id: found.ID, plan: text[len(text)-stored.PlanBytes:]}, nil
	}
	return empty, nil
}

// write shows a status with its message above the plan.
func (r *Runner) write(ctx context.Context, c *comment, s status, message string) (err error) {
	c.Status = s
	if c.id == 0 { // the signature covers the ID, so an edit has to follow
		if c.id, err = r.Forge.CreateComment(ctx, c.number, r.render(c, message)); err != nil {
			return err
		}
	}
	return r.Forge.EditComment(ctx, c.number, c.id, r.render(c, message))
}

// report writes the result of a merge, also if the job was cancelled.
func (r *Runner) report(ctx context.Context, c *comment, s status, message string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), reportTimeout)
	defer cancel()
	_, err := r.Forge.PullRequest(ctx, c.number) // updates the server's time after a long apply
	if err == nil {
		err = r.write(ctx, c, s, message)
	}
	if err != nil {
		r.logf("The comment on pull request %d could not be updated. It should say: %s", c.number, headlines[s])
	}
	return err
}

func (r *Runner) render(c *comment, message string) string {
	text := normalize(fmt.Sprintf("**%s** %s", headlines[c.Status], message))
	c.WrittenAt = r.Forge.ServerTime()
	plan := normalize(c.plan)
	const reserve = 500 // for the signature and the warning
	if room := maxCommentBytes - len(r.marker()) - len(c.encode()) - len(text) - reserve; len(plan) > room {
		plan = plan[:max(strings.LastIndex(plan[:max(room, 0)], "\n"), 0)]
		plan = normalize(truncationWarning + strings.TrimPrefix(plan, truncationWarning))
	}
	c.PlanBytes = len(plan)
	text = strings.TrimSpace(text + "\n\n" + plan)
	encoded := c.encode()
	return r.marker() + encoded + " " + r.sign(c.number, c.id, encoded, text) + " -->\n" + text
}

const truncationWarning = "> [!WARNING]\n> The end of this plan does not fit in a comment. Read it in the job's log.\n\n"
