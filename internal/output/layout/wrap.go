package layout

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/words"
)

// textSegment is a line of prose, or a command.
type textSegment struct {
	text      string
	isCommand bool
}

// splitProseAndCommands splits a text at its newlines and around the commands that it recommends.
func splitProseAndCommands(text string) (list []textSegment) {
	for line := range strings.SplitSeq(text, "\n") {
		if command, isMarked := strings.CutPrefix(line, "$ "); isMarked {
			list = append(list, textSegment{Plain(command), true})
			continue
		}
		for rest := Plain(line); rest != ""; {
			var before, command string
			if before, command, rest = words.CutSuggestedCommand(rest); before != "" {
				list = append(list, textSegment{text: before})
			}
			if command != "" {
				list = append(list, textSegment{command, true})
			}
		}
	}
	return list
}

// segments splits the paragraph's text into prose and commands. If the paragraph has a label, the first segment is
// prose, and may be empty.
func (p Paragraph) segments() []textSegment {
	list := splitProseAndCommands(p.Text)
	if p.Label != "" && len(list) > 0 && list[0].isCommand {
		return append([]textSegment{{}}, list...)
	}
	return list
}

// RecommendedCommands returns the commands that a text recommends to the reader.
func RecommendedCommands(text string) (commands []string) {
	for _, s := range splitProseAndCommands(text) {
		if s.isCommand {
			commands = append(commands, s.text)
		}
	}
	return commands
}

// unbreakableParts splits prose at the places where a line may break. It never splits inside a command or an
// assignment, or before a flag. Nor does it split before a program's name, since the next line would look like a
// command.
func unbreakableParts(text string) (list []string) {
	isBinding := func(word string) bool { return word == "requeen" || word == "docker" || word == "=" }
	previous := ""
	for _, word := range wordsAndCommands(text) {
		isFlag := strings.HasPrefix(word, "-") && word != "->"
		if len(list) > 0 && (isFlag || isBinding(word) || isBinding(previous)) {
			list[len(list)-1] += " " + word
		} else {
			list = append(list, word)
		}
		previous = word
	}
	return list
}

func wordsAndCommands(text string) []string {
	start, end := words.FindFirstCommandOffsets(text)
	if start == end {
		return strings.Fields(text)
	}
	start = strings.LastIndex(text[:start], " ") + 1
	punctuation, rest, _ := strings.Cut(text[end:], " ")
	return slices.Concat(strings.Fields(text[:start]), []string{text[start:end] + punctuation}, wordsAndCommands(rest))
}

// wrap breaks prose into lines. first is the width of the first line, and rest is that of the others.
func wrap(text string, first, rest int) (lines []string) {
	if textWidth(text) <= first {
		return []string{text}
	}
	line, width := "", first
	for _, word := range unbreakableParts(text) {
		switch {
		case line == "":
			line = word
		case textWidth(line)+1+textWidth(word) > width:
			lines = append(lines, line)
			line, width = word, rest
		default:
			line += " " + word
		}
	}
	return append(lines, line)
}

func textWidth(text string) int { return utf8.RuneCountInString(text) }

func padRight(text string, width int) string {
	return text + strings.Repeat(" ", max(0, width-textWidth(text)))
}
