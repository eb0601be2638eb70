package repository

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
)

func (r *Repository) clusterPrefix() string { return r.cluster + "/" }

func (r *Repository) backupPrefix(id string) string { return r.cluster + "/" + id + "/" }

// key returns the storage key of the file name in the directory of the backup id.
func (r *Repository) key(id, name string) string { return r.backupPrefix(id) + name }

// ownObjects returns the manifest, the archives and the temporary files from a listing of a backup's directory. It
// drops all other files, such as those that a NAS or a desktop adds.
func ownObjects(prefix string, there []store.Object) []store.Object {
	return slices.DeleteFunc(slices.Clone(there), func(o store.Object) bool {
		name := strings.TrimPrefix(o.Key, prefix)
		return name != layout.ManifestName && !layout.IsStoredName(name) && !layout.Unfinished.MatchString(name)
	})
}
