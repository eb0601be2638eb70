package state

import "time"

// ChangeRetention is how long the backup from before a DataChange stays.
const ChangeRetention = 30 * 24 * time.Hour

// The kinds of a DataChange.
const (
	SourceAbandoned = "abandoned"
	SourceRenewed   = "renewed"
	FilesRewritten  = "rewritten"
	SourceShrunk    = "shrunk"
	RowsPurged      = "purged"
	RowsUncounted   = "uncounted"
)

// DataChange is a loss that may well be on purpose. It is reported once, and is no alarm.
type DataChange struct {
	// Kind is abandoned (its users are gone), renewed (an empty source has taken its place), rewritten (most of its old files),
	// shrunk (by most of its bytes), purged (of most rows of a table) or uncounted (its rows can no longer be counted).
	Kind        string    `json:"kind"`
	Source      string    `json:"source"`                // such as volume.wiki_data, or application.proxy for one without data
	Application string    `json:"application,omitempty"` // of a found source
	Before      string    `json:"before"`                // the ID of the backup that has the earlier data; empty after 30 days
	At          time.Time `json:"at"`                    // of the first backup after the change
	Part        string    `json:"part,omitempty"`        // the mark of a table, or the ID of an application's path in a shared directory
	Text        string    `json:"text,omitempty"`        // the predicate of a sentence about the source
	Had         int64     `json:"had,omitempty"`         // the rows or bytes before a drop
	Left        int64     `json:"left,omitempty"`        // the rows or bytes after a drop
	SeenAt      time.Time `json:"seen_at,omitzero"`      // when a drop last occurred
	// RepairedAt is the time of a backup that had the lost data again. The change is not reported from then on.
	RepairedAt time.Time `json:"repaired_at,omitzero"`
	// WasRestored reports that a restore has repaired the loss. So it was an accident, and the next one is reported too.
	WasRestored bool `json:"was_restored,omitempty"`
	// Twin is the nearly empty volume of the same name in another stack that has appeared in place of an abandoned one.
	Twin string `json:"twin,omitempty"`
}

// RetainedUntil returns the time until which the backup from before stays.
func (c DataChange) RetainedUntil() time.Time { return c.At.Add(ChangeRetention) }
