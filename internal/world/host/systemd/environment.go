// Package systemd writes the units of a schedule, and reads what systemd shows of a unit. It works
// on texts alone and reaches no machine.
package systemd

import (
	"regexp"
	"strings"
)

// What systemd makes of the files, variables and words of a unit, by systemd.exec(5)
// and systemd.service(5). Nothing of them is given to a shell.

const blanks = " \t\n\r"

var variableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// ReadEnvironmentFile puts the variables of an EnvironmentFile into env. Until systemd
// 254 a backslash at the end of a comment joined the next line to it.
func ReadEnvironmentFile(text string, systemd int, env map[string]string) {
	for text != "" {
		text = strings.TrimLeft(text, blanks)
		if text == "" {
			return
		}
		if text[0] == '#' || text[0] == ';' {
			text = afterComment(text, systemd)
			continue
		}
		end := strings.IndexAny(text, "=\n\r")
		if end < 0 {
			return
		}
		if text[end] != '=' {
			text = text[end:]
			continue
		}
		name := strings.TrimRight(text[:end], blanks)
		var value string
		value, text = environmentValue(text[end+1:])
		if variableName.MatchString(name) { // "export A=b" is none
			env[name] = value
		}
	}
}

func afterComment(text string, systemd int) string {
	for {
		end := strings.IndexAny(text, "\n\r")
		if end < 0 {
			return ""
		}
		joined := systemd > 0 && systemd < 254 && strings.HasSuffix(text[:end], `\`)
		text = text[end+1:]
		if !joined {
			return text
		}
	}
}

// environmentValue reads up to the end of a line that no quote and no backslash
// holds open.
func environmentValue(text string) (value, rest string) {
	var b strings.Builder
	kept := 0    // what no blank at the end takes away
	bare := true // nothing of it has been read, or a quote was closed
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '\n' || c == '\r':
			return b.String()[:kept], text[i+1:]
		case bare && (c == '"' || c == '\''):
			n := quoted(text[i:], &b)
			i += n - 1
			kept = b.Len()
		case c == '\\':
			if i++; i < len(text) && text[i] != '\n' && text[i] != '\r' {
				b.WriteByte(text[i])
			}
			kept, bare = b.Len(), false
		case strings.IndexByte(blanks, c) >= 0:
			if !bare {
				b.WriteByte(c)
			}
		default:
			b.WriteByte(c)
			kept, bare = b.Len(), false
		}
	}
	return b.String()[:kept], ""
}

// quoted reads what stands in the quotes with which the text begins, and gives how
// long it is with them.
func quoted(text string, b *strings.Builder) int {
	quote := text[0]
	for i := 1; i < len(text); i++ {
		c := text[i]
		switch {
		case c == quote:
			return i + 1
		case c == '\\' && quote == '"' && i+1 < len(text):
			i++
			if strings.IndexByte("\"\\`$", text[i]) < 0 && text[i] != '\n' {
				b.WriteByte('\\')
			}
			if text[i] != '\n' {
				b.WriteByte(text[i])
			}
		default:
			b.WriteByte(c)
		}
	}
	return len(text)
}

// SplitQuoted splits as systemd does a variable that is a word of its own: quotes keep
// blanks, and a backslash any character.
func SplitQuoted(text string) []string {
	var words []string
	var b strings.Builder
	quote, begun := byte(0), false
	for i := 0; i < len(text); i++ {
		c := text[i]
		switch {
		case c == '\\' && i+1 < len(text):
			i++
			b.WriteByte(text[i])
			begun = true
		case quote != 0 && c == quote:
			quote = 0
		case quote != 0:
			b.WriteByte(c)
		case c == '"' || c == '\'':
			quote, begun = c, true
		case strings.IndexByte(blanks, c) >= 0:
			if begun {
				words = append(words, b.String())
			}
			b.Reset()
			begun = false
		default:
			b.WriteByte(c)
			begun = true
		}
	}
	if begun {
		words = append(words, b.String())
	}
	return words
}

// ReadAssignments puts into env what systemctl shows of variables: NAME=VALUE words, in
// quotes where they hold blanks. Old releases leave the quotes out, so that a word
// which assigns nothing belongs to the value before it.
func ReadAssignments(text string, env map[string]string) {
	last := ""
	for _, word := range SplitQuoted(text) {
		name, value, assigns := strings.Cut(word, "=")
		switch {
		case assigns && variableName.MatchString(name):
			env[name], last = value, name
		case last != "":
			env[last] += " " + word
		}
	}
}

// setBySystemd tells of a variable that systemd itself gives a service: its value is
// known once that runs.
func setBySystemd(name string) bool {
	switch name {
	case "HOME", "USER", "LOGNAME", "SHELL", "INVOCATION_ID", "MAINPID":
		return true
	}
	return strings.HasSuffix(name, "_DIRECTORY")
}

// Expand puts the variables into a command's words: $NAME as a word of its own becomes
// none or several words, ${NAME} stands for its value anywhere, and any other $ for
// itself. What is set nowhere is empty. open is a variable whose value can't be
// known, "" where there is none.
func Expand(words []string, env map[string]string) (out []string, open string) {
	get := func(name string) string {
		value, set := env[name]
		if !set && setBySystemd(name) {
			open = name
		}
		return value
	}
	for _, word := range words {
		if len(word) > 1 && word[0] == '$' && word[1] != '{' && word[1] != '$' {
			out = append(out, SplitQuoted(get(word[1:]))...)
			continue
		}
		var b strings.Builder
		for i := 0; i < len(word); i++ {
			rest := word[i:]
			end := strings.IndexByte(rest, '}')
			switch {
			case strings.HasPrefix(rest, "$$"):
				b.WriteByte('$')
				i++
			case strings.HasPrefix(rest, "${") && end > 0:
				b.WriteString(get(rest[2:end]))
				i += end
			default:
				b.WriteByte(word[i])
			}
		}
		out = append(out, b.String())
	}
	return out, open
}

// ExecStart reads "{ path=PROGRAM ; argv[]=WORDS ; ignore_errors=no ; … }".
func ExecStart(text string) (program, words string) {
	head, rest, _ := strings.Cut(text, " ; argv[]=")
	_, program, _ = strings.Cut(head, "path=")
	if end := strings.LastIndex(rest, " ; ignore_errors="); end > 0 {
		words = rest[:end]
	}
	return program, words
}
