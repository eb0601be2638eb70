package layout

import (
	"strings"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/words"
)

// segment is a line of prose, or a command.
type segment struct {
	text      string
	isCommand bool
}

// segments splits a text at its newlines and around the commands that it offers.
func segments(text string) (list []segment) {
	for line := range strings.SplitSeq(text, "\n") {
		if command, isMarked := strings.CutPrefix(line, "$ "); isMarked {
			list = append(list, segment{Plain(command), true})
			continue
		}
		for rest := Plain(line); rest != ""; {
			var before, command string
			if before, command, rest = words.CutCommand(rest); before != "" {
				list = append(list, segment{text: before})
			}
			if command != "" {
				list = append(list, segment{command, true})
			}
		}
	}
	return list
}

// fields splits prose into words. A command in it counts as one word.
func fields(text string) (list []string) {
	for text != "" {
		start, end := words.FindCommand(text)
		if start == end {
			return append(list, strings.Fields(text)...)
		}
		start = strings.LastIndex(text[:start], " ") + 1
		punctuation, rest, _ := strings.Cut(text[end:], " ")
		list = append(append(list, strings.Fields(text[:start])...), text[start:end]+punctuation)
		text = rest
	}
	return list
}

// wrap breaks prose into lines. The first line has first columns, and the others have rest.
func wrap(text string, first, rest int) (lines []string) {
	if columns(text) <= first {
		return []string{text}
	}
	line, width := "", first
	for _, word := range fields(text) {
		switch {
		case line == "":
			line = word
		case columns(line)+1+columns(word) > width:
			lines = append(lines, line)
			line, width = word, rest
		default:
			line += " " + word
		}
	}
	return append(lines, line)
}

func columns(text string) int { return utf8.RuneCountInString(text) }

func pad(text string, width int) string {
	return text + strings.Repeat(" ", max(0, width-columns(text)))
}
