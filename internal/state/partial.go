package state

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/base/lists"
)

// applicationPrefix precedes an application's name in the -only flag, in the attribute include, and in Backup.Only.
const applicationPrefix = "application."

// IncludesApplication reports whether a pattern such as application.shop matches one of the named applications. An empty list of
// patterns includes everything.
func IncludesApplication(patterns []string, applications ...string) bool {
	return len(patterns) == 0 || slices.ContainsFunc(applications, func(name string) bool {
		return AnyPatternMatchesID(patterns, applicationPrefix+name)
	})
}

// IsPartial reports whether the backup holds the data of only some applications. Even a partial backup holds all of the
// swarm's objects.
func (b *Backup) IsPartial() bool { return len(b.Only) > 0 }

// HoldsParts reports whether a partial backup is known to hold everything that the given -only values select. It
// returns false for a wildcard pattern and for a swarm object, whose data may belong to any application.
func (b *Backup) HoldsParts(parts []string) bool {
	lacks := func(part string) bool {
		if strings.ContainsAny(part, "*?[") {
			return true
		}
		if strings.HasPrefix(part, applicationPrefix) {
			return !AnyPatternMatchesID(b.Only, part)
		}
		isNamed := func(c BackupContainer) bool { return AnyPatternMatchesID([]string{part}, c.ID()) }
		return !b.Holds(part) && !slices.ContainsFunc(b.Containers, isNamed)
	}
	return len(parts) > 0 && !slices.ContainsFunc(parts, lacks)
}

// ApplicationIDs returns application.NAME for each name, which is the form that the -only flag takes.
func ApplicationIDs(names []string) []string {
	return lists.Map(names, func(name string) string { return applicationPrefix + name })
}
