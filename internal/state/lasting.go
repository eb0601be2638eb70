package state

// Lasting is the size of a source's regular files on its host, without logs and caches. It does not depend
// on the method of the copy.
type Lasting struct {
	Files int64 `json:"files"`         // their number
	Bytes int64 `json:"bytes"`         // the sum of their sizes
	Old   int64 `json:"old,omitempty"` // the number of those that were not modified for a week
	// Rule marks the patterns by which logs and caches were recognised. Only measures with the same mark can be compared.
	Rule string `json:"rule,omitempty"`
	// Sample shows whether another directory has these files.
	Sample FileSample `json:"sample,omitempty"`
}

// Instance is one database's data directory, from its initialisation on.
type Instance struct {
	Kind      string `json:"kind"`      // such as postgresql
	Directory string `json:"directory"` // relative to the source, in the form of Database.Directory
	// Mark is a digest of the identifier that the database drew when it was initialised. A restart, a minor
	// upgrade and a restore keep the mark. A start from nothing makes another one.
	Mark string `json:"mark"`
}
