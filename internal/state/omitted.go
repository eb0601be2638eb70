package state

// BackupOmissions is what applications used and no backup block took when a backup was made. It has counts
// only: a manifest is not encrypted.
type BackupOmissions struct {
	Volumes     int   `json:"volumes,omitempty"`     // with a name
	Directories int   `json:"directories,omitempty"` // and single files
	Images      int   `json:"images,omitempty"`      // that no registry is known to have
	Bytes       int64 `json:"bytes,omitempty"`       // of those whose size was known
	// NotChecked are the nodes of which it was not known what they keep.
	NotChecked []string `json:"not_checked,omitempty"`
}
