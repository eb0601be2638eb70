package host

import (
	"path"
	"strings"
)

// setAsidePatterns match what restores of data have set aside or unpacked, beside a place or inside it.
var setAsidePatterns = []string{"*.requeen-*.volume.*", "*.requeen-*.directory.*"}

// excludeOptions returns the options of GNU tar that leave out the files which patterns name, and
// set-asides. A pattern with a slash starts at the top, any other matches a name at any depth.
func excludeOptions(patterns []string) []string {
	options := []string{"--wildcards", "--no-wildcards-match-slash"}
	for _, pattern := range append(append([]string{}, setAsidePatterns...), patterns...) {
		if strings.Contains(pattern, "/") {
			options = append(options, "--anchored", "--exclude=."+path.Clean("/"+pattern))
		} else { // with a directory before it, so that .* does not match the top, which tar calls "."
			options = append(options, "--no-anchored", "--exclude=*/"+pattern)
		}
	}
	return options
}

// renameOption returns the option of GNU tar that stores a single file under the name that its path ends
// in, wherever a link leads.
func renameOption(file string) string {
	return "--transform=s|.*|./" + strings.NewReplacer(`\`, `\\`, `&`, `\&`, `|`, `\|`).Replace(path.Base(file)) + "|"
}
