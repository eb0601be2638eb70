package panels

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// applicationPaths are the folders and files that a panel keeps on the host for one application, whose name replaces %s.
var applicationPaths = []string{"/etc/dokploy/applications/%s", "/etc/dokploy/compose/%s", "/etc/dokploy/traefik/dynamic/%s.yml"}

// PathsOf returns the folders and files that a panel may keep for an application.
func PathsOf(application string) (paths []string) {
	for _, format := range applicationPaths {
		paths = append(paths, fmt.Sprintf(format, application))
	}
	return paths
}

// HasPathsIn reports whether a panel may keep files of its applications in a directory.
func HasPathsIn(dir string) bool {
	return slices.ContainsFunc(applicationPaths, func(format string) bool { return state.Within(format, dir) })
}
