package state

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// applicationPrefix stands before the name of an application in -only, in include, and in Backup.Only.
const applicationPrefix = "application."

// Includes reports whether patterns such as application.shop name one of the applications. No patterns name all.
func Includes(patterns []string, applications ...string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(applications, func(name string) bool { return NamedBy(patterns, applicationPrefix+name) })
}

// IsPartial reports whether a backup holds the data of some applications only. It always holds all objects of the swarm.
func (b *Backup) IsPartial() bool { return len(b.Only) > 0 }

// HoldsParts reports whether a partial backup holds all that -only names. That is never known of a pattern or of
// the swarm's objects, whose data may be any application's.
func (b *Backup) HoldsParts(parts []string) bool {
	lacks := func(part string) bool {
		if strings.ContainsAny(part, "*?[") {
			return true
		}
		if strings.HasPrefix(part, applicationPrefix) {
			return !NamedBy(b.Only, part)
		}
		return !b.Holds(part) && !slices.ContainsFunc(b.Containers, func(c BackupContainer) bool { return NamedBy([]string{part}, c.ID()) })
	}
	return len(parts) > 0 && !slices.ContainsFunc(parts, lacks)
}

// ApplicationParts returns the names of applications as -only takes them.
func ApplicationParts(names []string) []string {
	return lists.Map(names, func(name string) string { return applicationPrefix + name })
}
