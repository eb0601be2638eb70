package status

import (
	"time"

	"github.com/requeen/requeen/internal/cluster"
	"github.com/requeen/requeen/internal/state/walchain"
	"github.com/requeen/requeen/schema"
)

// PointInTime describes the stored WAL of one database.
type PointInTime struct {
	Database string `json:"database"` // the name of its service or standalone container
	// Windows are the times to which it can be restored, oldest first.
	Windows []walchain.Window `json:"windows,omitempty"`
	// StoredUntil is how far its stored WAL reaches. After a gap, no window reaches as far.
	StoredUntil time.Time `json:"stored_until,omitzero"`
	// IsUnknown reports that no repository's WAL could be listed.
	IsUnknown bool `json:"is_unknown,omitempty"`
}

func (j *judge) collectWindows(block schema.Backup, b *Backup) {
	for _, database := range block.WALDatabases() {
		archive := cluster.WALArchive(j.in.Config, j.in.State, database)
		b.PointInTime = append(b.PointInTime, PointInTime{
			Database: database, Windows: archive.SelectableWindows(), StoredUntil: archive.StoredUntil(),
			IsUnknown: len(archive.Unlisted) == len(block.Places()),
		})
	}
}
