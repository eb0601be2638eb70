package state

// BackupOmissions counts the data that applications were using, but that no backup block covered, when a backup was
// made. It has no names of data, because a manifest is not encrypted.
type BackupOmissions struct {
	Volumes     int `json:"volumes,omitempty"`     // the number of named volumes that were not covered
	Directories int `json:"directories,omitempty"` // the number of directories and files that were not covered
	// Images is the number of images that were not covered, and that no registry is known to have.
	Images int   `json:"images,omitempty"`
	Bytes  int64 `json:"bytes,omitempty"` // the total size of the omitted data whose size was known
	// NotChecked are the names of the nodes that could not be checked for such data.
	NotChecked []string `json:"not_checked,omitempty"`
}
