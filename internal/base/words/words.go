// Package words writes what texts for people have in common: plurals, lists, the ends of
// sentences, times, spans of time and sizes. It must know nothing of what the texts are about.
package words

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// Plural is the form of a word that goes with a number: one with 1, many with any other.
func Plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// Count is a number with its word: "1 backup", "3 backups".
func Count(n int, one, many string) string { return fmt.Sprintf("%d %s", n, Plural(n, one, many)) }

// List joins words: "a", "a and b", "a, b and c".
func List(list []string) string {
	last := len(list) - 1
	if last < 1 {
		return strings.Join(list, "")
	}
	return strings.Join(list[:last], ", ") + " and " + list[last]
}

// Quoted puts each word in quotes, as names stand in a sentence.
func Quoted(list []string) []string {
	return lists.Map(list, strconv.Quote)
}

// Few is a List of no more than most words, which counts the rest: "a, b, c and 4 more".
func Few(list []string, most int) string {
	if len(list) <= most {
		return List(list)
	}
	return fmt.Sprintf("%s and %d more", strings.Join(list[:most], ", "), len(list)-most)
}

// Choices are words to choose from: "a, b, c". It leaves out the rest of very many.
func Choices(list []string) string {
	const most = 12
	if len(list) > most {
		return strings.Join(list[:most], ", ") + ", …"
	}
	return strings.Join(list, ", ")
}

// Sentence ends a text with a full stop, where it has none.
func Sentence(text string) string {
	text = strings.TrimSpace(text)
	if text == "" || strings.HasSuffix(text, ".") {
		return text
	}
	return text + "."
}

// Capital begins a text with a capital letter.
func Capital(text string) string {
	if text != "" && text[0] >= 'a' && text[0] <= 'z' {
		return strings.ToUpper(text[:1]) + text[1:]
	}
	return text
}

// Some is Few with up to three words.
func Some(list []string) string { return Few(list, 3) }

// Clause is a sentence without the full stop at its end, to go on with.
func Clause(text string) string { return strings.TrimSuffix(text, ".") }

// OnOff is a switch's position.
func OnOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

// Argument makes one word of a shell's command line of a text.
func Argument(s string) string {
	plain := s != "" && strings.IndexFunc(s, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && !strings.ContainsRune("_-./=:,@+%", r)
	}) < 0
	if plain {
		return s
	}
	return SingleQuoted(s)
}

// Arguments joins texts as words of a shell's command line.
func Arguments(list []string) string { return strings.Join(lists.Map(list, Argument), " ") }

// SingleQuoted is Argument with quotes even where a shell needs none.
func SingleQuoted(s string) string {
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// LastLine returns the last line of a text that is not blank.
func LastLine(s string) string {
	s = strings.TrimSpace(s)
	return strings.TrimSpace(s[strings.LastIndexByte(s, '\n')+1:])
}
