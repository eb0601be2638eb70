package layout

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"unicode"

	"github.com/requeen/requeen/internal/base/words"
)

// Text from outside (names, labels, engines' errors, reasons that quote them) goes
// into markdown by prose and code alone. Both keep it from being markup of any kind,
// and from being what a forge makes of words: mentions that notify people, references
// to issues and commits, links, quick actions, emoji. Words that could be one of those
// are set as code, in which a forge looks for nothing, and so can still be copied.

// prose is a text as a part of a paragraph or table cell, at most limit bytes of it,
// so that it never is cut within a character or a word's markup.
func prose(text string, limit int) (_ string, isCut bool) {
	var b strings.Builder
	parts, isCut := proseParts(strings.Join(strings.Fields(Plain(text)), " "))
	for _, set := range parts {
		if b.Len() > 0 {
			set = " " + set
		}
		if b.Len()+len(set)+len(" …") > limit {
			return strings.TrimSpace(b.String() + " …"), true
		}
		b.WriteString(set)
	}
	return b.String(), isCut
}

// proseParts sets each command of a text as one code span, and the rest word by word. The text has single blanks.
func proseParts(text string) (parts []string, isCut bool) {
	const longest = 200
	for text != "" {
		start, end := words.FindFirstCommandOffsets(text)
		before, command, after := text[:start], text[start:end], text[end:]
		opening := before[len(strings.TrimRight(before, "(")):]
		for _, word := range strings.Fields(strings.TrimSuffix(before, opening)) {
			parts = append(parts, proseWord(clip(word, longest)))
			isCut = isCut || textWidth(word) > longest
		}
		if text = strings.TrimLeft(after, ".,;:)"); command+opening != "" {
			parts = append(parts, opening+span(command)+strings.TrimSuffix(after, text))
		}
		text = strings.TrimSpace(text)
	}
	return parts, isCut
}

// proseWord sets one word, with the sentence's punctuation outside of what is code. Quotes, leading dots and
// the word's own parentheses stay inside, since a command needs them.
func proseWord(word string) string {
	if harmless(word) {
		return word
	}
	rest := strings.TrimLeft(word, "(")
	inner := strings.TrimRight(rest, ".,;:)")
	for strings.Count(inner, "(") > strings.Count(inner, ")") && strings.HasPrefix(rest[len(inner):], ")") {
		inner += ")"
	}
	if inner == "" {
		return entities(word)
	}
	return entities(word[:len(word)-len(rest)]) + code(inner) + entities(rest[len(inner):])
}

// code is a text as inline code, cut to what a name may have.
func code(text string) string {
	const longest = 120
	return cmp.Or(span(strings.TrimSpace(clip(Plain(text), longest))), "-")
}

// span is a plain text as inline code. A code span holds its text as it is; one with a backtick, which would
// end it, or a bar, which would end a table's cell, is written in character references instead.
func span(text string) string {
	switch {
	case text == "":
		return ""
	case !strings.ContainsAny(text, "`|"):
		return "`" + text + "`"
	}
	// What a reader would make a link of is broken up.
	set := strings.ReplaceAll(entities(text), "&#64;", "&#64;<wbr>")
	return "<code>" + strings.ReplaceAll(set, "ww", "w<wbr>w") + "</code>"
}

// entities writes all that could be markup as a character reference: those are text
// to every reader of markdown, wherever they stand.
func entities(text string) string {
	return Encode(text, " .,;()=", "&#")
}

// Encode writes each character that is neither of a word nor safe as prefix, its number and a semicolon.
func Encode(text, safe, prefix string) string {
	var b strings.Builder
	for _, r := range text {
		if isWordRune(r) || strings.ContainsRune(safe, r) {
			b.WriteRune(r)
			continue
		}
		fmt.Fprintf(&b, "%s%d;", prefix, r)
	}
	return b.String()
}

// isWordRune tells whether a character is a letter or digit, which no reader takes
// for markup.
func isWordRune(r rune) bool {
	return r < 0x80 && (r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9') || r >= 0x80 && (unicode.IsLetter(r) || unicode.IsDigit(r) || r == '…')
}

var (
	// reference are words which forges link: GH-12, ABC-12, and commits by their hash.
	reference = regexp.MustCompile(`^(?:[A-Za-z][A-Za-z0-9]*-[0-9]+|[0-9a-fA-F]{7,})$`)
	emoji     = regexp.MustCompile(`:(?:[0-9]*[A-Za-z+-][A-Za-z0-9+-]*|100|1234):`)
)

// harmless tells whether a word may stand in a paragraph as it is.
func harmless(word string) bool {
	for i, r := range word {
		switch {
		case isWordRune(r) || strings.ContainsRune(`.,;:()'"=`, r):
		case r == '%' && i > 0 && word[i-1] >= '0' && word[i-1] <= '9':
		case r == '-' && i > 0:
		case r == '/' && i > 0 && i < len(word)-1:
		default:
			return false
		}
	}
	lower := strings.ToLower(word)
	return !strings.Contains(lower, "http") && !strings.Contains(lower, "www.") &&
		!reference.MatchString(strings.Trim(word, `.,;:()'"`)) && !emoji.MatchString(word)
}

// clip cuts a text to a number of characters, the last of which then says so.
func clip(text string, width int) string {
	if r := []rune(text); len(r) > width {
		return string(r[:width-1]) + "…"
	}
	return text
}
