package database

import (
	"path"
	"slices"
	"strings"
)

// UnsafeToCopyDataStore describes a data store that requeen can't copy consistently: requeen has no method for it, and its
// manual does not allow copying its files while it runs.
type UnsafeToCopyDataStore struct {
	Title string
	// ImagePatterns are glob patterns for the last path elements of the store's image names, without a tag.
	ImagePatterns []string
	// Reason is a clause that explains why a copy of the files is unsafe.
	Reason string
	// Remedy is the advice for the user, in complete sentences.
	Remedy string
}

const (
	noFileCopyReason   = "its documentation does not support copying its files, and such a copy may silently lose data"
	ownSnapshotsRemedy = "If this source holds only its snapshots, nothing is needed. Otherwise have it write its " +
		"own snapshots to another volume, or exclude the source if its index can be rebuilt."
)

var unsupportedStores = []UnsafeToCopyDataStore{
	{Title: "Elasticsearch", ImagePatterns: []string{"elasticsearch", "elasticsearch-oss"},
		Reason: noFileCopyReason, Remedy: ownSnapshotsRemedy},
	{Title: "OpenSearch", ImagePatterns: []string{"opensearch"}, Reason: noFileCopyReason, Remedy: ownSnapshotsRemedy},
	{Title: "SQL Server", ImagePatterns: []string{"mssql/server", "mssql/rhel/server", "mssql-server*", "azure-sql-edge"},
		Reason: "its documentation does not support copying its files while it runs",
		Remedy: "Give the source a block with quiesce, or with a before command that runs BACKUP DATABASE."},
	{Title: "Dragonfly", ImagePatterns: []string{"dragonflydb/dragonfly"},
		Reason: "its files contain only its last snapshot, which may be of any age",
		Remedy: "Give the source a block with quiesce, or with a before command that runs SAVE."},
}

// UnsafeToCopyStoreForImage returns the unsupported data store that an image runs, if any. repository is the image's
// name without a tag.
func UnsafeToCopyStoreForImage(repository string) (store UnsafeToCopyDataStore, found bool) {
	parts := strings.Split(repository, "/")
	matchesImageName := func(pattern string) bool {
		matches, _ := path.Match(pattern, path.Join(parts[max(0, len(parts)-1-strings.Count(pattern, "/")):]...))
		return matches
	}
	for _, store := range unsupportedStores {
		if slices.ContainsFunc(store.ImagePatterns, matchesImageName) {
			return store, true
		}
	}
	return UnsafeToCopyDataStore{}, false
}
