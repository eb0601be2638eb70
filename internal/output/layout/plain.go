package layout

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/lists"
)

// Plain returns a text as one line of visible characters. A hostname, a label or an engine's error must not move the
// cursor, end a line or change the direction of writing, so such characters are written as their codes.
func Plain(text string) string {
	if printable(text) {
		return text
	}
	var b strings.Builder
	for i, r := range text {
		switch {
		case r == '\n' || r == '\t' || r == '\r':
			b.WriteByte(' ')
		case r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)):
			fmt.Fprintf(&b, `\x%02x`, text[i])
		case visible(r):
			b.WriteRune(r)
		case r < 0x80:
			fmt.Fprintf(&b, `\x%02x`, r)
		default:
			fmt.Fprintf(&b, `\u%04x`, r)
		}
	}
	return b.String()
}

func printable(text string) bool {
	return utf8.ValidString(text) && strings.IndexFunc(text, func(r rune) bool { return !visible(r) }) < 0
}

// visible leaves out controls, and format characters such as those that turn the
// direction of writing or take no room.
func visible(r rune) bool {
	if r < 0x7f {
		return r >= ' '
	}
	return unicode.IsGraphic(r) && !unicode.In(r, unicode.Zl, unicode.Zp, unicode.Cf)
}

// plainLines is Plain for a text whose newlines stay.
func plainLines(text string) string {
	return strings.Join(lists.Map(strings.Split(text, "\n"), Plain), "\n")
}
