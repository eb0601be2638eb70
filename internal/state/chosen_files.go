package state

// ChosenFiles summarises what a backup holds of the paths that the -files flag selects for a restore.
type ChosenFiles struct {
	Backup  string   // the backup's ID
	Files   int64    // the number of selected files
	Bytes   int64    // the total size of the selected files
	Missing []string // the requested paths that the backup lacks
	// Link is a selected hard link whose content the archive stores only under the name LinkTarget, or "" if there is
	// none.
	Link, LinkTarget string
	Problem          *Problem // why the backup could not be read; nil if it was read
}
