package state

import "time"

// The values of Safety.Result.
const (
	Safe          = "safe"
	Deletable     = "deletable"
	SafetyUnknown = "unknown"
)

// Safety says whether the backups in a repository outlive their deletion with one key.
type Safety struct {
	Result string `json:"result"` // "safe", "deletable" or "unknown"
	// Days is how long a safe repository keeps a deleted file. It is absent where no rule expires old versions.
	Days   int    `json:"days,omitempty"`
	Reason string `json:"reason,omitempty"` // why the result is not "safe"
	// CheckedAt is when the storage was probed; absent where it was not.
	CheckedAt time.Time `json:"checked_at,omitzero"`
	// IsTransient reports that the probe got no clear answer, so that the result is no change.
	IsTransient bool `json:"-"`
}
