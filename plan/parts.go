package plan

import (
	"reflect"
	"slices"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state"
	"github.com/requeen/requeen/plan/internal/backup"
	"github.com/requeen/requeen/plan/internal/data"
	"github.com/requeen/requeen/plan/internal/selection"
	"github.com/requeen/requeen/schema"
)

// Declined tells whether somebody has let the services of a restore of data run on what is there,
// by taking ScaleWaitsLabel off all of them.
func Declined(st *state.State, restore string) bool {
	return slices.ContainsFunc(cluster.PendingRestores(st), func(r *cluster.PendingRestore) bool { return r.ID == restore && r.Declined })
}

// PartSwarm names the swarm itself among the parts of a backup; its data are named as
// their blocks are: volume.pgdata, directory.traefik.
const PartSwarm = selection.PartSwarm

// DataNodesAtOnce is the least number of nodes whose data are read side by side. Free memory allows more.
const DataNodesAtOnce = backup.NodesAtOnce

// DeclaresDump reports whether a configuration has a database block from which a step's dump is made.
func DeclaresDump(cfg *schema.Config, name string, dump *state.Dump) bool {
	return slices.ContainsFunc(cfg.Backups, func(b schema.Backup) bool {
		return slices.ContainsFunc(b.Data, func(d schema.Data) bool {
			return d.Dump != nil && d.Name == name && reflect.DeepEqual(data.DumpOf(d.Dump), dump)
		})
	})
}

// AskedBy are the flags that ask for parts of a backup, in one order.
func AskedBy(restore string, only, exclude []string) []string {
	list := []string{"-restore=" + restore}
	for _, part := range only {
		list = append(list, "-only="+part)
	}
	for _, part := range exclude {
		list = append(list, "-exclude="+part)
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// AskedFiles are the flags that ask for single files, in one order. They follow those of AskedBy.
func AskedFiles(paths []string) (flags []string) {
	for _, p := range slices.Compact(slices.Sorted(slices.Values(paths))) {
		flags = append(flags, "-files="+p)
	}
	return flags
}

// PartMissing names, among the parts of a backup, every object, volume, directory and image that the living
// swarm lacks.
const PartMissing = selection.PartMissing

// ObjectKinds are the kinds of objects that come back by themselves, in the order of their
// needs.
var ObjectKinds = selection.ObjectKinds

// IsObject tells whether a part is about single objects of the swarm: secret.NAME, stack.NAME,
// application.NAME or missing.
func IsObject(part string) bool { return selection.IsObject(part) }

// Renamed takes a part apart that gives an object another name: secret.old=new.
func Renamed(part string) (pattern, as string) { return selection.Renamed(part) }

// SecretsToCompare are the secrets of a backup that are asked for, or that a service refers to which
// is, each with the name of the living one whose value decides what becomes of it.
func SecretsToCompare(only, exclude []string, parts *state.Parts) map[string]string {
	return selection.SecretsToCompare(only, exclude, parts)
}

// NamedBy tells whether one of the patterns names a part; * stands for anything.
func NamedBy(patterns []string, part string) bool { return state.NamedBy(patterns, part) }
