package ci

import (
	"strings"
	"unicode"

	"github.com/requeen/requeen/internal/base/diag"
)

const maxBlockBytes = 6000

// normalize removes what a forge may change when it stores a comment.
func normalize(text string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, text))
}

// codeBlock shows text literally. Of a long text it keeps the start and the end.
//
// The block is indented: no text can close it, and no line starts with the slash of a GitLab quick action.
func codeBlock(text string) string {
	text = "    " + strings.ReplaceAll(normalize(diag.Hide(text)), "\n", "\n    ")
	if len(text) > maxBlockBytes {
		start, end := text[:maxBlockBytes/4], text[len(text)-maxBlockBytes*3/4:]
		text = strings.ToValidUTF8(start+"\n    […] The job's log has the whole text.\n    "+end, "")
	}
	return "\n\n" + text + "\n\n"
}
