package repository

import (
	"slices"
	"strings"

	"github.com/requeen/requeen/internal/repository/layout"
	"github.com/requeen/requeen/internal/repository/store"
)

func (r *Repository) clusterKeyPrefix() string { return r.cluster + "/" }

func (r *Repository) backupKeyPrefix(id string) string { return r.cluster + "/" + id + "/" }

// backupFileKey returns the storage key of the file name in the directory of the backup id.
func (r *Repository) backupFileKey(id, name string) string { return r.backupKeyPrefix(id) + name }

// withoutUnrelatedFiles returns the manifest, the archives and the temporary files from a listing of a backup's
// directory. It drops all other files, such as those that a NAS or a desktop adds.
func withoutUnrelatedFiles(prefix string, listing []store.Object) []store.Object {
	return slices.DeleteFunc(slices.Clone(listing), func(o store.Object) bool {
		name := strings.TrimPrefix(o.Key, prefix)
		return name != layout.ManifestName && !layout.IsStoredName(name) && !layout.TempFilePattern.MatchString(name)
	})
}
