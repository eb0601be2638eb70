package repository

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
)

func (r *Repository) clusterPrefix() string { return r.cluster + "/" }

func (r *Repository) backupPrefix(id string) string { return r.cluster + "/" + id + "/" }

func (r *Repository) key(id, name string) string { return r.backupPrefix(id) + name }

// ownObjects leaves out what lies under a backup's ID and is nothing that requeen stores: a NAS
// and a desktop put files of their own beside any other.
func ownObjects(prefix string, there []store.Object) []store.Object {
	return slices.DeleteFunc(slices.Clone(there), func(o store.Object) bool {
		name := strings.TrimPrefix(o.Key, prefix)
		return name != layout.ManifestName && !layout.IsStoredName(name) && !layout.Unfinished.MatchString(name)
	})
}
