package cli

import (
	"regexp"
	"strings"
)

// digestOf takes a digest as people copy it: with the word before it, with blanks, in capitals, or without sha256.
func digestOf(typed string) string {
	text := strings.ToLower(strings.Trim(typed, " \t\r\n\"'`"))
	text = strings.TrimSpace(strings.TrimPrefix(text, "digest:"))
	return "sha256:" + strings.TrimPrefix(text, "sha256:")
}

var numbered = regexp.MustCompile(`(?i)^(rq)?\d+$`)

// approvedOf takes the codes of -approve as explain does: rq121 and 121 are RQ121.
func approvedOf(typed []string) []string {
	var list []string
	for _, code := range typed {
		if code = strings.TrimSpace(code); numbered.MatchString(code) {
			code = codeOf(code)
		}
		list = append(list, code)
	}
	return list
}
