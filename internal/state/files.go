package state

// ChosenFiles is what a backup holds of the paths that -files names.
type ChosenFiles struct {
	Backup       string // its ID
	Files, Bytes int64
	Missing      []string // the paths that it lacks
	// Link is a hard link among them whose content the archive has only under the name LinkTarget.
	Link, LinkTarget string
	Problem          *Problem // why the backup could not be read
}
