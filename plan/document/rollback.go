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
	// BackupBlock is the backup block with which the current state is backed up before the first step. It is absent if
	// no such backup is made.
	BackupBlock string `json:"backup_block,omitempty"`
	// BackupOnly lists the applications that are backed up before the first step, in the form application.shop. It is
	// absent if the whole block is backed up.
	BackupOnly []string `json:"backup_only,omitempty"`
	// UndoParts are the -only and -exclude flags that undo the rollback, by restoring the backup that was made before
	// the first step.
	UndoParts []string `json:"undo_parts,omitempty"`
}
