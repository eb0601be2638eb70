package panels

import (
	"fmt"
	"slices"

	"github.com/requeen/requeen/internal/state"
)

// applicationPathFormats are the directories and files that a panel keeps on the host for each application. %s stands
// for the application's name.
var applicationPathFormats = []string{
	"/etc/dokploy/applications/%s", "/etc/dokploy/compose/%s", "/etc/dokploy/traefik/dynamic/%s.yml",
}

// ApplicationPaths returns the host directories and files that a panel may keep for an application.
func ApplicationPaths(application string) (paths []string) {
	for _, format := range applicationPathFormats {
		paths = append(paths, fmt.Sprintf(format, application))
	}
	return paths
}

// HasApplicationPathsIn reports whether a panel may keep per-application files somewhere below a host directory.
func HasApplicationPathsIn(dir string) bool {
	return slices.ContainsFunc(applicationPathFormats, func(format string) bool { return state.IsPathWithin(format, dir) })
}
