package state

import "time"

// EntryBytes is what BackupData.Bytes counts for each entry of an incremental copy, beside its content.
const EntryBytes = 1792

// FirstRead returns when a backup began to read its own data.
func (b *Backup) FirstRead() time.Time {
	first := b.TakenAt
	for _, d := range b.Data {
		if !d.TakenAt.IsZero() && d.TakenAt.Before(first) && d.Earlier == "" && d.Image == nil {
			first = d.TakenAt
		}
	}
	return first
}
