package view

import (
	"strings"
	"unicode/utf8"

	"github.com/requeen/requeen/internal/base/words"
	"github.com/requeen/requeen/internal/cluster"
)

// goalOf is the title of a goal, with its node where the title does not name it.
func goalOf(u cluster.Unmet) string {
	if u.Node != "" && !names(u.Goal, u.Node) {
		return u.Goal + " (" + u.Node + ")"
	}
	return u.Goal
}

// names reports whether a title names a node: "m10 is a worker" does not name m1. All that a plan
// file has of a goal is its title, so that is read as a person reads it.
func names(title, node string) bool {
	for from := 0; ; from++ {
		at := strings.Index(title[from:], node)
		if at < 0 {
			return false
		}
		from += at
		if !words.IsNameRune(utf8.DecodeLastRuneInString(title[:from])) && !words.IsNameRune(utf8.DecodeRuneInString(title[from+len(node):])) {
			return true
		}
	}
}
