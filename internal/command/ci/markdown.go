package ci

import (
	"regexp"
	"strings"
	"unicode"

	"github.com/requeen/requeen/internal/base/diag"
)

const maxCodeBlockBytes = 6000

// normalizeCommentText removes the control characters and the surrounding white space, which a forge may change when it
// stores a comment.
func normalizeCommentText(text string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, text))
}

// redactedCodeBlock returns Markdown that shows text literally, without secrets. It omits the middle of a long text.
//
// The block is indented instead of fenced, so no text can close it, and no line starts with the slash of a GitLab quick
// action.
func redactedCodeBlock(text string) string {
	text = "    " + strings.ReplaceAll(normalizeCommentText(diag.Hide(text)), "\n", "\n    ")
	if len(text) > maxCodeBlockBytes {
		start, end := text[:maxCodeBlockBytes/4], text[len(text)-maxCodeBlockBytes*3/4:]
		text = strings.ToValidUTF8(start+"\n    […] The job's log has the whole text.\n    "+end, "")
	}
	return "\n\n" + text + "\n\n"
}

// collapsedCodeBlock returns a code block that stays collapsed until the reader clicks its summary.
func collapsedCodeBlock(summary, text string) string {
	return "\n\n<details>\n<summary>" + summary + "</summary>" + redactedCodeBlock(text) + "</details>\n\n"
}

var errorLine = regexp.MustCompile(`(?m)^Error: `)

// failedOutputMarkdown returns the output of a failed command from its first error on, followed by the whole output folded. If no
// text precedes the error, or no error is recognised, it returns the whole output unfolded.
func failedOutputMarkdown(output string) string {
	at := errorLine.FindStringIndex(output)
	if at == nil || strings.TrimSpace(output[:at[0]]) == "" {
		return redactedCodeBlock(output)
	}
	return strings.TrimSuffix(redactedCodeBlock(output[at[0]:]), "\n\n") + collapsedCodeBlock("Log", output)
}

// titlePattern matches the heading of a plan, with the hidden marker above it and the empty lines below it.
var titlePattern = regexp.MustCompile(`(?m)^(<!-- requeen plan .* -->\n)?## .*\n*`)

// cutTitle returns the heading of a plan, and the Markdown without that heading. title is "" if there is none.
func cutTitle(markdown string) (title, rest string) {
	at := titlePattern.FindStringIndex(markdown)
	if at == nil {
		return "", markdown
	}
	return strings.TrimSpace(markdown[at[0]:at[1]]), markdown[:at[0]] + markdown[at[1]:]
}
