//go:build slow

package view_test

import (
	"strings"
	"testing"

	"github.com/requeen/requeen/internal/output/view"
)

// A comment on a pull request is bounded: it says what it left out, and leaves out
// nothing that must be approved while that fits.
func TestMarkdownIsBounded(t *testing.T) {
	for _, steps := range []int{1, 60, 500, 2000} {
		for _, word := range []string{"x", "@everyone", strings.Repeat("`|<&@#\\", 30)} {
			r := view.Review{Plan: largePlan(steps, word), Digest: "sha256:" + strings.Repeat("ab", 32), File: "large.plan", Approvals: []string{"RQ121"}}
			text := r.Markdown()
			if len(text) > view.MaxMarkdown {
				t.Errorf("%d steps of %.10q: %d bytes", steps, word, len(text))
			}
			if !strings.Contains(text, "\nrequeen apply -digest "+r.Digest+" large.plan\n") {
				t.Errorf("%d steps of %.10q: the command is missing", steps, word)
			}
			if cut := strings.Contains(text, "This plan was shortened"); cut != (steps > 60 || len(word) > 20) && steps != 60 {
				t.Errorf("%d steps of %.10q: cut is %v", steps, word, cut)
			}
			if steps == 500 && word == "x" {
				boundedButWhole(t, text)
			}
			if strings.Count(text, "```")%2 != 0 || strings.Count(text, "<details>") != strings.Count(text, "</details>") {
				t.Errorf("%d steps of %.10q: a part is not closed", steps, word)
			}
			safeMarkdown(t, word, text)
		}
	}
}
