package state

import "time"

// IncrementalFileOverheadBytes is the overhead that BackupData.Bytes counts for each file or directory of an incremental copy, in
// addition to its content.
const IncrementalFileOverheadBytes = 1792

// FirstRead returns the earliest time at which the backup read the swarm's state or a source. Images, and copies that a
// restore takes from earlier backups, do not count.
func (b *Backup) FirstRead() time.Time {
	first := b.TakenAt
	for i := range b.Data {
		d := &b.Data[i]
		isOwnData := d.Earlier == "" && d.Image == nil
		if isOwnData && !d.TakenAt.IsZero() && d.TakenAt.Before(first) {
			first = d.TakenAt
		}
	}
	return first
}
