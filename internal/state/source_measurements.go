package state

// Lasting measures the regular files of a source on its host, excluding logs and caches, so that consecutive backups
// can be compared for data loss. The numbers do not depend on how the source is copied.
type Lasting struct {
	Files int64 `json:"files"`         // the number of files
	Bytes int64 `json:"bytes"`         // the total size of the files
	Old   int64 `json:"old,omitempty"` // the number of files that were not modified for a week
	// Rule is a digest of the patterns by which logs and caches were excluded. Only measurements with the same digest
	// can be compared.
	Rule string `json:"rule,omitempty"`
	// Sample is a small sample of the files, with which requeen checks whether another directory has the same files.
	Sample FileSample `json:"sample,omitempty"`
}

// Instance identifies one initialised data directory of a database, so that a reinitialised database can be detected.
type Instance struct {
	Kind      string `json:"kind"`      // the kind of database, such as postgresql
	Directory string `json:"directory"` // the data directory's path within the source, such as . or ./data
	// Mark is a digest of the identifier that the database generated when it was initialised. It survives restarts,
	// minor upgrades and restores, and changes if the database is initialised again.
	Mark string `json:"mark"`
}
