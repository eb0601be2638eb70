package state

import "time"

// ChangeRetention is how long the backup from before a DataChange stays.
const ChangeRetention = 30 * 24 * time.Hour

// The kinds of a DataChange.
const (
	SourceAbandoned = "abandoned"
	SourceRenewed   = "renewed"
	FilesRewritten  = "rewritten"
)

// DataChange is a loss that may well be on purpose. It is reported once, and is no alarm.
type DataChange struct {
	// Kind is abandoned (its users are gone), renewed (an empty source has taken its place) or rewritten (most of its old files).
	Kind        string    `json:"kind"`
	Source      string    `json:"source"`                // such as volume.wiki_data
	Application string    `json:"application,omitempty"` // of a found source
	Before      string    `json:"before"`                // the ID of the backup that has the earlier data
	At          time.Time `json:"at"`                    // of the first backup after the change
}

// RetainedUntil returns the time until which the backup from before stays.
func (c DataChange) RetainedUntil() time.Time { return c.At.Add(ChangeRetention) }
