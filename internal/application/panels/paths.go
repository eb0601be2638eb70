package panels

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// applicationPaths are the directories and files that a panel keeps on the host for each application. %s stands for the
// application's name.
var applicationPaths = []string{"/etc/dokploy/applications/%s", "/etc/dokploy/compose/%s", "/etc/dokploy/traefik/dynamic/%s.yml"}

// PathsOf returns the host directories and files that a panel may keep for an application.
func PathsOf(application string) (paths []string) {
	for _, format := range applicationPaths {
		paths = append(paths, fmt.Sprintf(format, application))
	}
	return paths
}

// HasPathsIn reports whether a panel may keep per-application files somewhere below a host directory.
func HasPathsIn(dir string) bool {
	return slices.ContainsFunc(applicationPaths, func(format string) bool { return state.Within(format, dir) })
}
