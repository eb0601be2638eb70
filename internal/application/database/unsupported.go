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
	// DataDirectories are the paths at which the usual images keep the store's data.
	DataDirectories []string
	// OwnBackupPhrase completes "a before command that".
	OwnBackupPhrase string
}

var unsupportedStores = []UnsafeToCopyDataStore{
	{Title: "Elasticsearch", ImagePatterns: []string{"elasticsearch", "elasticsearch-oss"},
		DataDirectories: []string{"/usr/share/elasticsearch/data", "/bitnami/elasticsearch/data"},
		OwnBackupPhrase: "takes a snapshot into another volume"},
	{Title: "OpenSearch", ImagePatterns: []string{"opensearch"},
		DataDirectories: []string{"/usr/share/opensearch/data", "/bitnami/opensearch/data"},
		OwnBackupPhrase: "takes a snapshot into another volume"},
	{Title: "SQL Server", ImagePatterns: []string{"mssql/server", "mssql/rhel/server", "mssql-server*", "azure-sql-edge"},
		DataDirectories: []string{"/var/opt/mssql/data"},
		OwnBackupPhrase: "runs BACKUP DATABASE"},
}

// directoriesWithoutStoreData are the names of directories that hold a store's own backups, its settings or its logs.
var directoriesWithoutStoreData = []string{
	"backup", "backups", "snapshots", "config", "certs", "secrets", "plugins", "log", "logs",
}

// MayKeepDataIn reports whether the store may keep its data in a source of its container. targetsBySource lists the
// paths at which each of the container's sources is mounted. If none is at a usual data directory, any source may hold
// the data, unless its path suggests otherwise.
func (s UnsafeToCopyDataStore) MayKeepDataIn(source string, targetsBySource map[string][]string) bool {
	overlapsData := func(target string) bool {
		return slices.ContainsFunc(s.DataDirectories, func(dir string) bool {
			return strings.HasPrefix(dir+"/", target+"/") || strings.HasPrefix(target, dir+"/")
		})
	}
	targets := targetsBySource[source]
	if len(targets) == 0 || slices.ContainsFunc(targets, overlapsData) {
		return true
	}
	for _, others := range targetsBySource {
		if slices.ContainsFunc(others, overlapsData) {
			return false
		}
	}
	holdsNoData := func(name string) bool { return slices.Contains(directoriesWithoutStoreData, name) }
	return slices.ContainsFunc(targets, func(target string) bool {
		return !slices.ContainsFunc(strings.Split(target, "/"), holdsNoData)
	})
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

// OwnBackupPhraseOf completes "a before command that" for the store with the given title.
func OwnBackupPhraseOf(title string) string {
	for _, store := range unsupportedStores {
		if store.Title == title {
			return store.OwnBackupPhrase
		}
	}
	return "makes it save its data"
}
