package ci

import (
	"fmt"
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/world/forge"
	"github.com/requeen/requeen/internal/world/forge/apitest"
)

// wantLayout checks that a comment shows the title once, and first. The text must follow it directly.
func (w *team) wantLayout(p *apitest.Pull, text string) {
	w.t.Helper()
	_, visible, _ := strings.Cut(p.Comments[0].Body, " -->\n")
	if !strings.HasPrefix(visible, planTitle+"\n\n"+text) || strings.Count(visible, "## requeen") != 1 {
		w.t.Fatalf("the comment should start with its title and %q:\n%s", text, visible)
	}
}

func TestACommentStartsWithTheTitleAndTheResult(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		w.wantLayout(p, "**Planned.**")
		w.succeeds()
		w.wantLayout(p, "**Applied.**\n\n<details>\n<summary>Log</summary>\n\n    All steps are done.\n\n</details>")
	})
}

func TestAFailedApplyShowsItsErrorAboveTheFoldedLog(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.propose("drain w1")
		w.approveAndMerge(p)
		w.outcome = Result{Failed: true, Output: "step 1\nError: w1 is down\n"}
		w.fails("")
		w.wantLayout(p, "**The apply failed.**")
		w.wantComment(p, "\n\n    Error: w1 is down\n\n<details>\n<summary>Log</summary>\n\n    step 1\n")
	})
}

// Earlier releases wrote the title below the status, as a part of the plan.
func TestACommentOfAnEarlierReleaseStillApproves(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.propose("drain w1")
		current, err := w.runner.findLatestJobComment(w.ctx, 1)
		if err != nil {
			t.Fatal(err)
		}
		plan := planTitle + "\n\n**Plan:** drain w1"
		text := "**Planned.** This is the plan of commit " + p.Head + ".\n\n" + plan
		encoded := record{
			Status: "planned", Commit: p.Head, Effects: current.Effects,
			ShownAt: w.Now, WrittenAt: w.Now, PlanBytes: len(plan),
		}.encodeWithinSizeLimit()
		signature := w.runner.commentSignature(1, current.id, encoded, text)
		p.Comments[0].Body = fmt.Sprintf("<!-- requeen ci prod %s %s -->\n%s", encoded, signature, text)
		w.approveAndMerge(p)
		w.succeeds()
		w.wantApplied("drain w1")
		w.wantLayout(p, "**Applied.**")
		w.wantComment(p, "**Plan:** drain w1")
	})
}

func TestANewTokenContinuesTheCommentOfTheOldOne(t *testing.T) {
	onEachForge(t, func(w *team) {
		p := w.mergeRestore()
		p.Comments[0].User = apitest.FormerBot
		for range 2 {
			w.succeeds()
		}
		if w.Kind == forge.GitLab { // Only there, the token may not edit the old comment.
			w.wantComment(p, "**Applied.**", restoreRequest)
			w.Edit(p.Comments[1], p.Comments[1].Body+" Thanks.")
			w.retry(p)
			w.succeeds() // The old comment does not count again.
		}
		w.wantApplied("restore monday")
	})
}
