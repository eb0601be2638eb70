package state

import "time"

// PreChangeBackupRetention is how long retention keeps the last backup from before a DataChange.
const PreChangeBackupRetention = 30 * 24 * time.Hour

// These constants are the values of DataChange.Kind.
const (
	SourceAbandoned = "abandoned" // the services and containers that used the source are gone
	SourceRenewed   = "renewed"   // an empty source has taken the source's place
	FilesRewritten  = "rewritten" // most of the source's old files were rewritten
	SourceShrunk    = "shrunk"    // the source has lost most of its bytes
	RowsPurged      = "purged"    // a table has lost most of its rows
	RowsUncounted   = "uncounted" // a database's rows can no longer be counted
)

// DataChange records a loss of data between two backups that may well be intentional. It is reported once, and raises
// no alarm.
type DataChange struct {
	// Kind is abandoned (nothing uses the source any more), renewed (an empty source has replaced it), rewritten (most
	// of its old files were rewritten), shrunk (it has lost most of its bytes), purged (a table has lost most of its
	// rows) or uncounted (its rows can no longer be counted).
	Kind string `json:"kind"`
	// Source is the ID of the changed source, such as volume.wiki_data. For an application without data, it is the
	// application's ID, such as application.proxy.
	Source string `json:"source"`
	// Application is the name of the application that the source belongs to, if an applications block discovered the
	// source.
	Application string `json:"application,omitempty"`
	// Before is the ID of the backup that has the data from before the change. It is cleared after 30 days.
	Before string    `json:"before"`
	At     time.Time `json:"at"` // when the first backup after the change was taken
	// Part identifies what has changed within the source: the digest of a table's name, or the ID of an application's
	// path in a directory that several applications use.
	Part string `json:"part,omitempty"`
	// Text describes the change, as the rest of a sentence that starts with the source's name.
	Text   string    `json:"text,omitempty"`
	Had    int64     `json:"had,omitempty"`    // the number of rows or bytes before the loss
	Left   int64     `json:"left,omitempty"`   // the number of rows or bytes after the loss
	SeenAt time.Time `json:"seen_at,omitzero"` // when the rows or bytes last dropped
	// RepairedAt is the time of the first backup that had the lost data again. The change is no longer reported after
	// that.
	RepairedAt time.Time `json:"repaired_at,omitzero"`
	// WasRestored reports that a restore has repaired the loss. That shows that the loss was an accident, so the next
	// such loss is reported too.
	WasRestored bool `json:"was_restored,omitempty"`
	// Twin is the ID of a nearly empty volume that has appeared in place of the abandoned one, with the same name in
	// another stack.
	Twin string `json:"twin,omitempty"`
}

// RetainedUntil returns the time until which retention keeps the backup from before the change.
func (c DataChange) RetainedUntil() time.Time { return c.At.Add(PreChangeBackupRetention) }
