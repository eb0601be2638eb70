package host

import (
	"path"
	"regexp"
	"strings"
)

// setAsidePatterns match what restores of data have set aside or unpacked, beside a place or inside it,
// and the clone that a backup of an earlier release may have left.
var setAsidePatterns = []string{"*.requeen-*.volume.*", "*.requeen-*.directory.*", "*.requeen-clone"}

// excludeOptions returns the options of GNU tar that leave out the files which patterns name, and
// set-asides. A pattern with a slash starts at the top, any other matches a name at any depth.
func excludeOptions(patterns []string) []string {
	options := []string{"--wildcards", "--no-wildcards-match-slash"}
	for _, pattern := range append(append([]string{}, setAsidePatterns...), patterns...) {
		if pattern = portable(pattern); strings.Contains(pattern, "/") {
			options = append(options, "--anchored", "--exclude=."+path.Clean("/"+pattern))
		} else { // with a directory before it, so that .* does not match the top, which tar calls "."
			options = append(options, "--no-anchored", "--exclude=*/"+pattern)
		}
	}
	return options
}

var dialect = regexp.MustCompile(`\\.|\[!|\*+`)

// portable returns a pattern that means to restic and to Go what it does to tar: they don't know [!x], and
// restic takes ** for any number of directories.
func portable(pattern string) string {
	if !strings.Contains(pattern, "[!") && !strings.Contains(pattern, "**") { // it is called for each file
		return pattern
	}
	return dialect.ReplaceAllStringFunc(pattern, func(part string) string {
		switch part[0] {
		case '[':
			return "[^"
		case '*':
			return "*"
		}
		return part
	})
}

// renameOption returns the option of GNU tar that stores a single file under the name that its path ends
// in, wherever a link leads.
func renameOption(file string) string {
	return "--transform=s|.*|./" + strings.NewReplacer(`\`, `\\`, `&`, `\&`, `|`, `\|`).Replace(path.Base(file)) + "|"
}

// IsExcluded reports whether patterns leave out a path below the top, or a directory above it.
func IsExcluded(relative string, patterns []string) bool {
	for p := path.Join("/", relative); p != "/"; p = path.Dir(p) {
		for _, pattern := range patterns {
			name := path.Base(p)
			if pattern = portable(pattern); strings.Contains(pattern, "/") {
				pattern, name = path.Clean("/"+pattern), p
			}
			if matches, _ := path.Match(pattern, name); matches {
				return true
			}
		}
	}
	return false
}

// LiteralPattern returns the pattern that matches a path and nothing else.
func LiteralPattern(p string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(p)
}

// PatternsBelow returns the patterns that leave out the same files with a folder as the top. The folder is relative, and not excluded.
func PatternsBelow(patterns []string, folder string) (below []string) {
	folder = path.Join("/", folder)
	depth := strings.Count(folder, "/")
	for _, pattern := range patterns {
		if !strings.Contains(pattern, "/") || folder == "/" {
			below = append(below, pattern)
			continue
		}
		parts := strings.Split(path.Clean("/"+pattern), "/")
		if len(parts) > depth+1 && IsExcluded(folder, []string{strings.Join(parts[:depth+1], "/")}) {
			below = append(below, "/"+strings.Join(parts[depth+1:], "/"))
		}
	}
	return below
}
