package words

import (
	"regexp"
	"strings"
)

// shellVariablePattern matches a path element that is a shell variable, such as $HOME or ${HOME}.
var shellVariablePattern = regexp.MustCompile(`(?:^|/)(\$[A-Za-z_]\w*|\$\{\w+\})(?:/|$)`)

// UnexpandedShellSyntax returns the part of a path that a shell would have expanded, such as ~ or $HOME, or "" if there is none.
func UnexpandedShellSyntax(path string) string {
	if strings.HasPrefix(path, "~") {
		return "~"
	}
	if m := shellVariablePattern.FindStringSubmatch(path); m != nil {
		return m[1]
	}
	return ""
}
