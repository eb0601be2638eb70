package database

import (
	"path"
	"slices"
	"strings"
)

// Unsupported is a store that requeen has no method for, and whose manual does not allow a copy of its files while it runs.
type Unsupported struct {
	Title  string
	Images []string // patterns of the end of its images' names, without a tag
	Reason string   // a clause
	Remedy string   // sentences
}

const (
	noFileCopy  = "its manual supports no copy of its files, which may lose data without an error"
	ownSnapshot = "If this source holds only its snapshots, nothing is needed. " +
		"Otherwise have it write snapshots of its own into another volume, or exclude the source if its index can be built anew."
)

var unsupported = []Unsupported{
	{Title: "Elasticsearch", Images: []string{"elasticsearch", "elasticsearch-oss"}, Reason: noFileCopy, Remedy: ownSnapshot},
	{Title: "OpenSearch", Images: []string{"opensearch"}, Reason: noFileCopy, Remedy: ownSnapshot},
	{Title: "SQL Server", Images: []string{"mssql/server", "mssql/rhel/server", "mssql-server*", "azure-sql-edge"},
		Reason: "its manual supports no copy of its files while it runs",
		Remedy: "Give the source a block with quiesce, or with a before command that runs BACKUP DATABASE."},
	{Title: "Dragonfly", Images: []string{"dragonflydb/dragonfly"}, Reason: "its files have only its last snapshot, which may be of any age",
		Remedy: "Give the source a block with quiesce, or with a before command that runs SAVE."},
}

// UnsupportedOf returns the store that an image runs. repository is its name without a tag.
func UnsupportedOf(repository string) (store Unsupported, found bool) {
	parts := strings.Split(repository, "/")
	isEnd := func(pattern string) bool {
		matches, _ := path.Match(pattern, path.Join(parts[max(0, len(parts)-1-strings.Count(pattern, "/")):]...))
		return matches
	}
	for _, store := range unsupported {
		if slices.ContainsFunc(store.Images, isEnd) {
			return store, true
		}
	}
	return Unsupported{}, false
}
