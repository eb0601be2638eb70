package data

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/lists"
	"github.com/requeen/requeen/internal/state"
)

// MostParts is how many parts of a backup a message lists.
const MostParts = 20

// PartsOf are the parts of a backup, as -only names them.
func PartsOf(b *state.Backup) []string {
	parts := []string{PartSwarm}
	for _, d := range b.Data {
		parts = append(parts, d.ID())
		for _, db := range d.Databases {
			parts = lists.AppendNew(parts, state.DatabasePart+"."+db.Name)
		}
	}
	for _, c := range b.Containers {
		parts = append(parts, c.ID())
	}
	return parts
}

// Holds reports whether a backup lists a wanted source or container.
func Holds(b *state.Backup, wanted func(id string) bool) bool {
	return slices.ContainsFunc(b.Data, func(d state.BackupData) bool { return wanted(d.ID()) }) ||
		slices.ContainsFunc(b.Containers, func(c state.BackupContainer) bool { return wanted(c.ID()) })
}

// PartSwarm names the swarm itself among the parts of a backup.
const PartSwarm = "swarm"

// Flags repeats a flag for each of its values.
func Flags(name string, values []string) string {
	return " -" + name + "=" + strings.Join(values, ",")
}
