package words

import (
	"regexp"
	"strings"
)

// shellVariable matches a whole part of a path that a shell would replace by a variable's value.
var shellVariable = regexp.MustCompile(`(?:^|/)(\$[A-Za-z_]\w*|\$\{\w+\})(?:/|$)`)

// Unexpanded is what a shell would have replaced in a path, such as ~ or $HOME; "" if there is nothing.
func Unexpanded(path string) string {
	if strings.HasPrefix(path, "~") {
		return "~"
	}
	if m := shellVariable.FindStringSubmatch(path); m != nil {
		return m[1]
	}
	return ""
}
