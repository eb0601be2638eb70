package plan

import (
	"reflect"
	"slices"

	"github.com/requeen/requeen/internal/base/cmdline"
	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// Declined reports whether the operator has given up the interrupted data restore with the given ID, by removing
// ScaleWaitsLabel from all its services. They then run with the existing data.
func Declined(st *state.State, restore string) bool {
	return slices.ContainsFunc(cluster.PendingRestores(st), func(r *cluster.PendingRestore) bool {
		return r.ID == restore && r.Declined
	})
}

// IsPartOfDatabase reports whether a path in a backed-up source overlaps a database's files, which -files can't restore.
func IsPartOfDatabase(held state.BackupData, path string) bool {
	return data.DescribeDatabaseOverlappingPath(held, path) != ""
}

// PartSwarm is the name by which -only and -exclude select the swarm's own state in a backup. Data is named like its
// block: volume.pgdata, directory.traefik.
const PartSwarm = selection.PartSwarm

// DataNodesAtOnce is the minimum number of nodes whose data a backup reads in parallel. It reads more if there is
// enough free memory.
const DataNodesAtOnce = backup.NodesAtOnce

// DeclaresDump reports whether cfg has a database block with the given name whose settings equal dump.
func DeclaresDump(cfg *schema.Config, name string, dump *state.Dump) bool {
	return slices.ContainsFunc(cfg.Backups, func(b schema.Backup) bool {
		return slices.ContainsFunc(b.Data, func(d schema.Data) bool {
			return d.Dump != nil && d.Name == name && reflect.DeepEqual(data.DumpSettingsFromConfig(d.Dump), dump)
		})
	})
}

// AskedBy returns the -restore, -only and -exclude flags of a restore request, sorted and without duplicates.
func AskedBy(restore string, only, exclude []string) []string {
	list := []string{cmdline.StoredBackupPrefix + restore}
	for _, part := range only {
		list = append(list, "-only="+part)
	}
	for _, part := range exclude {
		list = append(list, "-exclude="+part)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// AskedFiles returns a -files flag for each path, sorted and without duplicates. In a plan they follow the flags from
// AskedBy.
func AskedFiles(paths []string) (flags []string) {
	for _, p := range slices.Compact(slices.Sorted(slices.Values(paths))) {
		flags = append(flags, "-files="+p)
	}
	return flags
}

// PartMissing is the value of -only that selects every object, volume, directory and image of a backup that the running
// swarm lacks.
const PartMissing = selection.SelectAllMissingParts

// ObjectKinds lists the kinds of swarm objects that can be restored individually, in dependency order.
var ObjectKinds = selection.ObjectKindsInDependencyOrder

// IsObject reports whether a value of -only or -exclude selects individual swarm objects, such as secret.NAME,
// stack.NAME, application.NAME or missing.
func IsObject(part string) bool { return selection.SelectsSwarmObjects(part) }

// Renamed splits a value of -only that restores an object under another name, such as secret.old=new, into the pattern
// and the new name.
func Renamed(part string) (pattern, as string) { return selection.SplitRename(part) }

// SecretsToCompare returns the secrets of a backup that are requested, directly or through a requested service. It maps
// each to the name of the existing secret whose value must be compared with it to decide how it is restored.
func SecretsToCompare(only, exclude []string, parts *state.Parts) map[string]string {
	return selection.LiveSecretNameByRequestedSecret(only, exclude, parts)
}

// NamedBy reports whether any of the patterns matches the name of a backup's part. In a pattern, * matches any text.
func NamedBy(patterns []string, part string) bool { return state.AnyPatternMatchesID(patterns, part) }
