package host

import (
	"path"
	"regexp"
	"strings"
)

// restoreWorkDirPatterns match the directories that data restores create next to or inside their target, for former and for
// unpacked data. They also match the clone that a backup by an earlier release may have left.
var restoreWorkDirPatterns = []string{"*.requeen-*.volume.*", "*.requeen-*.directory.*", "*.requeen-clone"}

// tarExcludeOptions returns the GNU tar options that exclude the files matching patterns, and the directories that
// restores have set aside. A pattern with a slash is anchored at the archive's root. Any other pattern matches a name
// at any depth.
func tarExcludeOptions(patterns []string) []string {
	options := []string{"--wildcards", "--no-wildcards-match-slash"}
	for _, pattern := range append(append([]string{}, restoreWorkDirPatterns...), patterns...) {
		if pattern = tarGlobToPortable(pattern); strings.Contains(pattern, "/") {
			options = append(options, "--anchored", "--exclude=."+path.Clean("/"+pattern))
		} else { // The leading directory keeps .* from matching the root, which tar calls ".".
			options = append(options, "--no-anchored", "--exclude=*/"+pattern)
		}
	}
	return options
}

// nonPortableGlobSyntax matches the parts of a glob that tar, restic and Go interpret differently, and escaped
// characters.
var nonPortableGlobSyntax = regexp.MustCompile(`\\.|\[!|\*+`)

// tarGlobToPortable rewrites a tar glob so that restic and Go's path.Match interpret it as tar does. Neither of them knows
// [!x], and restic takes ** for any number of directories.
func tarGlobToPortable(pattern string) string {
	if !strings.Contains(pattern, "[!") && !strings.Contains(pattern, "**") { // This fast path runs for each file.
		return pattern
	}
	return nonPortableGlobSyntax.ReplaceAllStringFunc(pattern, func(part string) string {
		switch part[0] {
		case '[':
			return "[^"
		case '*':
			return "*"
		}
		return part
	})
}

// tarOptionToKeepBaseName returns the GNU tar option that stores a single file under the base name of the given path, even if
// that path is a symbolic link to a file with another name.
func tarOptionToKeepBaseName(file string) string {
	return "--transform=s|.*|./" + strings.NewReplacer(`\`, `\\`, `&`, `\&`, `|`, `\|`).Replace(path.Base(file)) + "|"
}

// IsExcluded reports whether any of the exclude patterns matches a path or one of its parent directories. The path is
// relative to the root of the backed-up directory.
func IsExcluded(relative string, patterns []string) bool {
	for p := path.Join("/", relative); p != "/"; p = path.Dir(p) {
		for _, pattern := range patterns {
			name := path.Base(p)
			if pattern = tarGlobToPortable(pattern); strings.Contains(pattern, "/") {
				pattern, name = path.Clean("/"+pattern), p
			}
			if matches, _ := path.Match(pattern, name); matches {
				return true
			}
		}
	}
	return false
}

// EscapeGlob escapes the glob characters in p, so that the returned pattern matches only that path.
func EscapeGlob(p string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(p)
}

// ExcludePatternsForSubdirectory rewrites the exclude patterns of a directory for one of its subdirectories, folder, so that they
// exclude the same files there. folder is a relative path, and must not be excluded itself.
func ExcludePatternsForSubdirectory(patterns []string, folder string) (below []string) {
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
