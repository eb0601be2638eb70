package document

// Rollback says which applications a plan takes back to a backup, and how that can be undone.
type Rollback struct {
	// ID names the rollback. A plan that continues an interrupted one has the same.
	ID           string   `json:"id"`
	Backup       string   `json:"backup"`       // the ID of the backup that is restored
	Applications []string `json:"applications"` // their names, sorted
	// Parts are the -only and -exclude flags that ask for it.
	Parts []string `json:"parts"`
	// BackupBlock is the block of which a backup is made before the first step. It is absent where none is made.
	BackupBlock string `json:"backup_block,omitempty"`
	// BackupOnly are the applications of that backup, as application.shop. It is absent where that has all of the block.
	BackupOnly []string `json:"backup_only,omitempty"`
	// UndoParts are the -only and -exclude flags with which that backup undoes the rollback.
	UndoParts []string `json:"undo_parts,omitempty"`
}
