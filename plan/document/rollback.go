package document

// Rollback describes which applications a plan rolls back to a backup, and how the rollback can be undone.
type Rollback struct {
	// ID identifies the rollback. A plan that continues an interrupted rollback has the same ID.
	ID     string `json:"id"`
	Backup string `json:"backup"` // Backup is the ID of the backup that is restored.
	// Applications are the sorted names of the applications that are rolled back.
	Applications []string `json:"applications"`
	// Parts are the -only and -exclude flags that request the rollback.
	Parts []string `json:"parts"`
	// BackupBlock is the backup block with which the current state is backed up first. It is absent if the plan's
	// steps make no such backup.
	BackupBlock string `json:"backup_block,omitempty"`
	// BackupOnly lists the applications that this backup holds, in the form application.shop.
	BackupOnly []string `json:"backup_only,omitempty"`
	// UndoParts are the -only and -exclude flags that undo the rollback, by restoring that backup.
	UndoParts []string `json:"undo_parts,omitempty"`
	// IsDisposable reports that the plan replaces only what a copy has restored itself, which needs no approval.
	IsDisposable bool `json:"is_disposable,omitempty"`
}
